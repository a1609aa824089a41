// Package agent is each daemon's part in hosting. It follows the registry, and brings its machine
// in line with it, as far as the machine's root has allowed.
//
//	units*         a systemd unit for each service and each PHP pool
//	gateway_unit*  the gateway's own service
//	gates*         the step from one release to the next
//	jobs*          the applications' scheduled jobs
package agent
