// Package limit names the fixed limits that a colony can grow into. The refusal at a limit and the
// warning before it both come from here. doc/reference/limits.md lists them.
package limit

import (
	"fmt"

	"github.com/honeyant/honeyant"
)

// Limit is the most that a colony can have of something.
type Limit struct {
	Key  string // of its alert
	What string // in the plural
	Max  int
	Do   string // how to get below it, as a clause
}

// The bounds of lists that travel whole.
const (
	MaxMachines = 10_000
	MaxStores   = 100_000
	MaxOwners   = 4000
	MaxSetting  = 64 << 10
)

// MaxTrash bounds the entries of the trash and the directories of .trash. It has room for ten
// million files that each had a directory of their own.
const MaxTrash = 30_000_000

// Losses of a kind beyond these share one entry.
const (
	MaxLosses     = 1000   // in the colony's record, while the metadata's disk is full
	MaxHeldLosses = 20_000 // that a machine has not delivered: more files than its journal covers
)

const newColony = "copy the files to a new colony with `honeyant cp -r`"

// The limits.
var (
	Machines  = Limit{"machines", "machines that ever joined", MaxMachines, newColony}
	Stores    = Limit{"stores", "stores that were ever added", MaxStores, newColony}
	Owners    = Limit{"owners", "trees with owners", MaxOwners, "remove some with `honeyant owner rm`"}
	Schedules = Limit{"schedules", "bytes of snapshot schedules", MaxSetting, "replace several schedules by one for a directory above them"}
	Links     = Limit{"links", "bytes in the list of links", MaxSetting, "remove one with `honeyant volume unlink`"}
	Trash     = Limit{"trash", "inodes in the trash", MaxTrash, "run `honeyant trash empty PATH`, or the oldest leave early"}
	Backup    = Limit{"backup", "GiB of compressed metadata", 256, "delete small files or snapshots, or move some to a new colony"}
	Backups   = Limit{"backups", "bytes in the list of backups", MaxSetting, "upgrade all machines, or name fewer far places"}
	// Buckets keeps the targets of a backup within those of one write.
	Buckets = Limit{"buckets", "buckets", 8, "remove one with `honeyant store rm`"}
)

// The limits of one machine. Nothing is refused at them.
var (
	// OpenFiles is about what a ledger holds.
	OpenFiles = Limit{"files", "open files", 1_300_000, "stop the program that keeps them open"}
	// Chunks is what a hard disk lists within the deadline of the inventory.
	Chunks = Limit{"chunks", "chunks in one store", 25_000_000, "add a store or a machine, or delete small files"}
)

// Refusal returns the error for a call that would pass the limit. Its kind is Invalid.
func (l Limit) Refusal(op string) error {
	return honeyant.E(op, honeyant.Invalid, "", fmt.Errorf("a colony can have %d %s; %s", l.Max, l.What, l.Do))
}

// Use is how much of a limit is taken.
type Use struct {
	Limit
	Used int
}

// Near reports whether four fifths are taken.
func (u Use) Near() bool { return 5*u.Used >= 4*u.Max }
