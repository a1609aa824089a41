// Package provision puts Honeyant on machines: over ssh, at a cloud provider, in containers and in
// Kubernetes. It has no code of its own: the packages below it do the work.
//
// # The way of `honeyant up`
//
//  1. fleet, on a person's machine, connects to each host with the system's ssh, and inspects it.
//     It finds out whether the hosts already belong to a colony.
//  2. It installs the program where that is missing, and founds a colony on the first host if there
//     is none.
//  3. It joins the other hosts, and mounts the colony on each.
//  4. If the person agrees, supply installs the packages that the colony's applications need.
//
// Each step is skipped if it is already done, so the same command finishes an interrupted run.
// fleet also upgrades and removes machines.
//
// # Other ways in
//
//   - cloud rents a machine, and gives it a first script that joins the colony.
//   - container sets a machine up from the environment of its container.
//   - In Kubernetes, bootstrap lets the pods of a DaemonSet form one colony. csi provides volumes,
//     and drain holds up the drain of a node that the colony still needs. They call the API server
//     through kubeapi.
//   - localcluster starts real daemons on one host, for tests and the demo.
//
// doctor checks whether a machine has what Honeyant needs. noderestore gives a new machine the
// exports, sites and users of a lost one.
package provision
