package meta_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	records "github.com/honeyant/honeyant/meta/record"
)

var osaka, quito = honeyant.FarPlace{Zone: "osaka"}, honeyant.FarPlace{Zone: "quito"}

func (b *bare) dirIn(parent honeyant.Ino, name string) honeyant.Ino {
	return b.ok(&meta.Make{Volume: 1, Parent: parent, Name: name, Mode: honeyant.ModeDir | 0o755}).(*meta.EntryReply).Attr.Ino
}

func (b *bare) set(dir honeyant.Ino, p honeyant.Policy, named meta.Naming) {
	b.t.Helper()
	b.ok(&meta.SetPolicy{Volume: 1, Ino: dir, Policy: p, Named: named})
}

func (b *bare) wantPolicy(when string, dir honeyant.Ino, want honeyant.Policy) {
	b.t.Helper()
	if got := b.ok(&meta.GetPolicy{Volume: 1, Ino: dir}).(*meta.PolicyReply).Policy; !got.Equal(want) {
		b.t.Fatalf("%s: directory %d has %+v, want %+v", when, dir, got, want)
	}
}

func (b *bare) bucket(key string) honeyant.StoreID {
	return b.ok(&meta.AddBucket{Key: key}).(*meta.StoreReply).Store.ID
}

func (b *bare) isFar(id honeyant.StoreID) bool {
	s, _ := b.ok(&meta.ListNodes{}).(*meta.MapReply).Map.Store(id)
	return s.Far
}

// Policies of level 3 keep what they have, and inherit what they lack.
func TestLevel4LetsOlderPoliciesInherit(t *testing.T) {
	b, _ := newBare(t, 3)
	b.raise(3)
	cold := b.bucket("cold")
	photos, mail := b.dirWith("photos", honeyant.Policy{Copies: 3}), b.dirWith("mail", honeyant.Policy{Far: quito})
	chunk, commit := b.write(b.fileIn(photos, "cat"), 1, rep(1, 1))
	b.ok(commit)
	b.set(honeyant.RootIno, honeyant.Policy{Far: osaka, Bucket: cold}, meta.NamingTold)
	b.retag()
	b.wantPolicy("at level 3", photos, honeyant.Policy{Copies: 3})
	for _, dir := range []honeyant.Ino{honeyant.RootIno, photos} {
		raw, _, _ := b.db.Get(records.InoKey(records.TabPolicy, 1, dir))
		if err := wire.Unmarshal(raw, func(c *wire.Codec) { wire.Policy(c, new(honeyant.Policy)) }); err != nil {
			t.Errorf("level 3 wrote more than its format: %v", err)
		}
	}

	b.raise(4)
	b.retag()
	b.wantPolicy("at level 4", photos, honeyant.Policy{Copies: 3, Far: osaka, Bucket: cold})
	b.wantPolicy("at level 4", mail, honeyant.Policy{Far: quito, Bucket: cold})
	if p := b.info(chunk).Policy; p.Far != osaka || p.Bucket != cold {
		t.Errorf("a file from before has %+v", p)
	}
	b.set(honeyant.RootIno, honeyant.Policy{}, meta.NamingTold|meta.NamesFar|meta.NamesBucket)
	b.wantPolicy("after off", photos, honeyant.Policy{Copies: 3})
	b.wantPolicy("after off", mail, honeyant.Policy{Far: quito})
}

