// This file journals a change, since the registry changes one entry at a time and the leader may
// die between two. The plan is written first, and then the record, which commits it. A plan without
// an open record is garbage.

package controller

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
)

const (
	planPrefix = "plans/"
	// keptRecords is how many changes that have ended stay in the journal.
	keptRecords = 50
)

// step changes one definition. An empty value is none.
type step struct {
	Key    string `json:"key"`
	Before []byte `json:"before,omitempty"` // the last one that worked
	After  []byte `json:"after,omitempty"`
	Write  bool   `json:"write,omitempty"` // After is to be stored over the version From
	From   uint64 `json:"from,omitempty"`
}

func (s step) isService() bool { return strings.HasPrefix(s.Key, registry.Services) }
func (s step) isSite() bool    { return strings.HasPrefix(s.Key, registry.Sites) }
func (s step) path() string    { return "/" + strings.TrimPrefix(s.Key, registry.Services) }

func (s step) dropsSite() bool { return s.isSite() && len(s.After) == 0 }

// reversible is false for a new service: it stays, and starts once a machine can run it.
func (s step) reversible() bool {
	return !bytes.Equal(s.Before, s.After) && (len(s.Before) > 0 || !s.isService())
}

// plan is the part of a change that never changes.
type plan struct {
	Steps  []step        `json:"steps"`
	Trial  time.Duration `json:"trial_nanoseconds"`
	Import bool          `json:"import,omitempty"`
	Keep   bool          `json:"keep,omitempty"`
	Ends   string        `json:"ends,omitempty"`
	// Repause is that of the Request.
	Repause bool `json:"repause,omitempty"`
	// Patient is true if a person has chosen the time of trial.
	Patient bool `json:"patient,omitempty"`

	// What was well before the change.
	Served  map[string]witness `json:"served,omitempty"`  // sites, by their keys
	Running []string           `json:"running,omitempty"` // the paths of services
}

// witness is a site that was served before a change.
type witness struct {
	CRC uint32   `json:"crc"` // of its definition
	On  []string `json:"on"`  // the IDs of those gateways
}

func (p *plan) reversible() bool { return !p.Keep && slices.ContainsFunc(p.Steps, step.reversible) }

func (p *plan) has(key string) bool {
	return slices.ContainsFunc(p.Steps, func(s step) bool { return s.Key == key })
}

// journalEntry is the entry at spec.ChangePrefix.
type journalEntry struct {
	spec.Change
	Number uint64 `json:"number"`         // orders the changes without a clock
	Lost   []int  `json:"lost,omitempty"` // the steps that a later change has settled
}

// pendingChange is a change in the journal.
type pendingChange struct {
	journalEntry
	plan
	version uint64 // of the record
}

// journal keeps the changes.
type journal struct{ registry.Client }

// load returns the changes, the newest first. It deletes what is not needed any more.
func (j journal) load(ctx context.Context) (all []*pendingChange, _ error) {
	records, err := j.List(ctx, spec.ChangePrefix)
	if err != nil {
		return nil, err
	}
	pieces, err := j.List(ctx, planPrefix)
	if err != nil {
		return nil, err
	}
	plans := map[string][]byte{}
	for _, e := range pieces {
		plans[planID(e.Key)] = append(plans[planID(e.Key)], e.Value...)
	}
	var waste []string
	var ended []*pendingChange
	open := map[string]bool{}
	for _, e := range records {
		t := &pendingChange{version: e.Version}
		err := json.Unmarshal(e.Value, &t.journalEntry)
		if err == nil && t.State.Open() {
			err = json.Unmarshal(plans[t.ID], &t.plan)
		}
		if err != nil { // it must not block all later changes
			waste = append(waste, e.Key)
			continue
		}
		open[t.ID] = t.State.Open()
		all = append(all, t)
		if !t.State.Open() {
			ended = append(ended, t)
		}
	}
	slices.SortFunc(all, func(a, b *pendingChange) int { return cmp.Compare(b.Number, a.Number) })
	slices.SortFunc(ended, func(a, b *pendingChange) int {
		return cmp.Or(b.Ended.Compare(a.Ended), cmp.Compare(b.Number, a.Number))
	})
	for _, t := range ended[min(len(ended), keptRecords):] {
		waste = append(waste, spec.ChangePrefix+t.ID)
	}
	for _, e := range pieces {
		if !open[planID(e.Key)] {
			waste = append(waste, e.Key)
		}
	}
	for _, key := range waste {
		if err := j.Put(ctx, key, nil); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func planID(key string) string {
	id, _, _ := strings.Cut(strings.TrimPrefix(key, planPrefix), "/")
	return id
}

func (j journal) begin(ctx context.Context, t *pendingChange) error {
	text, err := json.Marshal(t.plan)
	if err != nil {
		return err
	}
	for n, piece := range slices.Collect(slices.Chunk(text, registry.MaxValue)) {
		if err := j.Put(ctx, fmt.Sprintf("%s%s/%04d", planPrefix, t.ID, n), piece); err != nil {
			return err
		}
	}
	return j.set(ctx, t, spec.Storing)
}

// set stores the record with a state.
func (j journal) set(ctx context.Context, t *pendingChange, state spec.ChangeState) error {
	t.State = state
	if !state.Open() {
		t.Ended = time.Now().UTC()
	}
	return j.write(ctx, t)
}

// write stores the record. It fails if another leader has changed it.
func (j journal) write(ctx context.Context, t *pendingChange) error {
	text, err := json.Marshal(t.journalEntry)
	if err != nil {
		return err
	}
	if err := j.Swap(ctx, spec.ChangePrefix+t.ID, t.version, text); err != nil {
		return err
	}
	stored, err := j.Get(ctx, spec.ChangePrefix+t.ID)
	t.version = stored.Version
	return err
}

// registryState are the definitions and the changes at one moment.
type registryState struct {
	entries map[string]registry.Entry
	trials  []*pendingChange // the newest first
}

func (b *registryState) open() []*pendingChange {
	return slices.DeleteFunc(slices.Clone(b.trials), func(t *pendingChange) bool { return !t.State.Open() })
}

func (b *registryState) find(id string) *pendingChange {
	i := slices.IndexFunc(b.trials, func(t *pendingChange) bool { return t.ID == id })
	if i < 0 {
		return nil
	}
	return b.trials[i]
}

// live returns the steps of a change that are in force. waits is true if a later change is trying
// another of its definitions, and so may bring that back.
func (b *registryState) live(t *pendingChange) (steps []step, waits bool) {
	later := slices.DeleteFunc(b.open(), func(other *pendingChange) bool {
		return other.Number <= t.Number || !other.Keep && !other.reversible() // such as a restart
	})
	for i, s := range t.Steps {
		switch {
		case slices.Contains(t.Lost, i):
		case slices.ContainsFunc(later, func(other *pendingChange) bool { return other.has(s.Key) }):
			waits = true
		case bytes.Equal(b.entries[s.Key].Value, s.After), b.isMigration(t, s):
			steps = append(steps, s)
		}
	}
	return steps, waits
}

// decode takes what it understands. A damaged definition serves nothing, and can be replaced.
func decode[T any](text []byte) (value T) {
	_ = json.Unmarshal(text, &value) // see above
	return value
}
