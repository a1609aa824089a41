package kernelcache

import (
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
)

// sendfile and mappings use the kernel's pages without a request, so no reply can refresh them. The
// daemon therefore follows an open file whose pages no lease may cover: it asks for the file's
// state, which also brings a new lease, and refreshes the file if that has changed. It stops once
// the pages are dropped or leased, so an idle reader costs a writer one recall.

const (
	// followDelay leaves half of the promised second for the leader's answer.
	followDelay = 500 * time.Millisecond
	// A round asks about mostFollowed files, followedAtOnce at a time. Further files lose their
	// pages instead, because so many leases would evict each other.
	mostFollowed   = 4096
	followedAtOnce = 128
)

// follower has the files for the next round. catalog.mu guards its fields.
type follower struct {
	c     *Cache
	files map[honeyant.Ino]struct{}
	due   bool // that round is scheduled

	// unsure has the files that were added since LockArrived has seen to them, each with the number
	// of its last addition.
	unsure  map[honeyant.Ino]uint64
	doubts  uint64
	sweepAt int // size of unsure
}

// Recalled is catalog.Recalled, and also has the open files among inos followed.
func (c *Cache) Recalled(inos []honeyant.Ino, wanted bool) Plan {
	return c.catalog.Recalled(inos, wanted).then(func(do Do) error {
		c.follower.addRecalled(inos)
		return c.follower.schedule(do)
	})
}

func (w *follower) addRecalled(inos []honeyant.Ino) {
	w.c.mu.Lock()
	defer w.c.mu.Unlock()
	if inos == nil {
		inos = slices.Collect(maps.Keys(w.c.of))
	}
	for _, ino := range inos {
		if in := w.c.of[ino]; in != nil && in.pages != nil {
			w.files[ino] = struct{}{}
			w.doubt(ino)
		}
	}
}

// noteLoaded notes that the kernel may have pages of a file. Cache.files is held.
func (w *follower) noteLoaded(f *openFile) Plan {
	if f.loaded {
		return nil
	}
	f.loaded = true
	f.loadedSize = f.cached.Size
	w.add(f.ino)
	return w.schedule
}

func (w *follower) add(ino honeyant.Ino) {
	w.c.mu.Lock()
	defer w.c.mu.Unlock()
	w.files[ino] = struct{}{}
	w.doubt(ino)
}

// schedule is the Plan that starts the next round, if that has files and is not due yet.
func (w *follower) schedule(do Do) error {
	w.c.mu.Lock()
	start := !w.due && len(w.files) > 0 && w.c.connected.Load() && w.c.does(followFiles)
	w.due = w.due || start
	w.c.mu.Unlock()
	if !start {
		return nil
	}
	return do(Action{Op: Start, Time: followDelay, Plan: w.round})
}

func (w *follower) round(do Do) error {
	w.forgetClosed()
	w.c.mu.Lock()
	files := w.files
	w.files = map[honeyant.Ino]struct{}{}
	w.due = false
	w.c.mu.Unlock()
	var unleased, leased []honeyant.Ino
	for _, ino := range slices.Sorted(maps.Keys(files)) {
		if loaded, covered := w.state(ino); covered {
			leased = append(leased, ino)
		} else if loaded {
			unleased = append(unleased, ino)
		}
	}
	for first := range min(len(unleased), followedAtOnce) {
		do.start(func(do Do) { w.ask(do, unleased, first) })
	}
	for _, ino := range leased { // which needs no request
		w.revalidate(do, ino)
	}
	return nil
}

// ask handles one share of the files. While the leader does not answer, all keep their pages:
// running programs consist of them.
func (w *follower) ask(do Do, files []honeyant.Ino, first int) {
	answered := true
	for i := first; i < len(files); i += followedAtOnce {
		switch ino := files[i]; {
		case !answered:
			w.add(ino)
		case i < mostFollowed:
			answered = w.revalidate(do, ino)
		default:
			w.end(ino)
			_ = do(Action{Op: DropPages, Ino: ino}) // it fails only if the connection has ended
		}
	}
	_ = w.schedule(do)
}

func (w *follower) end(ino honeyant.Ino) {
	w.c.with(ino, func(f *openFile) { f.loaded = false })
}

func (w *follower) state(ino honeyant.Ino) (loaded, leased bool) {
	w.c.with(ino, func(f *openFile) {
		loaded = f.loaded && f.paged > 0
		leased = loaded && f.file.Leased()
	})
	return loaded, leased
}

// revalidate refreshes a file that has changed, and reports whether the volume has answered.
func (w *follower) revalidate(do Do, ino honeyant.Ino) (answered bool) {
	err := do(Action{Op: Revalidate, Ino: ino})
	if err == ErrUnknown {
		w.end(ino)
		return true
	}
	if refresh := w.c.refresh(ino, 0, w.c.behind, NotifyDeadline); err == nil && refresh != nil {
		do.start(func(do Do) { _ = refresh(do) }) // a failed one is repeated by the next request
	}
	if loaded, leased := w.state(ino); loaded && (!leased || err != nil) {
		w.add(ino)
		_ = w.schedule(do)
	}
	return err == nil
}
