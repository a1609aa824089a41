// Package years runs a small business on a simulated colony for years, and demands that no cost
// grows with the colony's age. make test runs a few short years, and make suite NAME=years ten
// whole ones.
//
// A working day takes seconds of simulated time, and the trash keeps files for a few of these days.
// The rest of each calendar year passes while all machines are off.
//
// After each year the test measures space, metadata, memory, a start and an idle hour. The business
// has rotating logs, a database, mail, photos, daily snapshots, power cuts and replaced disks.
package years
