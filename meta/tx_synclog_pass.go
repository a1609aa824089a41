package meta

import (
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
)

// A pass is the changes by which a database's next journal takes the name and the sync log of the
// last: Unlink, Make, any number of SetAttr, and a Commit that lists the log. The log can carry a
// pass, so a replay may apply it before the session's Flush does.

// PassLen returns how many of the first records form a pass, or 0.
func PassLen(records []JournalRecord) int {
	if len(records) < 3 || !records[0].Closed {
		return 0
	}
	last, _ := records[0].Op.(*Unlink)
	next, _ := records[1].Op.(*Make)
	if last == nil || next == nil || !last.Discard || last.Parent != next.Parent || last.Name != next.Name {
		return 0
	}
	for n := 2; n < len(records); n++ {
		switch op := records[n].Op.(type) {
		case *SetAttr:
			if op.Ino == records[1].Ino {
				continue
			}
		case *Commit:
			if op.Ino == records[1].Ino && op.Log.From != 0 && len(op.Extents) == 0 {
				return n + 1
			}
		}
		break
	}
	return 0
}

// passDirChanges is how often a pass changes its directory.
const passDirChanges = 2

// replayPass gives the name and the log of l's file to the journal that a pass makes. The journals
// between the two are left out.
func (l *SyncLog) replayPass(t *Tx, pass []JournalRecord) error {
	const op = "meta.ReplayLog"
	if PassLen(pass) != len(pass) {
		return honeyant.E(op, honeyant.Invalid, "", errors.New("the records are no pass"))
	}
	last, next := pass[0].Op.(*Unlink), SyncLog{File: lease.OpenFile{Volume: l.File.Volume, Ino: pass[1].Ino}}
	v, ino := next.File.Volume, next.File.Ino
	if named, _ := t.entry(v, last.Parent, last.Name); named.Ino != l.File.Ino || l.Passed.Dir != 0 ||
		uint64(ino) > t.count(record.CounterInode) || t.loadInode(v, ino, new(record.Inode)) || numberLingers(t, v, ino) {
		return honeyant.E(op, honeyant.Stale, last.Name, errors.New("the log does not continue this state"))
	}
	listing := *pass[len(pass)-1].Op.(*Commit)
	// A client may have written the pass, and it runs here with the leader's rights.
	listing.Chunks, listing.Log.ID = nil, l.ID
	listing.Log.From, pass = l.File.Ino, slices.Clone(pass)
	pass[len(pass)-1].Op = &listing
	for _, r := range pass {
		t.Journal, t.Now, t.NewIno = true, r.Now, r.Ino
		if _, err := r.Op.eval(t); err != nil {
			return err
		}
	}
	var dir, file record.Inode
	if t.loadInode(v, last.Parent, &dir) && t.loadInode(v, ino, &file) && t.load(next.key(), next.Fields) {
		next.Passed = record.Pass{Dir: last.Parent, DirVersion: dir.Attr.Version, Version: file.Attr.Version}
		t.store(next.key(), next.Fields)
	}
	if sessionLasts(t, l.ID.Session()) && !l.Abandoned {
		t.actsFor, t.born = l.ID.Session(), []lease.OpenFile{next.File}
	}
	return t.err
}

// skipReplayed returns how many of a Flush's first records a replay has stood in for, and gives the
// directory the version that they would have left. If others have changed the journal since, it
// has the passes refused instead.
func (f *flushing) skipReplayed(records []JournalRecord) int {
	n := PassLen(records)
	if n == 0 {
		return 0
	}
	t, first, mark := f.tx, records[0].Op.(*Unlink), &records[n-1].Op.(*Commit).Log
	named, exists := t.entry(f.v, first.Parent, first.Name)
	l, dir := SyncLog{File: lease.OpenFile{Volume: f.v, Ino: named.Ino}}, new(record.Inode)
	if exists && (named.Ino == mark.From || !t.load(l.key(), l.Fields) || l.ID != mark.ID) {
		return 0
	}
	needs := []lease.OpenFile{l.File, {Volume: f.v, Ino: first.Parent}}
	held := t.Leases.Holds(needs[0]) && t.Leases.Holds(needs[1])
	if file := new(record.Inode); f.late {
		held = t.loadInode(f.v, named.Ino, file) && file.Attr.Version == l.Passed.Version
	}
	held = held && l.Passed.Dir != 0 && f.load(first.Parent, dir)
	for done := 0; n > 0 && records[done+n-1].Op.(*Commit).Log.ID == mark.ID; done, n = done+n, PassLen(records[done+n:]) {
		if held && records[done+1].Ino == named.Ino {
			l.Passed, t.needs = record.Pass{}, append(t.needs, needs...)
			t.store(l.key(), l.Fields)
			t.putInode(f.v, dir)
			return done + n
		}
		dir.Attr.Version += passDirChanges
		f.poison(records[done+1].Ino, honeyant.Stale) // or a journal that another has deleted returns
	}
	f.poison(named.Ino, honeyant.Stale)
	return 0
}

// losePass makes the session drop a directory in which it will not flush a replayed pass.
func (l *SyncLog) losePass(t *Tx) {
	if dir := new(record.Inode); l.Passed.Dir != 0 && t.loadInode(l.File.Volume, l.Passed.Dir, dir) {
		dir.Attr.Version++
		t.putInode(l.File.Volume, dir)
		l.Passed = record.Pass{}
		t.store(l.key(), l.Fields)
	}
}

// claimPassed returns a session's claims as they would be if it knew of its replayed passes.
func claimPassed(tx *Tx, s honeyant.SessionID, files []lease.ReclaimedFile) []lease.ReclaimedFile {
	files = slices.Clone(files)
	for _, l := range syncLogs(tx) {
		if l.Passed.Dir == 0 || l.ID.Session() != s {
			continue
		}
		for n, f := range files {
			switch {
			case f.OpenFile == l.File && f.Version == 0:
				files[n].Version = l.Passed.Version
			case f.OpenFile == lease.OpenFile{Volume: l.File.Volume, Ino: l.Passed.Dir} && f.Version+passDirChanges == l.Passed.DirVersion:
				files[n].Version = l.Passed.DirVersion
			}
		}
	}
	return files
}
