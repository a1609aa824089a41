package snapshot_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

func (r *rig) usage() *record.StatFS {
	time.Sleep(time.Minute)
	s, err := meta.Do(r.t.Context(), r.c.Leader.Direct(), &meta.StatFS{Volume: honeyant.MainVolume})
	r.ok(err)
	return s
}

// counted counts the records that are read.
type counted struct {
	kv.Reader
	n atomic.Int64
}

func (c *counted) Get(key []byte) ([]byte, bool, error) {
	c.n.Add(1)
	return c.Reader.Get(key)
}

func (c *counted) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	return c.Reader.Scan(lower, upper, func(k, v []byte) bool { c.n.Add(1); return fn(k, v) })
}

func TestCostFollowsTheChanges(t *testing.T) {
	runAs(t, false, func(t *testing.T, r *rig) {
		reads := &counted{Reader: r.state}
		r.state = reads
		r.lead(r.c.Leader.Direct())
		r.ok(r.a.Mkdir("d"))
		for n := range 1000 {
			save(t, r.a, fmt.Sprint("d/", n), []byte("old"))
		}
		r.create("d", "one")
		save(t, r.b, "d/7", []byte("newer"))
		r.ok(r.a.Remove("d/8"))
		reads.n.Store(0)
		if s := r.create("d", "two"); s.Files != 1000 || s.Bytes != 2999 || reads.n.Load() > 50 {
			t.Errorf("%d records read for %+v", reads.n.Load(), s)
		}
		if u := r.usage(); u.Inodes != 1002 || string(load(t, r.a, ".snapshots/one/d/7")) != "old" || string(load(t, r.a, ".snapshots/two/d/7")) != "newer" {
			t.Errorf("%+v", u)
		}
	})
}

// A snapshot holds only its own tree, and does so until its last open file is closed.
func TestWhatAViewHolds(t *testing.T) {
	runAs(t, false, func(t *testing.T, r *rig) {
		r.ok(r.a.Mkdir("d"))
		data := pattern(100_000, 1)
		save(t, r.a, "d/f", data)
		save(t, r.a, "other", pattern(900_000, 2))
		r.create("d/f", "one")
		if _, err := r.b.Stat(".snapshots/one/other"); !errors.Is(err, honeyant.NotExist) {
			t.Errorf("a file outside the tree: %v", err)
		}
		removeAll(t, r.a, "d")
		removeAll(t, r.a, "other")
		f, err := r.b.Open(".snapshots/one/d/f", os.O_RDONLY)
		r.ok(errors.Join(err, r.keeper.Remove(t.Context(), "one")))
		u, got := r.usage(), make([]byte, len(data))
		if _, err := f.ReadAt(got, 0); err != nil || u.Bytes != 100_000 || !bytes.Equal(got, data) {
			t.Errorf("%+v, %v", u, err)
		}
		r.ok(f.Close())
		if u := r.usage(); u.Bytes != 0 || u.Chunks != 0 {
			t.Errorf("%+v", u)
		}
	})
}

// After an upgrade, the snapshots of clones stand beside new ones.
func TestBothKindsTogether(t *testing.T) {
	runAs(t, true, func(t *testing.T, r *rig) {
		r.ok(r.a.Mkdir("d"))
		for _, name := range []string{"clones", "view"} {
			save(t, r.a, "d/f", bytes.Repeat([]byte(name), 5000))
			r.create("/", name)
			r.state = r.c.State()
			r.lead(r.c.Leader.Direct())
		}
		for _, name := range []string{"clones", "view"} {
			removeAll(t, r.a, "d")
			_, err := r.restore(snapshot.Wanted{Path: "d", Name: name})
			r.ok(errors.Join(err, r.keeper.Remove(t.Context(), name)))
			if r.usage(); !bytes.Equal(load(t, r.b, "d/f"), bytes.Repeat([]byte(name), 5000)) {
				t.Errorf("%s is not restored", name)
			}
		}
		if u := r.usage(); u.Bytes != 20_000 {
			t.Errorf("%+v", u)
		}
	})
}
