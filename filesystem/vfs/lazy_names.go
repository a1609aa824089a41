package vfs

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// Under the policy names=lazy, a change of names does not wait for the leader. Asking for the
// policy must not make it wait either. So a directory counts as lazy only while the leader's last
// renewal confirms an earlier answer. In doubt the change waits, and the question goes out beside
// it.

// lazyNames is metacache.Options.LazyNames.
func (ps *policies) lazyNames(bg *background, dir honeyant.Ino) bool {
	stamp := ps.stamp()
	if stamp == 0 {
		return false
	}
	ps.mu.Lock()
	have := ps.byDir[dir]
	ask := have.stamp != stamp && !ps.asking
	ps.asking = ps.asking || ask
	ps.mu.Unlock()
	if ask {
		bg.start(func() { ps.fetchPolicy(bg, dir, stamp) })
	}
	return have.stamp == stamp && have.policy.LazyNames
}

// fetchPolicy caches a directory's policy under a stamp that was read before.
func (ps *policies) fetchPolicy(bg *background, dir honeyant.Ino, stamp uint64) {
	ctx, cancel := ps.o.within(bg.ctx)
	defer cancel()
	r, err := meta.Do(ctx, ps.leader, &meta.GetPolicy{Volume: ps.o.Volume, Ino: dir})
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.asking = false
	if err != nil {
		return
	}
	if len(ps.byDir) >= maxPolicies {
		clear(ps.byDir)
	}
	ps.byDir[dir] = policyAt{policy: r.Policy, stamp: stamp}
}
