package metatest_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

func (w *tree) must(op meta.Op) meta.Reply {
	w.t.Helper()
	r, err := w.Do(op)
	if err != nil {
		w.t.Fatalf("%T %+v: %v", op, op, err)
	}
	return r
}

func (w *tree) add(parent honeyant.Ino, name string, mode uint32) honeyant.Ino {
	w.t.Helper()
	return w.must(&meta.Make{Volume: vol, Parent: parent, Name: name, Mode: mode | 0o755}).(*meta.EntryReply).Attr.Ino
}

// album makes a directory with a subdirectory that has one file of a size.
func (w *tree) album(parent honeyant.Ino, name string, size uint64) (dir, file honeyant.Ino) {
	dir = w.add(parent, name, honeyant.ModeDir)
	file = w.add(w.add(dir, "day", honeyant.ModeDir), "photo", honeyant.ModeFile)
	w.must(&meta.SetAttr{Volume: vol, Ino: file, Valid: meta.SetSize, Size: size})
	return dir, file
}

func (w *tree) recount() {
	for own(w, &meta.Recount{}).More {
	}
}

func (w *tree) limit(dir honeyant.Ino, limit record.Amount) {
	own(w, &meta.SetQuota{Volume: vol, Ino: dir, Limit: limit})
	w.recount()
}

func (w *tree) moves(want error, name string, from, to honeyant.Ino) {
	w.t.Helper()
	_, err := w.Do(&meta.Rename{Volume: vol, OldParent: from, OldName: name, NewParent: to, NewName: name})
	if !errors.Is(err, want) {
		w.t.Fatalf("the move of %s: %v, want %v", name, err, want)
	}
}

func (w *tree) uses(dir honeyant.Ino, want record.Amount) {
	w.t.Helper()
	w.recount()
	w.sound()
	for _, q := range own(w, &meta.GetQuotas{Volume: vol}).Quotas {
		if q.Dir == dir && q.Used != want {
			w.t.Fatalf("the quota has %+v, want %+v", q.Used, want)
		}
	}
}

func TestADirectoryMovesToAnotherQuotaIfAllOfItFits(t *testing.T) {
	w := newTree(t, 1)
	berta, family := w.add(honeyant.RootIno, "berta", honeyant.ModeDir), w.add(honeyant.RootIno, "family", honeyant.ModeDir)
	w.album(berta, "large", 1001)
	w.album(berta, "first", 600)
	w.album(berta, "second", 600)
	w.limit(honeyant.RootIno, record.Amount{Bytes: 1}) // a move within it needs no room there
	w.limit(berta, record.Amount{Bytes: 2201})
	w.limit(family, record.Amount{Bytes: 1000})

	w.moves(honeyant.Quota, "large", berta, family)
	w.moves(nil, "first", berta, family)
	w.moves(honeyant.Quota, "second", berta, family) // although the first is not counted yet
	w.moves(nil, "first", family, berta)             // where it still counts
	w.moves(nil, "second", berta, family)
	w.uses(family, record.Amount{Bytes: 600, Files: 3})
	w.uses(berta, record.Amount{Bytes: 1601, Files: 6})

	w.limit(family, record.Amount{Files: 5})
	w.moves(honeyant.Quota, "first", berta, family)
	w.limit(family, record.Amount{Files: 6})
	w.moves(nil, "first", berta, family)
	w.uses(family, record.Amount{Bytes: 1200, Files: 6})
}

func TestWhatKeepsADirectoryInItsQuota(t *testing.T) {
	const root = honeyant.RootIno
	w := newTree(t, 1)
	family := w.add(root, "family", honeyant.ModeDir)
	w.limit(family, record.Amount{Bytes: 1000})

	linked, file := w.album(root, "linked", 600)
	w.must(&meta.Link{Volume: vol, Ino: file, Parent: linked, Name: "inside"})
	w.must(&meta.Link{Volume: vol, Ino: file, Parent: root, Name: "outside"})
	w.moves(honeyant.CrossDevice, "linked", root, family)
	w.must(&meta.Unlink{Volume: vol, Parent: root, Name: "outside"})
	w.moves(nil, "linked", root, family)
	w.uses(family, record.Amount{Bytes: 600, Files: 3})

	outer := w.add(root, "outer", honeyant.ModeDir)
	w.limit(w.add(outer, "limited", honeyant.ModeDir), record.Amount{Files: 10})
	w.moves(honeyant.CrossDevice, "outer", root, family)
	w.moves(honeyant.CrossDevice, "limited", outer, family)
}

func TestTheLargestDirectoryThatMovesToAnotherQuota(t *testing.T) {
	const root = honeyant.RootIno
	w := newTree(t, 1)
	family, many := w.add(root, "family", honeyant.ModeDir), w.add(root, "many", honeyant.ModeDir)
	w.limit(family, record.Amount{Bytes: 1000})
	for n := range meta.MaxMovedTree + 1 {
		w.add(many, fmt.Sprint(n), honeyant.ModeFile)
	}
	w.moves(honeyant.CrossDevice, "many", root, family)
	w.must(&meta.Unlink{Volume: vol, Parent: many, Name: "0"})
	began := time.Now()
	w.moves(nil, "many", root, family)
	t.Log("it took", time.Since(began))
	w.uses(family, record.Amount{Files: meta.MaxMovedTree + 1})
}
