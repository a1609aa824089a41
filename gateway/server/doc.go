// Package server is the gateway's process around Caddy: it makes Caddy's configuration from a file
// and its additions or from a few flags, lets Caddy listen on sockets that outlive configurations
// and processes, and runs reload, upgrade and stop without losing a request.
//
// Guarantees:
//
//  1. A configuration that cannot be read, adapted or started leaves the one before in use.
//  2. Caddy's own administration is off unless the configuration asks for it; the gateway is
//     steered over the Unix socket of package control.
//  3. Before connections are closed for a reload, an upgrade or a stop, they are told so
//     ("Connection: close", GOAWAY) with their next response, so that no client sends a request
//     into a closing connection.
//  4. Stopping takes no longer than Options.Drain and a second.
//
// Caddy keeps its running configuration for the whole process, so there can be one Run at a time.
//
// # Following the colony
//
// The files named colony*.go serve the sites in the registry:
//
//  1. A long poll brings each change. What the machine's root has allowed is read every 2 s.
//  2. Each definition is validated again, and gets the paths of this machine's mount.
//  3. The sites are appended to the Caddyfile. If that does not load, bisection finds the sites at
//     fault. They keep their last definition, and are tried again every 5 s, or every 2 minutes if
//     only Caddy's load refused them.
//  4. The list goes to disk, for a start without the colony.
//  5. Each site's state reports the version that was tried, for which `site add` waits.
package server
