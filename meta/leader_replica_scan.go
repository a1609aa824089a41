package meta

import (
	"context"
	"slices"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta/record"
)

// A lastReplicaScan looks for a last replica before stores are removed, while other changes go on.
type lastReplicaScan struct {
	removal removal
	lost    honeyant.ChunkID
	found   bool
	// changed has the keys of the chunks that were written since it began; nil: too many. Only the
	// evaluation goroutine uses it.
	changed map[string]struct{}
}

// maxSurveyed bounds survey.changed, at about 60 bytes each.
const maxSurveyed = 100_000

// lastReplicaScans holds the scans in progress.
type lastReplicaScans struct {
	mu  sync.Mutex
	all []*lastReplicaScan
}

// learn notes the chunks among accepted changes.
func (ss *lastReplicaScans) learn(b *kv.Batch) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, s := range ss.all {
		for _, ch := range b.Changes() {
			if s.changed != nil && !ch.Delete && ch.Key[0] == record.TabChunk {
				if s.changed[string(ch.Key)] = struct{}{}; len(s.changed) > maxSurveyed {
					s.changed = nil
				}
			}
		}
	}
}

// removesStores reports whether an operation must know if a store has a last replica.
func removesStores(op Op) bool {
	switch op := op.(type) {
	case *RemoveNode:
		return true
	case *UpdateStore:
		return op.State == honeyant.StoreRemoved
	}
	return false
}

// beginSurvey prepares a call that removesStores, on the caller's goroutine. Call end after its
// evaluation, also on an error.
func beginSurvey(ctx context.Context, t *leadership, call *Call) (end func(), err error) {
	s, ss := &lastReplicaScan{changed: map[string]struct{}{}}, &t.surveys
	ss.mu.Lock()
	ss.all, call.survey = append(ss.all, s), s
	ss.mu.Unlock()
	end = func() {
		ss.mu.Lock()
		defer ss.mu.Unlock()
		ss.all = slices.DeleteFunc(ss.all, func(other *lastReplicaScan) bool { return other == s })
	}
	// This returns once all changes that learn has missed are applied.
	if _, err := t.do(ctx, &Call{Op: &GetSetting{Name: SettingFeatureLevel}}); err != nil {
		return end, err
	}
	tx := newTx(t.l.state.View(), Env{})
	s.removal = removalOf(tx, call.Op)
	s.lost, s.found = s.removal.scan(tx, func() bool { return ctx.Err() == nil && t.ctx.Err() == nil })
	switch {
	case ctx.Err() != nil:
		return end, t.gaveUp(ctx, call)
	case t.ctx.Err() != nil:
		return end, t.lost(call)
	}
	return end, tx.err
}
