package fence

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// ancestry is a process with its ancestors, as they were at one time.
type ancestry struct {
	id     uint32
	parent *ancestry // may be nil
	read   time.Time
	seen   uint64 // the same time by proc.Now: a process that has started later is another

	group, user string // as in process
	session     string
	init        bool
}

// pid returns 0 for an unknown process.
func (a *ancestry) pid() uint32 {
	if a == nil {
		return 0
	}
	return a.id
}

// families caches the ancestry of threads for clearedFor. Safe for concurrent use.
type families struct {
	byThread sync.Map // *ancestry by uint32; a hit takes no lock
	stored   atomic.Uint64
}

// of returns a thread's ancestry up to a depth, or nil if the thread cannot be seen.
func (f *families) of(thread uint32, depth int) *ancestry {
	if thread == 0 || depth == 0 {
		return nil
	}
	cached, _ := f.byThread.Load(thread)
	if a, ok := cached.(*ancestry); ok && time.Since(a.read) < clearedFor {
		return a
	}
	p := readProcess(thread)
	if p == nil {
		return nil
	}
	a := &ancestry{id: p.id, read: time.Now(), seen: proc.Now(), group: p.group, user: p.user, session: p.session, init: p.init}
	a.parent = f.of(p.parent, depth-1)
	if f.stored.Add(1)%maxCleared == 0 {
		f.byThread.Clear()
	}
	f.byThread.Store(thread, a)
	return a
}
