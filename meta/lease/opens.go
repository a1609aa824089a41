package lease

import (
	"maps"
	"slices"
	"sync"

	"github.com/honeyant/honeyant"
)

// OpenFile identifies an inode that is open or leased.
type OpenFile struct {
	Volume honeyant.VolumeID
	Ino    honeyant.Ino
}

// Opens tracks which sessions have which inodes open, for one epoch (rule 22). It does not count
// how often; the session does that. Each registration carries the session's stamp, so a late
// release cannot cancel a newer open, and retries are harmless. Safe for concurrent use.
type Opens struct {
	mu      sync.Mutex // guards all below
	by      map[OpenFile]map[honeyant.SessionID]uint64
	of      map[honeyant.SessionID]map[OpenFile]struct{}
	lapsed  lapsedOpens
	late    lateOpens
	unknown map[honeyant.SessionID]struct{} // older sessions yet to report their opens
}

func newOpens() *Opens {
	return &Opens{
		by: map[OpenFile]map[honeyant.SessionID]uint64{}, of: map[honeyant.SessionID]map[OpenFile]struct{}{},
		unknown: map[honeyant.SessionID]struct{}{}, lapsed: lapsedOpens{}, late: lateOpens{},
	}
}

// isOpen reports whether f may be open. That is true for every inode until all sessions have
// reported their open files.
func (t *Opens) isOpen(f OpenFile) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.unknown) > 0 || len(t.by[f]) > 0 || t.lapsed.has(f)
}

// others lists the sessions other than s that have the inode open, or may have it open unreported.
func (t *Opens) others(s honeyant.SessionID, f OpenFile) (ids []honeyant.SessionID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	ids = slices.AppendSeq(slices.Collect(maps.Keys(t.unknown)), maps.Keys(t.by[f]))
	for id, l := range t.lapsed {
		if _, ok := l.files[f]; ok {
			ids = append(ids, id)
		}
	}
	return slices.DeleteFunc(ids, func(id honeyant.SessionID) bool { return id == s })
}

// registeredElsewhere reports whether a session other than s has registered the inode as open, or
// had a lease on it that lapsed.
func (t *Opens) registeredElsewhere(s honeyant.SessionID, f OpenFile) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	by := t.by[f]
	_, own := by[s]
	return len(by) > 1 || len(by) == 1 && !own || t.lapsed.elsewhere(s, f)
}

// Known reports whether every live session has reported its open files.
func (t *Opens) Known() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.unknown) == 0
}

func (t *Opens) expect(s honeyant.SessionID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unknown[s] = struct{}{}
}

// Reasserted records that a session has reported all its open files. It returns true if that
// session was the last one missing.
func (t *Opens) Reasserted(s honeyant.SessionID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, was := t.unknown[s]; !was {
		return false
	}
	delete(t.unknown, s)
	return len(t.unknown) == 0
}

// Add registers an open, unless a later release has overtaken it.
func (t *Opens) Add(s honeyant.SessionID, f OpenFile, stamp uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.late.late(s, f, stamp) {
		return
	}
	if t.by[f] == nil {
		t.by[f] = map[honeyant.SessionID]uint64{}
	}
	t.by[f][s] = max(t.by[f][s], stamp)
	if t.of[s] == nil {
		t.of[s] = map[OpenFile]struct{}{}
	}
	t.of[s][f] = struct{}{}
}

// Remove unregisters an open, unless the registration is newer than stamp.
func (t *Opens) Remove(s honeyant.SessionID, f OpenFile, stamp uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.late.released(s, f, stamp)
	if at, ok := t.by[f][s]; ok && at <= stamp {
		t.unlink(s, f)
		delete(t.of[s], f)
		if len(t.of[s]) == 0 {
			delete(t.of, s)
		}
	}
}

func (t *Opens) unlink(s honeyant.SessionID, f OpenFile) {
	delete(t.by[f], s)
	if len(t.by[f]) == 0 {
		delete(t.by, f)
	}
}

// Forget drops all entries of a session that has ended.
func (t *Opens) Forget(s honeyant.SessionID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for f := range t.of[s] {
		t.unlink(s, f)
	}
	delete(t.of, s)
	delete(t.unknown, s)
	delete(t.lapsed, s)
	delete(t.late, s)
}

// Len returns the number of inodes that are registered as open.
func (t *Opens) Len() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.by)
}
