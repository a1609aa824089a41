package fence

// A fenced program may run on for days and only log its errors, so people must be told. A process
// is listed for as long as its end, or its closing of files, would lift a fence. Descendants that
// are only fenced with it are not.

import (
	"maps"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// Process is one whose calls are refused.
type Process struct {
	ID      uint32 // 0 stands for all that the daemon cannot see
	Command string
	// File is one that it has a fenced descriptor of, if possible that of the lost lock. It is 0 if
	// the process has lost a name.
	File honeyant.Ino
	Dir  honeyant.Ino // with Name: where the volume has last seen File
	Name string
}

// Processes lists the fenced processes by their IDs. If there may be any, it reads /proc: hold no
// lock.
func (t *Table) Processes() (list []Process) {
	if !t.Any() && !t.standings.losers.Load() {
		return nil
	}
	files := t.fencedFiles()
	t.updateProcessStates(func(all map[uint32]processState) {
		for id, s := range all {
			if !s.server && s.dir != nil && readProcess(id) != nil {
				files[id] = 0
			}
		}
	})
	for _, id := range slices.Sorted(maps.Keys(files)) {
		list = append(list, Process{ID: id, Command: proc.Of(id).Name(), File: files[id]})
	}
	return list
}

// fencedFiles returns a file for each process that has a fenced descriptor.
func (t *Table) fencedFiles() map[uint32]honeyant.Ino {
	var locks, others []lostLock
	t.mu.Lock()
	j := t.newJudge(nil)
	for _, ino := range slices.Sorted(maps.Keys(t.byFile)) {
		for _, d := range t.byFile[ino] {
			one := lostLock{file: fileOf(d), users: d.Users}
			if d.State() == LostLock {
				locks = append(locks, one)
			} else {
				others = append(others, one)
			}
		}
	}
	j.clear = map[file][]Users{}
	for d := range t.open {
		if t.byFile[d.Ino] != nil && d.State() == Clear {
			j.clear[fileOf(d)] = append(j.clear[fileOf(d)], d.Users)
		}
	}
	t.mu.Unlock()
	files := map[uint32]honeyant.Ino{}
	for _, d := range append(locks, others...) {
		for _, id := range j.keepers(d) {
			if files[id] == 0 {
				files[id] = d.ino
			}
		}
	}
	return files
}

// keepers returns the processes that keep a descriptor open: its opener, or else its heirs.
func (j *judge) keepers(d lostLock) (ids []uint32) {
	if d.users.Opener == 0 {
		return []uint32{0}
	}
	opener := j.process(d.users.Opener)
	if opener != nil {
		if open, known := opener.hasOpen(d.file); open || !known {
			return []uint32{opener.id}
		}
	}
	if j.everyone == nil {
		j.everyone, _ = proc.All() // without it no process is known
	}
	for _, id := range j.everyone {
		if line := j.lineage(uint32(id)); len(line) > 0 && j.holds(line, d) {
			ids = append(ids, uint32(id))
		}
	}
	if ids == nil && opener != nil { // a mapping outlasts its descriptor
		return []uint32{opener.id}
	}
	return ids
}
