package fence

import (
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// file is an inode on one mount.
type file struct {
	device uint64
	ino    honeyant.Ino
}

func fileOf(d *Descriptor) file { return file{d.Device, d.Ino} }

// lostLock is a descriptor in the state LostLock.
type lostLock struct {
	file
	users Users
	fresh bool // the other descriptors of its users are not fenced yet
}

// judge decides which processes are barred at one moment. The kernel tells which files a process
// has open, but not through which descriptions, so those are told apart by who opened them.
type judge struct {
	locks     []lostLock
	clear     map[file][]Users    // of the other descriptors of the locked files
	processes map[uint32]*process // by thread; nil: gone
	verdicts  map[uint32]bool     // of bars: a thread may have thousands of descriptors
	barred    []*process          // all of the machine, once listed
	listed    bool
	everyone  []int // the IDs of all processes, once keepers has needed them
}

// maxAncestors ends a walk that changes in /proc have led in a circle.
const maxAncestors = 256

func (j *judge) process(thread uint32) *process {
	p, known := j.processes[thread]
	if !known {
		p = readProcess(thread)
		j.processes[thread] = p
	}
	return p
}

// lineage returns a thread's process and its ancestors, the nearest first.
func (j *judge) lineage(thread uint32) (all []*process) {
	for p := j.process(thread); p != nil && len(all) < maxAncestors; p = j.process(p.parent) {
		all = append(all, p)
	}
	return all
}

func (j *judge) bars(thread uint32) bool {
	if len(j.locks) == 0 {
		return false
	}
	barred, known := j.verdicts[thread]
	if known {
		return barred
	}
	line := j.lineage(thread)
	for i := 0; i < len(line) && !barred; i++ {
		barred = slices.ContainsFunc(j.locks, func(l lostLock) bool { return j.holds(line[i:], l) })
	}
	if j.verdicts == nil {
		j.verdicts = map[uint32]bool{}
	}
	j.verdicts[thread] = barred
	return barred
}

// holds reports whether the first process of a lineage has the descriptor of a lost lock open.
func (j *judge) holds(line []*process, l lostLock) bool {
	open, known := line[0].hasOpen(l.file)
	if !known {
		return j.uses(line[0], l.users)
	}
	if !open {
		return false
	}
	// It may have a descriptor of its own, as a program has that waits for the lock.
	for i, p := range line {
		own := slices.ContainsFunc(j.clear[l.file], func(u Users) bool { return j.uses(p, u) })
		reopened := own && i == 0 && !l.fresh // which it could only after closing the old one
		if j.uses(p, l.users) && !reopened {
			return true
		}
		if own {
			return false
		}
	}
	return true // inherited from a process that has ended
}

func (j *judge) uses(p *process, u Users) bool {
	return slices.ContainsFunc([]uint32{u.Opener, u.Locker}, func(thread uint32) bool {
		user := j.process(thread)
		return user != nil && user.id == p.id
	})
}

// barsDescriptor reports whether a descriptor is a barred process's. If its opener has ended, that
// is so if any barred process has the file open.
func (j *judge) barsDescriptor(f file, u Users) bool {
	switch {
	case len(j.locks) == 0:
		return false
	case j.process(u.Opener) != nil:
		return j.bars(u.Opener)
	case !j.listed:
		j.listed = true
		all, _ := proc.All() // without it no process is known
		for _, id := range all {
			if j.bars(uint32(id)) {
				j.barred = append(j.barred, j.process(uint32(id)))
			}
		}
	}
	return slices.ContainsFunc(j.barred, func(p *process) bool {
		open, _ := p.hasOpen(f)
		return open
	})
}