func TestPoliciesInheritOnlyWhatCanWork(t *testing.T) {
	b, _ := newBare(t, 3)
	b.raise(4)
	cold, other := b.bucket("cold"), b.bucket("other")
	own := map[string]honeyant.Policy{"one": {Copies: 1}, "tier": {Tier: other, After: 1}, "far": {Far: honeyant.FarPlace{Bucket: cold}}}
	dirs := map[string]honeyant.Ino{}
	for name, p := range own {
		dirs[name] = b.dirWith(name, p)
	}
	belowOne, belowFar := b.dirIn(dirs["one"], "d"), b.dirIn(dirs["far"], "d")
	b.set(belowOne, honeyant.Policy{Copies: 3}, 0)
	b.set(belowFar, honeyant.Policy{Copies: 3}, 0)
	b.set(honeyant.RootIno, honeyant.Policy{Bucket: cold}, 0)
	for name, p := range own {
		b.wantPolicy(name, dirs[name], p)
	}
	b.wantPolicy("below one copy", belowOne, honeyant.Policy{Copies: 3, Bucket: cold})
	b.wantPolicy("below a far bucket", belowFar, honeyant.Policy{Copies: 3, Far: honeyant.FarPlace{Bucket: cold}})
}

func TestManyInheritingPoliciesAreReachedInSteps(t *testing.T) {
	b, _ := newBare(t, 1)
	b.raise(4)
	b.retag()
	far := honeyant.FarPlace{Bucket: b.bucket("cold")}
	var dirs []honeyant.Ino
	for n := range 720 {
		dirs = append(dirs, b.dirIn(honeyant.RootIno, fmt.Sprint(n)))
		b.set(dirs[n], honeyant.Policy{Copies: 3}, 0)
		b.ok(&meta.Retag{Volume: 1, Ino: dirs[n]})
	}
	for _, place := range []honeyant.FarPlace{far, {}} {
		b.set(honeyant.RootIno, honeyant.Policy{Far: place}, meta.NamingTold|meta.NamesFar)
		for walk, more := (&meta.Retag{Volume: 1, Ino: honeyant.RootIno}), true; more; more = len(walk.After) > 0 {
			walk.After = b.ok(walk).(*meta.RetagReply).Next
		}
		if _, settled, err := meta.FarScopeOf(b.db, 1, far); settled || err != nil {
			t.Errorf("a recovery point could be made before the last policy has its place: %v", err)
		}
		b.retag()
		for _, dir := range dirs {
			b.wantPolicy("at the end", dir, honeyant.Policy{Copies: 3, Far: place})
		}
		if b.isFar(far.Bucket) == place.IsZero() {
			t.Errorf("with far=%v the map is wrong", place)
		}
	}
}

// A policy with a bucket outlives its directory, where nobody can change it.
func TestDeletedInheritingPolicyKeepsNoPlaceFar(t *testing.T) {
	b, _ := newBare(t, 3)
	b.raise(4)
	cold, far := b.bucket("cold"), honeyant.FarPlace{Bucket: b.bucket("far")}
	b.set(honeyant.RootIno, honeyant.Policy{Bucket: cold, Far: far}, 0)
	b.dirWith("gone", honeyant.Policy{Copies: 3})
	b.ok(&meta.Rmdir{Volume: 1, Parent: honeyant.RootIno, Name: "gone"})
	b.ok(&meta.Reap{Volume: 1, Limit: 100})
	b.set(honeyant.RootIno, honeyant.Policy{}, 0)
	if all, _ := meta.Policies(b.db, 1); len(all) != 2 || all[1].Policy.Bucket != cold || b.isFar(far.Bucket) {
		t.Errorf("%+v; still far: %v", all, b.isFar(far.Bucket))
	}
}

