package mounts

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
)

// Limits on how long a starting daemon waits before it reports that it is ready.
const (
	colonyPatience = time.Minute      // for its mounts while the colony cannot be reached, as when all machines start at once
	mountPatience  = 10 * time.Second // for a mount that fails for another reason, and for a leader where nothing is to be mounted
	awaitPace      = 20 * time.Millisecond
)

// AwaitReady waits until a leader is known and all configured mounts are up. It gives up at a
// deadline, or when waiting cannot help. It calls tell whenever the state changes.
func (m *Table) AwaitReady(ctx context.Context, failed <-chan struct{}, led func() bool, tell func(string)) {
	awaitReady(ctx, failed, m.awaited, led, tell)
}

func awaitReady(ctx context.Context, failed <-chan struct{}, awaited func() (paths []string, unreachable bool), led func() bool, tell func(string)) {
	began, said := time.Now(), ""
	tick := time.NewTicker(awaitPace)
	defer tick.Stop()
	for {
		paths, unreachable := awaited()
		text, lacks, patience := "Waiting for a metadata leader", "no metadata leader answers yet", mountPatience
		if len(paths) > 0 {
			names := strings.Join(paths, ", ")
			text, lacks = "Mounting "+names, "not mounted yet: "+names
			if unreachable {
				text, patience = "Waiting for the colony, to mount "+names, colonyPatience
			}
		} else if led() {
			tell("Serving")
			return
		}
		if time.Since(began) >= patience {
			tell("Started, but " + lacks + "; see honeyant status")
			return
		}
		if text != said {
			tell(text)
			said = text
		}
		select {
		case <-ctx.Done():
			return
		case <-failed:
			return
		case <-tick.C:
		}
	}
}

// awaited lists what is being mounted, and reports whether it is the colony that cannot be reached.
func (m *Table) awaited() (paths []string, unreachable bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, path := range slices.Sorted(maps.Keys(m.wanted)) {
		if w := m.wanted[path]; !w.taken {
			paths = append(paths, path)
			unreachable = unreachable || w.fault == nil || errors.Is(w.fault, honeyant.Unavailable)
		}
	}
	return paths, unreachable
}
