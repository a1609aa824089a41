// Package daemon assembles, runs and closes one machine's part of a colony. It is the only package
// that connects packages of the same layer.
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
package daemon
