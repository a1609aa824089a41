package metatest_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/history"
	"github.com/honeyant/honeyant/meta/metatest"
	"github.com/honeyant/honeyant/meta/record"
)

// dump describes all that can be read of a tree whose numbers begin at base.
func (w *tree) dump(top honeyant.Ino, base uint64) (lines []string) {
	for _, e := range w.below(top + honeyant.Ino(base)) {
		a := e.Attr
		a.Ino, a.Quota = a.Ino-honeyant.Ino(base), 0
		line := fmt.Sprint(e.Name, a)
		for _, name := range own(w, &meta.ListXattr{Volume: vol, Ino: e.Ino}).Names {
			line += fmt.Sprintf(" %s=%x", name, own(w, &meta.GetXattr{Volume: vol, Ino: e.Ino, Name: name}).Value)
		}
		if a.IsDir() && own(w, &meta.Lookup{Volume: vol, Parent: e.Ino, Name: ".."}).Attr.Ino != e.parent {
			w.t.Fatalf("%s has the wrong parent", e.Name)
		}
		if a.IsFile() {
			for _, from := range []uint64{0, a.Size / 2} {
				for _, x := range own(w, &meta.Extents{Volume: vol, Ino: e.Ino, Offset: from, Length: a.Size}).Extents {
					lines = append(lines, fmt.Sprint(x.Offset, x.Length, x.Chunk, x.ChunkOffset, string(x.Inline)))
				}
			}
		}
		lines = append(lines, line)
	}
	return lines
}

// viewer makes, checks and drops views in steps, between which the tree changes.
type viewer struct {
	*tree
	home  honeyant.Ino
	open  *takenView
	views []*takenView
}

type takenView struct {
	*history.View
	want []string
}

func newViewer(w *tree) *viewer {
	own(w, &meta.EnableTrash{Volume: vol, MaxFiles: 50})
	home := own(w, &meta.Make{Volume: vol, Parent: honeyant.RootIno, Name: honeyant.SnapshotDir, Mode: honeyant.ModeDir})
	return &viewer{tree: w, home: home.Attr.Ino}
}

func (v *viewer) step() {
	w := v.tree
	switch n := w.rng.IntN(100); {
	case v.open != nil && n < 3: // as after a change of leader
		own(w, &meta.DropView{Volume: vol, Base: v.open.Base})
		v.open = nil
	case v.open != nil && n < 30:
		c, err := v.open.Census(w.t.Context())
		if err != nil {
			w.t.Fatal(err)
		}
		if all, err := v.open.Walk(w.t.Context()); err != nil || c.Outside != all.Outside {
			w.t.Fatalf("%d names outside the tree; a walk finds %+v, %v", c.Outside, all, err)
		}
		own(w, &meta.AddMembers{Volume: vol, Base: v.open.Base, Pages: c.Members.Pages()})
		own(w, &meta.Make{Volume: vol, Parent: v.home, Name: "new", Mode: honeyant.ModeDir})
		own(w, &meta.PublishView{Volume: vol, Base: v.open.Base, Home: v.home, Name: fmt.Sprint(v.open.Base), Placeholder: "new", Files: c.Files, Bytes: c.Bytes, Outside: c.Outside})
		v.views, v.open = append(v.views, v.open), nil
		w.sound() // compares the census with a walk
	case v.open != nil:
	case n < 8:
		op := &meta.OpenView{Volume: vol}
		_, dir := w.pick()
		if len(v.views) > 0 && n < 5 {
			dir = v.views[w.rng.IntN(len(v.views))].Top
		}
		if p, _, err := meta.Eval(w.DB, w.Env, &meta.Path{Volume: vol, Ino: dir}); err == nil {
			op.Path = strings.FieldsFunc(p.(*meta.PathReply).Path, func(r rune) bool { return r == '/' })
		}
		view, err := history.Find(w.DB, vol, uint64(own(w, op).First))
		if err != nil {
			w.t.Fatal(err)
		}
		v.open = &takenView{view, w.dump(view.Top, 0)}
	case n < 8+len(v.views):
		v.drop(n - 8)
	case n > 70:
		own(w, &meta.SweepViews{Volume: vol, Limit: uint32(1 + w.rng.IntN(200))})
	}
}

// drop checks that a view has not changed, and drops it.
func (v *viewer) drop(n int) {
	view := v.views[n]
	if got := v.dump(view.Top, view.Base); !slices.Equal(got, view.want) {
		v.t.Fatalf("a view has changed:\nwas %.300q\nis  %.300q", view.want, got)
	}
	own(v.tree, &meta.DropView{Volume: vol, Base: view.Base})
	v.views = slices.Delete(v.views, n, n+1)
}

// end drops all views, after which nothing of them may be left.
func (v *viewer) end() {
	for v.open != nil {
		v.step()
	}
	for more := true; more; {
		if more = len(v.views) > 0; more {
			v.drop(v.rng.IntN(len(v.views)))
		}
		for own(v.tree, &meta.SweepViews{Volume: vol}).More {
		}
	}
	v.sound()
	for _, table := range []byte{record.TabViews, record.TabView, record.TabMembers, record.TabSaved} {
		v.DB.Scan([]byte{table}, []byte{table + 1}, func(k, _ []byte) bool {
			v.t.Errorf("%s is left", record.KeyString(k))
			return false
		})
	}
}

func TestViewsKeepNames(t *testing.T) {
	seeds(t, func(w *tree, seed uint64) {
		v := newViewer(w)
		for step := range 600 {
			if w.change(seed%2 == 0); step%10 == 0 {
				w.reap()
			}
			v.step()
		}
		v.end()
	})
}

// The histories of the reference model run on a second volume too, which has views. They must not
// make any operation fail, however large.
func TestViewsKeepData(t *testing.T) {
	seeds(t, func(w *tree, seed uint64) {
		v, plain := newViewer(w), metatest.NewBare(w.t, nil)
		target := plain.Target()
		target.Repacks, target.Check = false, nil // repacking changes the chunks that dump names
		next := honeyant.Ino(own(w, &meta.ReserveInodes{Count: 5000}).First)
		plain.Do(&meta.ReserveInodes{Count: 6000})
		target.Do = func(op meta.Op) (meta.Reply, error) {
			next++
			plain.Env.NewIno, w.Env.NewIno = next, next
			r, want := plain.Do(op)
			if op.Code() == meta.CodeReap {
				w.reap()
				return r, want
			}
			_, err := w.Do(op)
			w.Env.NewIno = 0
			if !meta.ReadOnly(op) {
				if want == nil && err != nil && !errors.Is(err, honeyant.Stale) {
					w.t.Fatalf("%T fails only with views: %v", op, err)
				}
				v.step()
			}
			return r, want
		}
		metatest.Run(w.t, seed, target, metatest.Options{Every: 400})
		w.checkUses()
		v.end()
		w.checkUses()
	})
}
