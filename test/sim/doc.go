// Package sim runs a whole colony in one process: every node is a daemon.Node with all
// that belongs to it, on a network in memory (internal/rpc/memnet) and disks in memory that know
// what is synced, in the fake time of a testing/synctest bubble. Links can be cut and delayed,
// nodes can be stopped, killed, lose power, one or all at the same moment, and start again;
// disks can be slow, full, or fail.
//
// Only the small files of a node's own directory (identity, configuration, map, markers) are
// real files; their crash safety is tested where they are written.
//
// Invariants:
//
//	T1  What was acknowledged by a node before it lost its power was acknowledged by what its
//	    disks hold afterwards: power goes off first, then the disks are copied.
//	T2  A node that died does nothing to the one that starts in its place: not its network,
//	    not its disks, not its directory are the same.
//	T3  Randomness comes from one seed, which is logged; HONEYANT_SEED sets it. Goroutines still run
//	    as the scheduler likes: a seed repeats the plan of a test, not each step.
//
// # Background jobs
//
// `TestJobsCatchUp` in `test/sim` gives the leader's jobs work in ten stories, and fails their
// calls to the metadata, the stores and the bucket. A call is known by its kind and the three
// source lines that lead to it, so a new one needs no entry in a list.
//
// A call fails in one of three ways, and the job gets an error:
//
//   - refused: The call has no effect.
//   - unknown: The call has had its effect.
//   - cancelled: The call has its effect 3 s later.
//
// The work must then be done within 15 simulated minutes under the same leader; a drill has 80. No
// intent may be left, and `fsck` must pass. By default each story cancels its first intents and
// fails up to three calls that the seed picks. `make suite NAME=jobs` fails each call in each way,
// in a colony of its own. The jobs `alerts`, `voters`, `seat`, `losses` and `patience` are not
// covered.
//
// # Pauses
//
// `Cluster.Pause` stops a node at a chosen step: a read or write on a connection, or a sync of its
// log. Until the pause ends, the node receives nothing, nothing that it sends arrives, and its
// syncs wait. Its timers go on, because a bubble has only one clock. `make suite NAME=hiccups`
// silences real daemons.
package sim
