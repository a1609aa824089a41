package meta

import (
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/lease"
)

// sparedFiles are the files that sessions may have had open when another machine took one of their
// locks. They count as open for as long as they would have without that, or until their machine
// closes the session. Safe for concurrent use.
type sparedFiles struct {
	mu sync.Mutex
	of map[honeyant.SessionID]spared
}

type spared struct {
	files map[lease.OpenFile]bool
	until time.Time
}

// noteEnd is called when the end of a session is applied, before its opens are forgotten.
func (so *sparedFiles) noteEnd(t *leadership, id honeyant.SessionID) {
	state, s := t.l.state.View(), t.sessions.get(id)
	expired := errors.Is(errFenced(state, id), ErrExpired)
	if expired && s == nil {
		return
	}
	var keep spared
	if expired {
		keep = spared{map[lease.OpenFile]bool{}, time.Now().Add(t.l.o.DeadAfter - t.sessions.silence(s))}
		leases := t.leases.View(&lease.Call{Session: id})
		for _, f := range leases.Used() {
			keep.files[f] = true
		}
		// A session that has not reported to this leader may have any orphan open.
		all, _ := orphans(state) // the reaper meets the same error, and deletes none
		for _, f := range all {
			if leases.MayHaveOpen(f) {
				keep.files[f] = true
			}
		}
	}
	so.mu.Lock()
	defer so.mu.Unlock()
	if so.of == nil {
		so.of = map[honeyant.SessionID]spared{}
	}
	so.of[id] = keep
	maps.DeleteFunc(so.of, func(_ honeyant.SessionID, s spared) bool { return time.Now().After(s.until) })
}

func (so *sparedFiles) has(v honeyant.VolumeID, ino honeyant.Ino) bool {
	so.mu.Lock()
	defer so.mu.Unlock()
	for _, s := range so.of {
		if s.files[lease.OpenFile{Volume: v, Ino: ino}] && time.Now().Before(s.until) {
			return true
		}
	}
	return false
}
