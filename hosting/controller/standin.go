// Until all machines are upgraded, the next leader may know nothing of changes. The command then
// runs a Coordinator of its own, for as long as it waits.
//
// Invariant: that one stores nothing in the colony but definitions, as older commands do.

package controller

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/honeyant/honeyant/api/registry"
)

func standIn(call Call) *Coordinator {
	notes := &notepad{entries: map[string][]byte{}}
	return NewCoordinator(Options{Call: call, Journal: registry.Client{Call: notes.call}, Log: slog.New(slog.DiscardHandler), Steady: Steady})
}

// start runs the Coordinator until stop, which leaves no change half stored.
func (k *Coordinator) start(ctx context.Context) (stop func()) {
	running, cancel := context.WithCancel(ctx)
	var done sync.WaitGroup
	done.Go(func() { k.Run(running) })
	return func() {
		cancel()
		done.Wait()
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), roundDeadline)
		defer cancel()
		_ = k.with(last, func(*registryState) error { return nil }) // the command has an error to tell then
	}
}

// call answers as a daemon would.
func (k *Coordinator) call(ctx context.Context, method string, params, result any) error {
	answer, err := k.Methods()[method](ctx, encode(params))
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal(encode(answer), result)
}

// notepad is a journal in memory. It has one writer, and so compares no versions.
type notepad struct {
	mu      sync.Mutex
	entries map[string][]byte
}

func (n *notepad) call(_ context.Context, _ string, params, result any) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch result := result.(type) {
	case *registry.Entry:
		*result = n.entry(params.(registry.Query).Key)
	case *registry.Page:
		for _, key := range slices.Sorted(maps.Keys(n.entries)) {
			if e := n.entry(key); e.Version != 0 && strings.HasPrefix(key, params.(registry.Query).Prefix) {
				result.Entries = append(result.Entries, e)
			}
		}
	default:
		change := params.(registry.Change)
		n.entries[change.Key] = change.Value
	}
	return nil
}

func (n *notepad) entry(key string) registry.Entry {
	value := n.entries[key]
	return registry.Entry{Key: key, Value: value, Version: uint64(len(value))}
}
