package metatest_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/seedtest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
	"github.com/honeyant/honeyant/meta/record"
)

const vol = honeyant.MainVolume

// tree makes random changes of names and sizes over a bare volume at the newest level.
type tree struct {
	*metatest.Bare
	t   *testing.T
	rng *rand.Rand
	// suffix ends each new name.
	suffix string
	// replaced is the file that the last change renamed another over. It counts until it is reaped.
	replaced record.Amount
}

func newTree(t *testing.T, seed uint64) *tree {
	w := &tree{Bare: metatest.NewBare(t, nil), t: t, rng: rand.New(rand.NewPCG(seed, 1))}
	w.Env.Level = wire.Newest
	return w
}

// own runs one of the leader's own operations.
func own[R meta.Reply](w *tree, op meta.Request[R]) R {
	w.t.Helper()
	env := w.Env
	env.Session = 0
	r, changes, err := meta.Eval(w.DB, env, op)
	if err == nil {
		err = w.DB.Apply(changes)
	}
	if err != nil {
		w.t.Fatalf("%T %+v: %v", op, op, err)
	}
	return r.(R)
}

type named struct {
	meta.DirEntry
	parent honeyant.Ino
}

func (w *tree) below(dir honeyant.Ino) (all []named) {
	for _, e := range own(w, &meta.ReadDir{Volume: vol, Dir: dir, Plus: true}).Entries {
		if e.Ino.InSnapshot() != dir.InSnapshot() {
			continue
		}
		if all = append(all, named{e, dir}); e.Attr.IsDir() {
			all = append(all, w.below(e.Ino)...)
		}
	}
	return all
}

// pick returns any entry, and any directory.
func (w *tree) pick() (e named, dir honeyant.Ino) {
	all, dirs := w.below(honeyant.RootIno), []honeyant.Ino{honeyant.RootIno}
	for n, one := range all {
		if one.Attr.IsDir() {
			dirs = append(dirs, one.Ino)
		}
		if w.rng.IntN(n+1) == 0 {
			e = one
		}
	}
	return e, dirs[w.rng.IntN(len(dirs))]
}

func (w *tree) change(links bool) error {
	e, dir := w.pick()
	name := fmt.Sprint("n", w.rng.IntN(6), w.suffix)
	ops := []meta.Op{
		&meta.Make{Volume: vol, Parent: dir, Name: name, Mode: honeyant.ModeDir | 0o755},
		&meta.Make{Volume: vol, Parent: dir, Name: name, Mode: honeyant.ModeFile | 0o644},
		&meta.SetAttr{Volume: vol, Ino: e.Ino, Valid: meta.SetSize, Size: w.rng.Uint64N(1000)},
		&meta.Allocate{Volume: vol, Ino: e.Ino, Length: 1 + w.rng.Uint64N(1000)},
		&meta.SetXattr{Volume: vol, Ino: e.Ino, Name: "user." + name, Value: []byte(e.Name)},
		&meta.Unlink{Volume: vol, Parent: e.parent, Name: e.Name},
		&meta.Rmdir{Volume: vol, Parent: e.parent, Name: e.Name},
		&meta.Rename{Volume: vol, OldParent: e.parent, OldName: e.Name, NewParent: dir, NewName: name},
		&meta.Rename{Volume: vol, OldParent: e.parent, OldName: e.Name, NewParent: dir, NewName: name, Exchange: true},
	}
	if links {
		ops = append(ops, &meta.Link{Volume: vol, Ino: e.Ino, Parent: dir, Name: name})
	}
	op := ops[w.rng.IntN(len(ops))]
	w.replaced = record.Amount{}
	if rename, ok := op.(*meta.Rename); ok && !rename.Exchange {
		if old, _, err := meta.Eval(w.DB, w.Env, &meta.Lookup{Volume: vol, Parent: dir, Name: name}); err == nil {
			w.replaced = record.Amount{Bytes: int64(old.(*meta.EntryReply).Attr.Size), Files: 1}
		}
	}
	_, err := w.Do(op)
	if errors.Is(err, honeyant.Corrupt) || errors.Is(err, honeyant.Internal) {
		w.t.Fatal(err)
	}
	return err
}

func (w *tree) sound() {
	w.t.Helper()
	if err := metatest.Sound(w.DB); err != nil {
		w.t.Fatal(err)
	}
}

func (w *tree) reap() {
	for own(w, &meta.Reap{Volume: vol}).Left {
	}
}

func seeds(t *testing.T, test func(w *tree, seed uint64)) {
	all := []uint64{
		11616445479109352228, // removes the directory of a quota that still counts a hard link
		11324183527173171847, // renames over a file in a full quota
	}
	n := 19
	if testing.Short() {
		n = 2
	}
	all = append(all, seedtest.Several(t, n)...)
	for _, seed := range all {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { test(newTree(t, seed), seed) })
	}
}

