// Package gateway is the HTTPS gateway's modules for Caddy: what makes a reverse proxy that
// never hangs, in a form that works in any build of Caddy.
//
// It holds the ledger of live connections and requests (internal/inflight), a deadline for every
// phase and route, the completion of missing Content-Types, quirks of origins, detection of
// truncated responses, the header log, the path map, and the colony as file system and
// certificate storage.
//
// Register makes the modules known to Caddy; nothing happens by importing this package. This
// package adapts the packages below it to Caddy, since most of them know only net/http. Complete
// adds to a configuration what its author need not say.
//
// # The way of a request
//
//  1. server builds Caddy's configuration from the machine's Caddyfile and the colony's sites.
//     graceful keeps the listening sockets across reloads, and credentials supplies the
//     certificates.
//  2. framing checks that an HTTP/1 request states its length in only one way. httpserver enters
//     the request into the table of internal/inflight, which gives each phase a deadline.
//  3. The site's modules in this package check the login and the private paths. While an
//     application changes its release, they hold its requests.
//  4. upstream proxies the request to a service, or php sends it to PHP-FPM. Static files and the
//     packages of drive read the mount.
//  5. If that fails, writeErrorPage answers. A response that is incomplete is aborted, so it never
//     looks complete.
//
// dnsrecords keeps the sites' address records, control lets commands inspect a running gateway, and
// selftest plays faults through any proxy.
package gateway

import (
	_ "github.com/caddyserver/caddy/v2/modules/standard" // what a Caddy user expects to be there
)
