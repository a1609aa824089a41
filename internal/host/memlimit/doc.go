// Package memlimit keeps a process's resident memory under a cap. Go's own limit counts only what
// the runtime allocates, not the program's text or shared memory.
//
// LockProgram keeps the whole program in memory, so each of its bytes costs memory. One use of
// text/template or html/template adds 14 MiB, because the linker then keeps all exported methods.
// Each type that slices.SortFunc sorts adds about 25 KiB. TestProgramStaysInMemory fails if the
// program has grown by 2 MiB.
//
// The commands that only a person runs are locked too. Leaving their pages out would gain an
// estimated 3 to 4 MiB, and one wrong entry in such a list would bring the stall back. A separate
// program for the daemon would save 12 MiB, but every package, image and upgrade would have one
// more file to keep in step.
package memlimit
