// Package promises holds the test that keeps what `honeyant status` says: random colonies live for
// a while, status is read, and then as many machines die as it says may be lost. Each acknowledged
// byte must be there, and the colony must serve on. Where status says that no machine may be lost,
// the test looks for one that is missed.
//
//	plan    which machines there are and what happens to them, drawn by rapid, which shortens a plan that fails
//	ledger  what programs were told about their files, and so what must be there
//	colony  carries a plan out in a sim.Cluster
//	trial   takes status at its word
//
// A failure prints its seed and what was done. `make suite NAME=promises COLONIES=1000` runs at
// length.
package promises
