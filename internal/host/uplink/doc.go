// Package uplink keeps this process's uploads from filling a router's queue, in which its renewals
// and heartbeats would wait too. CUBIC, the default of most distributions, sends until that queue
// overflows. So sockets get BBR. Where the kernel refuses that, their rate is limited while the
// queue is long.
//
// BBR needs CAP_NET_ADMIN, or bbr in net.ipv4.tcp_allowed_congestion_control. Without it, the
// package reads TCP_INFO of the sockets to an address every 100 ms while data flows. When their
// round trips are 75 ms above the shortest, it sets SO_MAX_PACING_RATE, and aims at a queue of 150
// ms plus 64 KiB. After 2 s with a short queue it lifts the limit.
package uplink
