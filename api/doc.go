// Package api is the daemon's JSON API on a Unix socket in the node's directory: server, client
// and types.
//
// A call is a POST of JSON to /v1/<method>. The reply is JSON, or an error that carries its Kind so
// that errors.Is works at the caller. The node supplies the methods.
//
// Invariants:
//
//	A1  The socket is mode 0600: only the daemon's user (root) may command it. Other users get
//	    a few methods on the UserSocket.
//	A2  Names of JSON keys are a contract with scripts: only ever added, unit in the name.
//	A3  Every call ends with its context or CallDeadline. Longer work is a Job.
//
// # The way of a call
//
// Each method is an endpoint.Method, which ties its name to the types of its request and reply. A
// command makes a Client for the node's directory, and calls the method through it. The daemon's
// server decodes the parameters, and refuses unknown keys. daemon/handlers does the work, on this
// machine or on the leader.
//
// The packages below this one have the types and clients that the daemon shares with the commands
// and the gateway. registry is the colony's key-value store. spec keeps the definitions of sites,
// services and applications in it, accounts the users, keyring the certificates, and links the
// shared links. fileapi reads and writes files without a mount, and volumes manages the volumes of
// containers.
package api
