// Package forward gives each of the colony's services one address on every machine. Applications
// connect to it, and their daemon carries the bytes to the daemon that runs the service now.
//
// Invariant: a daemon connects only to a port that one of its own runners offers, and only while
// that runner may run its command. A connection that does not end properly is reset, so that nobody
// takes half an answer for a whole one. doc/internals/forwarding.md has the limits and the costs.
//
// # The way of a connection
//
//  1. An application connects to 127.0.0.7, at the service's port plus 10,000. Its daemon, the
//     origin, listens there for each of the leader's routes.
//  2. The origin checks that the caller is allowed (admission.go).
//  3. It opens a stream on its link to the last known owner. If that fails, it asks the leader for
//     the owner, five times a second for all connections together.
//  4. The owner connects to the server, and both daemons copy the bytes.
//
// All connections between two machines share one link. So a new one costs one round trip and no
// handshake, and a relay holds one connection for a machine behind NAT. Both ends ping every 750
// ms, and a link without streams closes after a minute.
//
// An end is passed on as an end, in each direction by itself. An application that gives up may go
// on with another connection, and its old request must not arrive later. So a connection that has
// waited for a second is dropped if the application has closed its side.
//
// # Flow control
//
// A stream may have 128 KiB under way in each direction. That would allow only 6.5 MB/s at 20 ms,
// so the receiver lends more credit to a program that reads quickly:
//
//   - Window and loan together are twice what the program takes in a round trip, up to 16 MiB. The
//     round trip is the shortest that a ping has had, since the others include the queue.
//   - All loans come from a fund, a sixteenth of the daemon's memory. A loan leaves as much in the
//     fund as it has itself, because a stream that stalls keeps its loan.
//   - At each ping, a sender returns its credit beyond a window, so idle connections keep no loan.
//
// `go test -v -run FillTheLine ./hosting/forward` counts the bytes of a round trip on a simulated
// line.
//
// # Callers
//
// The leader turns --allow-from into user IDs and directories of Compose projects, and lists those
// with the route. The origin knows a program by the user of its socket, a container on a bridge by
// its address and its project's label, and a container on the machine's network by the users of its
// processes. Root and the daemon's user always pass. hosting/isolation guards the server's own port
// by the same users.
package forward
