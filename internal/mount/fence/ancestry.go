package fence

import (
	"sync"
	"time"
)

// ancestry is a process with its ancestors, as they were at one time.
type ancestry struct {
	id     uint32
	parent *ancestry // may be nil
	read   time.Time

	group, user string // as in process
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
	mu       sync.Mutex // never held while /proc is read
	byThread map[uint32]*ancestry
}

// of returns a thread's ancestry up to a depth, or nil if the thread cannot be seen.
func (f *families) of(thread uint32, depth int) *ancestry {
	if thread == 0 || depth == 0 {
		return nil
	}
	f.mu.Lock()
	a := f.byThread[thread]
	f.mu.Unlock()
	if a != nil && time.Since(a.read) < clearedFor {
		return a
	}
	p := readProcess(thread)
	if p == nil {
		return nil
	}
	a = &ancestry{id: p.id, parent: f.of(p.parent, depth-1), read: time.Now(), group: p.group, user: p.user}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.byThread == nil || len(f.byThread) >= maxCleared {
		f.byThread = map[uint32]*ancestry{}
	}
	f.byThread[thread] = a
	return a
}
