// This file ends a transfer soon after its link or its maker's right has ended, or when the colony
// has not confirmed the link for a while. All requests for one link share one series of checks.

package sharing

import (
	"context"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/internal/inflight"
	"github.com/honeyant/honeyant/internal/logcode"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	confirmEvery = time.Second
	// confirmDeadline is how long transfers go on without the colony's word.
	confirmDeadline = 30 * time.Second
)

// watch ends the request when its link ends. Call stop when it is done.
func (v *visit) watch() (stop func()) {
	req := inflight.From(v.r.Context())
	if req == nil {
		return func() {}
	}
	keepsFolders := func() bool { return true }
	if v.link.User != "" {
		keepsFolders = v.Users.KeepsFolders(v.link.User, v.Dir.Files().Path())
	}
	confirmed, leave := watchers.join(v.store(), v.link)
	stopWatch := users.Watch(func() bool { return confirmed.Err() == nil && keepsFolders() }, func() {
		req.Kill(&inflight.Ending{Code: logcode.ClientKilled, Text: "its link has ended, or the colony has not confirmed it", By: "operator"})
	})
	return func() {
		stopWatch()
		leave()
	}
}

// watcher asks the colony for one link.
type watcher struct {
	confirmed context.Context
	end       context.CancelFunc
	requests  int
}

type watcherSet struct {
	mu     sync.Mutex
	byLink map[string]*watcher
}

var watchers = &watcherSet{byLink: map[string]*watcher{}}

// join returns a context that lasts while the colony confirms a link, as it has just done.
func (s *watcherSet) join(store links.Store, l links.Link) (confirmed context.Context, leave func()) {
	id := l.ID()
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.byLink[id]
	if w == nil || w.confirmed.Err() != nil {
		w = &watcher{}
		w.confirmed, w.end = context.WithCancel(context.Background())
		s.byLink[id] = w
		go w.run(store, id, l.Expires)
	}
	w.requests++
	return w.confirmed, func() { s.leave(id, w) }
}

func (s *watcherSet) leave(id string, w *watcher) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w.requests--
	if w.requests > 0 {
		return
	}
	w.end()
	if s.byLink[id] == w {
		delete(s.byLink, id)
	}
}

func (w *watcher) run(store links.Store, id string, expires time.Time) {
	defer w.end()
	silence := time.AfterFunc(min(confirmDeadline, time.Until(expires)), w.end)
	defer silence.Stop()
	for wait.For(w.confirmed, confirmEvery) == nil {
		switch l, err := store.Confirm(w.confirmed, id); {
		case err == nil:
			silence.Reset(min(confirmDeadline, time.Until(l.Expires)))
		case honeyant.KindOf(err) == honeyant.NotExist:
			return
		}
	}
}