// Quotas come and go while the tree changes. Once recounted, each says what a walk finds, and no
// change takes one beyond its limit by more than the file that it replaces.
func TestQuotasMatchTheTree(t *testing.T) {
	refused := 0
	seeds(t, func(w *tree, seed uint64) {
		links := seed%4 == 0 // a file with names in two quotas counts in only one: fsck alone checks that
		for step := range 600 {
			if w.rng.IntN(15) == 0 {
				op := &meta.SetQuota{Volume: vol, Limit: record.Amount{Bytes: 1500 * w.rng.Int64N(3), Files: 12 * w.rng.Int64N(3)}}
				if _, op.Ino = w.pick(); w.rng.IntN(3) == 0 {
					for _, q := range own(w, &meta.GetQuotas{Volume: vol}).Quotas {
						op.Ino, op.Limit = q.Dir, record.Amount{}
					}
				}
				w.Do(op) // it fails to remove a quota that is not there
			}
			before := own(w, &meta.GetQuotas{Volume: vol})
			if errors.Is(w.change(links), honeyant.Quota) {
				refused++
			}
			for _, q := range own(w, &meta.GetQuotas{Volume: vol}).Quotas {
				was := before.Quotas[slices.IndexFunc(before.Quotas, func(o meta.QuotaState) bool { return o.ID == q.ID })]
				if !before.Counting && !links && !was.Free.Plus(w.replaced).Covers(q.Used.Minus(was.Used)) {
					w.t.Fatalf("step %d: %+v became %+v", step, was, q)
				}
			}
			if step%20 != 0 {
				continue
			}
			w.sound()
			for w.reap(); own(w, &meta.Recount{}).More; {
			}
			for _, q := range own(w, &meta.GetQuotas{Volume: vol}).Quotas {
				var found record.Amount
				for _, e := range w.below(q.Dir) {
					found = found.Plus(record.Amount{Bytes: int64(e.Attr.Size), Files: 1})
				}
				if found != q.Used && !links {
					w.t.Fatalf("step %d: %+v, but the tree has %+v", step, q, found)
				}
			}
		}
	})
	if refused == 0 {
		t.Error("no limit was ever reached")
	}
}

func TestFsckFindsWrongSums(t *testing.T) {
	for _, key := range [][]byte{record.QuotaKey(vol, 1), record.DeletedKey(vol, 1), record.TrashKey(vol)} {
		w := newTree(t, 1)
		own(w, &meta.EnableTrash{Volume: vol, MaxFiles: 1000})
		own(w, &meta.SetQuota{Volume: vol, Ino: honeyant.RootIno, Limit: record.Amount{Files: 1000}})
		for range 200 {
			w.change(true)
		}
		w.sound()
		if err := w.DB.Apply(kv.BatchOf([]kv.Change{{Key: key, Delete: true}})); err != nil || metatest.Sound(w.DB) == nil {
			t.Errorf("the loss of %s is not noticed: %v", record.KeyString(key), err)
		}
	}
}

// A recount opens the border of its own quota at most, and links inside that quota work throughout.
func TestLinksDuringARecount(t *testing.T) {
	w := newTree(t, 1)
	add := func(parent honeyant.Ino, name string, mode uint32) honeyant.Ino {
		r, err := w.Do(&meta.Make{Volume: vol, Parent: parent, Name: name, Mode: mode | 0o755})
		if err != nil {
			t.Fatal(err)
		}
		return r.(*meta.EntryReply).Attr.Ino
	}
	dirs, files := map[string]honeyant.Ino{}, map[string]honeyant.Ino{}
	for _, name := range []string{"free", "old", "new", "removed"} {
		dirs[name] = add(honeyant.RootIno, name, honeyant.ModeDir)
		files[name] = add(dirs[name], "file", honeyant.ModeFile)
	}
	dirs["below new"], dirs["below removed"] = add(dirs["new"], "sub", honeyant.ModeDir), add(dirs["removed"], "sub", honeyant.ModeDir)
	limit := func(name string, files int64) {
		own(w, &meta.SetQuota{Volume: vol, Ino: dirs[name], Limit: record.Amount{Files: files}})
	}
	limit("old", 100)
	limit("removed", 100)
	for own(w, &meta.Recount{}).More {
	}
	limit("new", 100)
	limit("removed", 0)
	for n, c := range []struct {
		from, to string
		crosses  bool
	}{
		{"free", "old", true}, {"old", "free", true}, {"old", "below removed", true},
		{"new", "new", false}, {"new", "below new", false}, {"removed", "removed", false}, {"free", "below removed", false},
	} {
		_, err := w.Do(&meta.Link{Volume: vol, Ino: files[c.from], Parent: dirs[c.to], Name: fmt.Sprint("link", n)})
		if errors.Is(err, honeyant.CrossDevice) != c.crosses || !c.crosses && err != nil {
			t.Errorf("a link from %s to %s: %v", c.from, c.to, err)
		}
	}
	for own(w, &meta.Recount{}).More {
	}
	w.sound()
}
