package vfs

import (
	"cmp"
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
)

// policies caches the policies that apply to the data of files. It is safe for concurrent use.
type policies struct {
	o      *Options
	leader meta.Doer
	// policyDir returns the directory whose policy applies to an inode, if the inode is held.
	policyDir func(honeyant.Ino) (honeyant.Ino, bool)
	link      *session.Link // may be nil

	mu     *syncx.SpinMutex // the volume's lock; guards what follows
	byDir  map[honeyant.Ino]policyAt
	asking bool // see lazyNames
}

const (
	policyTTL   = 5 * time.Second
	maxPolicies = 4096
	// creditPolicyWait bounds the questions that a write asks the leader about space.
	creditPolicyWait = time.Second
)

// policyOf returns the policy for an inode's data, cached for policyTTL. A new file uses the policy
// of its directory.
func (ps *policies) policyOf(ctx context.Context, in *inode) (honeyant.Policy, error) {
	in.mu.Lock()
	have, parent, names := in.policy, in.parent, in.attr.Nlink
	in.mu.Unlock()
	if time.Now().Before(have.until) {
		return have.policy, nil
	}
	at := in.ino
	if dir, ok := ps.policyDir(in.ino); ok { // the leader may not know the inode yet
		at = dir
	} else if parent != 0 {
		at = parent
	}
	if names > 1 && at != in.ino { // only the leader knows the policies of all names
		if r, err := meta.Do(ctx, ps.leader, &meta.GetPolicy{Volume: ps.o.Volume, Ino: in.ino}); err == nil {
			in.mu.Lock()
			defer in.mu.Unlock()
			in.policy = policyAt{policy: r.Policy, until: time.Now().Add(policyTTL)}
			return r.Policy, nil
		}
	}
	ps.mu.Lock()
	have = ps.byDir[at]
	ps.mu.Unlock()
	stamp := ps.stamp()
	if time.Now().Before(have.until) || stamp != 0 && stamp == have.stamp {
		return have.policy, nil
	}
	r, err := meta.Do(ctx, ps.leader, &meta.GetPolicy{Volume: ps.o.Volume, Ino: at})
	if err != nil || at == in.ino {
		stamp = 0 // it covers only directories
	}
	if err != nil && at != in.ino && gone(err) {
		// The directory is gone, so ask for the inode's own policy.
		r, err = meta.Do(ctx, ps.leader, &meta.GetPolicy{Volume: ps.o.Volume, Ino: in.ino})
	}
	if gone(err) { // another machine may have deleted it, and its bytes then go to a copy
		r, err = meta.Do(ctx, ps.leader, &meta.GetPolicy{Volume: ps.o.Volume, Ino: honeyant.RootIno})
	}
	if err != nil {
		return honeyant.Policy{}, err
	}
	have = policyAt{policy: r.Policy, until: time.Now().Add(policyTTL), stamp: stamp}
	in.mu.Lock()
	in.policy = have
	in.mu.Unlock()
	ps.mu.Lock()
	if len(ps.byDir) >= maxPolicies {
		clear(ps.byDir)
	}
	ps.byDir[at] = have
	ps.mu.Unlock()
	return r.Policy, nil
}

// stamp returns a number that changes with the policy of any directory, or 0 if no recent one is
// known. While it stays, a write need not wait for the leader to repeat a policy.
func (ps *policies) stamp() uint64 {
	if ps.link == nil {
		return 0
	}
	if s, ok := ps.link.Current().Meta.(stamped); ok {
		if stamp, age := s.Policies(); age < policyTTL {
			return stamp
		}
	}
	return 0
}

// stamped is an optional method of session.Meta.
type stamped interface {
	Policies() (stamp uint64, age time.Duration)
}

// forgetPolicies drops the inode's cached policy, so that the next flush fetches it.
func (ps *policies) forgetPolicies(in *inode) {
	in.mu.Lock()
	in.policy = policyAt{}
	parent := in.parent
	in.mu.Unlock()
	at, held := ps.policyDir(in.ino)
	ps.mu.Lock()
	defer ps.mu.Unlock()
	delete(ps.byDir, parent)
	delete(ps.byDir, in.ino)
	if held {
		delete(ps.byDir, at)
	}
}

// refreshPolicy fetches an inode's policy if the cached one has expired. It waits at most
// creditPolicyWait.
func (ps *policies) refreshPolicy(ctx context.Context, in *inode) {
	ctx, cancel := context.WithTimeout(ctx, creditPolicyWait)
	defer cancel()
	if p, err := ps.policyOf(ctx, in); err == nil {
		in.mu.Lock()
		defer in.mu.Unlock()
		in.policy.policy, in.policy.until = p, cmp.Or(in.policy.until, time.Now())
	}
}

// knownPolicy returns the cached policy for an inode's data, or the default if none is cached.
func (ps *policies) knownPolicy(in *inode) (p honeyant.Policy, known bool) {
	in.mu.Lock()
	have, at := in.policy, in.parent
	in.mu.Unlock()
	if !have.until.IsZero() {
		return have.policy, true
	}
	if dir, ok := ps.policyDir(in.ino); ok {
		at = dir
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	have, known = ps.byDir[at]
	return have.policy, known
}
