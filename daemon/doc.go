// Package daemon assembles, runs and closes one machine's part of a colony. It connects the
// subjects that may not import each other.
//
// On disk a node is a directory with an identity, a configuration, stores and perhaps metadata. An
// open node also has a port, a command socket and mounts.
//
// Node only opens, connects and closes its parts. Each part is a type in a file of its own, and
// gets its dependencies in wiring.go. events.go has what the layers below tell the node.
//
// Invariants:
//
//	N1  One daemon per directory: the directory is locked while the node is open.
//	N2  Open builds from the bottom up and Close takes down from the top: mounts, front
//	    ends, leadership, consensus, stores, network. Both may be called at any moment.
//	N3  What must not go on after a fault (the metadata role halted, the incarnation was
//	    superseded) ends the node: Failed is closed and Fault tells why.
//	N4  Every wait in here has a deadline.
//
// # The way of a command
//
//  1. The command line calls the daemon's socket through package api.
//  2. A method of package handlers answers. If the command is the leader's, its relay first sends
//     it to wherever the leader is.
//  3. The method reads or changes the metadata, or asks other nodes by a control call.
//  4. A call ends after two minutes, so longer work becomes a job in the leader's memory, which the
//     command polls. A change of leader ends the job.
//
// The other packages below this one are parts of the running daemon. mounts and exports serve the
// file system, buckets connects to the buckets, docker is the volume driver, and registrar keeps
// the registry. On the leader, alerts tells people of faults, and drill rehearses a restore.
//
// # Health checks
//
// The leader's examiner collects facts, and health.Judge turns them into one result for each
// machine. An exam is a call over a new connection, in which the node syncs one byte on each disk,
// and each voter connects to the other voters. Raft's progress tells whether a node has caught up,
// and its heartbeats list its stores.
//
// An unfit leader transfers the leadership to health.Successor. If its log hangs, Raft cannot do
// that. It then sends nothing more in its term, and the others elect a leader. Every 10 s the
// leader also compares the voters by the round trips that the recent changes would have taken
// (seat.go). It hands over to a fit one that wins clearly three times in a row.
package daemon
