// Package config defines a node's directory, its TOML configuration file and its memory pools.
//
// The file is <dir>/honeyant.toml. Every key has a default, so an absent file is a complete
// configuration. Load and Validate name every fault at once, each with its line, its key and
// what to do. Keys that do not exist are listed in Config.Unknown: a file for a newer version
// must not keep an older one from starting, and a typing error must not go unseen.
//
// Invariants (numbers of doc/internals/invariants.md in brackets):
//
//	F1  Two daemons never share a directory: OpenDir holds a lock on it that ends with the
//	    process, however it ends.
//	F2  WriteFile replaces a file whole or not at all.
//	F3  The pools take at most 55 % of the memory cap. [37]
//	F4  Neither the directory nor a store lies inside a FUSE mount, which could be our own. [21]
package config
