// Package advice says what machines are worth and which colony to build from them: prices,
// and models of capacity, speed, safety and money, each with its arithmetic.
//
// It measures nothing and changes nothing: prices come from an editable table in which every row
// has its date and source, figures of machines from the runs of package bench, or, where nothing
// was measured, from assumptions that are marked as such. doc/tools/measuring.md explains the
// models.
//
// Invariants:
//
//	A1  No price without a date and a source.
//	A2  Every figure that was not measured is marked as assumed, down to the last line of output.
//	A3  Every outcome carries the steps of its arithmetic, and the steps give the outcome.
//	A4  What is not built yet (erasure codes, buckets) may be planned with, and says so.
//
// # The models
//
// Capacity: copies go to different machines, and each store keeps 5 % free. The plan shows what
// fits, and what fits while leaving room to repair one failure.
//
// Throughput: the busiest link, disk or processor sets the limit. A writer sends each byte once,
// because copies travel in a chain. A single writer is also limited by its chunks in flight.
// Contention is modelled as a closed queueing network. At a cpu.score.1 of 1000, writing one GB
// costs the client 1.9 processor seconds and each store 3.8. Reading costs 2.1 and 1.2, or 1.2 in
// all for a local copy.
//
// Small files: in a directory that one machine uses, the processors set the limit. Two machines
// that create files in one directory take turns. Each gets 0.28 of that rate, and less if a commit
// takes over 63 ms. With fsync, each file costs a commit, plus a data write above 4 KiB. In a
// shared directory, a removal, rename, mkdir or exclusive create costs a commit too. A cold open
// takes one round trip to the leader, unless read-ahead saves it.
//
// Risk: a Markov chain assumes independent failures of stores and voters, 2 % a year by default.
// Repair starts after 10 minutes and copies three chunks at a time. If there is no space, replacing
// the machine takes 24 hours.
package advice
