// Package agent is each daemon's part in hosting. It follows the registry, and brings its machine
// in line with it, as far as the machine's root has allowed.
//
//	units*         a systemd unit for each service and each PHP pool
//	gateway_unit*  the gateway's own service
//	gates*         the step from one release to the next
//	copies*        the releases on the local disk, from which copies run
//	jobs*          the applications' scheduled jobs
//
// # From one release to the next
//
// Each application with a site has a gate on each machine that allows sites: the file gates/NAME in
// the node's directory. It exists while requests may pass, and names the release. Each request
// holds a shared flock on it. That lock is local, since the colony fences a process that loses one
// of its locks. Each daemon takes these steps:
//
//  1. It closes the gate, and drains the running requests for up to 20 s. A static site's visitors
//     go on to a snapshot, by the gate NAME.stand-in, until the files are installed.
//  2. It stops the application's PHP-FPM, and reports that the gate is closed.
//  3. It waits up to 30 s until all machines that are up have reported the same.
//  4. It installs the files and starts a new PHP-FPM. A service's runner instead stops the service,
//     installs, and starts it again.
//  5. It waits up to 10 s until the gateway has the release's port or directory.
//  6. For a new release, it lets only health checks pass until the leader admits the visitors.
//  7. It opens the gate.
//
// PHP-FPM's settings cannot spell an empty value or a line break. So systemd reads the environment
// from /run/honeyant-php/ID.env, which only root can read. The master process runs as root, and has
// the values only under numbered names, so LD_PRELOAD does nothing there.
package agent
