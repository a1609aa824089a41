// Package uplink keeps this process's uploads from filling a router's queue, in which its renewals
// and heartbeats would wait too. CUBIC, the default of most distributions, sends until that queue
// overflows. So sockets get BBR. Where the kernel refuses that, their rate is limited while the
// queue is long.
package uplink
