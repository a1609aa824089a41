// This file checks whether links' files still exist. Opening one can recall a lease, so each poll
// checks the new links and a few others in turn. If the mount hangs, the dashboard still gets its
// answer, and only one check waits.

package web

import (
	"context"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/api/links"
)

const (
	lookDeadline = 5 * time.Second
	lookedAtOnce = 50 // links; also how many known ones a question looks at again
)

// linkFiles remembers what has become of the links' files.
type linkFiles struct {
	looking *semaphore.Weighted
	mu      sync.Mutex
	seen    map[linkName]seenFile
}

type seenFile struct {
	state links.State
	at    time.Time
}

var knownFiles = linkFiles{looking: semaphore.NewWeighted(1)}

// linkStates judges the links by their files too, as far as the mount has answered.
func linkStates(ctx context.Context, store links.Store, mount string, all []links.Link) ([]links.State, error) {
	knownFiles.refresh(ctx, all, func(ctx context.Context, some []links.Link) []links.State {
		if !isMounted(mount) { // or all links would seem to have ended
			return nil
		}
		states, _ := store.States(ctx, mount, some) // the call below reports what is wrong
		return states
	})
	states, err := store.States(ctx, "", all)
	for i, state := range states {
		if file := knownFiles.state(all[i]); state == links.Unknown && (file == links.Gone || file == links.Replaced) {
			states[i] = file
		}
	}
	return states, err
}

// refresh looks at the links that are due. What it has found by the deadline stays known.
func (f *linkFiles) refresh(ctx context.Context, all []links.Link, look func(context.Context, []links.Link) []links.State) {
	ctx, cancel := context.WithTimeout(ctx, lookDeadline)
	defer cancel()
	if f.looking.Acquire(ctx, 1) != nil {
		return
	}
	go func() {
		defer cancel()
		defer f.looking.Release(1)
		for some := range slices.Chunk(f.due(all), lookedAtOnce) {
			states := look(ctx, some)
			if states == nil {
				return
			}
			f.note(some, states)
		}
	}()
	<-ctx.Done()
}

// due returns the new links, and those that were seen longest ago. It forgets revoked ones.
func (f *linkFiles) due(all []links.Link) (due []links.Link) {
	f.mu.Lock()
	defer f.mu.Unlock()
	type known struct {
		link links.Link
		at   time.Time
	}
	var old []known
	seen := map[linkName]seenFile{}
	for _, l := range all {
		name := nameOfLink(l)
		if file, ok := f.seen[name]; ok {
			seen[name], old = file, append(old, known{l, file.at})
		} else {
			due = append(due, l)
		}
	}
	f.seen = seen
	slices.SortFunc(old, func(a, b known) int { return a.at.Compare(b.at) })
	for _, k := range old[:min(len(old), lookedAtOnce)] {
		due = append(due, k.link)
	}
	return due
}

func (f *linkFiles) note(some []links.Link, states []links.State) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i, l := range some {
		f.seen[nameOfLink(l)] = seenFile{states[i], time.Now()}
	}
}

func (f *linkFiles) state(l links.Link) links.State {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.seen[nameOfLink(l)].state
}

func isMounted(mount string) bool {
	dir, err := os.Open(mount)
	if err != nil {
		return false
	}
	defer dir.Close()
	mounted, _ := door.InColony(dir) // an error means no
	return mounted
}