// The trash and snapshots keep the far copy of a deleted directory, and get none that it refused.
func TestDataOfDeletedInheritingPoliciesStaysCovered(t *testing.T) {
	for level, want := range map[wire.Level]honeyant.FarPlace{3: {}, 4: osaka} {
		b, kept := newBare(t, 3)
		b.raise(level)
		b.set(honeyant.RootIno, honeyant.Policy{Far: osaka}, 0)
		b.retag()
		for n, named := range []meta.Naming{meta.NamingTold, meta.NamingTold | meta.NamesFar} {
			dir := b.dirIn(honeyant.RootIno, "gone")
			b.set(dir, honeyant.Policy{Copies: 3}, named)
			b.ok(&meta.Rename{Volume: 1, OldParent: honeyant.RootIno, OldName: "file", NewParent: dir, NewName: "file"})
			chunk, commit := b.write(kept, uint64(n+1), rep(1, 1))
			b.ok(commit)
			b.ok(&meta.Unlink{Volume: 1, Parent: dir, Name: "file"})
			b.ok(&meta.Rmdir{Volume: 1, Parent: honeyant.RootIno, Name: "gone"})
			b.ok(&meta.Reap{Volume: 1, Limit: 100})
			all, _ := meta.Policies(b.db, 1)
			if got := b.info(chunk).Policy.Far; got != want || n == 0 && len(all) != 1 {
				t.Errorf("level %d, naming %d: far is %v, want %v; policies: %+v", level, named, got, want, all)
			}
			kept, want = b.fileIn(honeyant.RootIno, "file"), honeyant.FarPlace{}
		}
	}
}

// After any sets, removals and moves, each key has the value that is named nearest above.
func TestInheritanceFollowsTheTree(t *testing.T) {
	b, _ := newBare(t, 3)
	b.raise(4)
	rng, cold := rand.New(rand.NewPCG(1, 2)), b.bucket("cold")
	dirs, parent := []honeyant.Ino{honeyant.RootIno}, map[honeyant.Ino]honeyant.Ino{}
	name := func(dir honeyant.Ino) string { return fmt.Sprint("d", dir-dirs[1]) }
	for n := range 8 {
		in := dirs[rng.IntN(len(dirs))]
		dirs = append(dirs, b.dirIn(in, fmt.Sprint("d", n)))
		parent[dirs[n+1]] = in
	}
	copies, far, bucket := map[honeyant.Ino]uint8{}, map[honeyant.Ino]honeyant.FarPlace{}, map[honeyant.Ino]honeyant.StoreID{}
	for step := range 300 {
		dir, to := dirs[rng.IntN(len(dirs))], dirs[rng.IntN(len(dirs))]
		if kind := rng.IntN(5); kind < 2 && dir != honeyant.RootIno {
			if _, err := b.do(&meta.Rename{Volume: 1, OldParent: parent[dir], OldName: name(dir), NewParent: to, NewName: name(dir)}); err == nil {
				parent[dir] = to
			}
		} else {
			op := &meta.SetPolicy{Volume: 1, Ino: dir, Remove: kind == 2, Named: meta.NamingTold}
			delete(copies, dir)
			delete(far, dir)
			delete(bucket, dir)
			op.Policy = honeyant.Policy{Copies: uint8(2 + rng.IntN(2)), Far: []honeyant.FarPlace{{}, osaka, quito}[rng.IntN(3)], Bucket: cold * honeyant.StoreID(rng.IntN(2))}
			if !op.Remove {
				copies[dir] = op.Policy.Copies
				if rng.IntN(3) == 0 {
					far[dir], op.Named = op.Policy.Far, op.Named|meta.NamesFar
				}
				if rng.IntN(3) == 0 {
					bucket[dir], op.Named = op.Policy.Bucket, op.Named|meta.NamesBucket
				}
			}
			b.ok(op)
		}
		if rng.IntN(3) > 0 { // more changes come before the queue is done
			continue
		}
		b.retag()
		for _, dir := range dirs {
			b.wantPolicy(fmt.Sprint("step ", step), dir, honeyant.Policy{Copies: nearest(copies, parent, dir), Far: nearest(far, parent, dir), Bucket: nearest(bucket, parent, dir)})
		}
	}
}

func nearest[T any](named map[honeyant.Ino]T, parent map[honeyant.Ino]honeyant.Ino, dir honeyant.Ino) T {
	for {
		if value, ok := named[dir]; ok || dir == honeyant.RootIno {
			return value
		}
		dir = parent[dir]
	}
}
