// Package capacity measures machines, and says which ones a colony should be built from. It has no
// code of its own: the packages below it do the work of `honeyant bench`, `price` and `plan`.
//
// # The way from a measurement to a plan
//
//  1. bench measures one machine: its processor, memory, disk, TLS and file systems. netbench
//     measures the network between two members.
//  2. history appends each run to the machine's file. It compares runs, and calls a difference
//     proven only if its confidence interval excludes a ratio of 1.
//  3. advice combines those figures with a table of prices. Its models give the capacity, the
//     throughput, the risk of loss and the cost of each layout. A figure that was not measured is
//     marked as assumed.
//  4. report prints the results as tables, or as one HTML page that needs no network.
//
// doc/internals/measuring.md has the method of each benchmark, and doc/internals/planning.md has
// the models.
package capacity
