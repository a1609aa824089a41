package metatest_test

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// losses returns the record by path, and its number.
func (w *tree) losses() (all map[string]record.Loss, number uint64) {
	all = map[string]record.Loss{}
	for op := (&meta.ListLosses{}); ; {
		r := own(w, op)
		for _, l := range r.Losses {
			all[l.Kind.String()+" "+l.Path] = l
		}
		if op.After = r.Next; len(r.Next) == 0 {
			return all, r.Number
		}
	}
}

func (w *tree) note(all ...record.Loss) { own(w, &meta.NoteLosses{Losses: all}) }

func (w *tree) acknowledge(seen uint64) {
	for own(w, &meta.AckLosses{Seen: seen}).More {
	}
}

func (w *tree) made(parent honeyant.Ino, name string, mode uint32) honeyant.Ino {
	return own(w, &meta.Make{Volume: vol, Parent: parent, Name: name, Mode: mode | 0o700}).Attr.Ino
}

func TestLossesMergeAndStayUntilTheyAreSeen(t *testing.T) {
	w := newTree(t, 1)
	first := record.Loss{Kind: record.LossFile, Path: "/a", At: honeyant.Time{Sec: 100}, Bytes: 5, Detail: "one"}
	w.note(first, record.Loss{Kind: record.LossFile, Path: "/b"})
	w.note(first) // the reply was lost
	all, seen := w.losses()
	if a := all["file /a"]; len(all) != 2 || a.Count != 1 || a.Bytes != 5 || all["file /b"].At != w.Env.Now {
		t.Fatalf("%+v", all)
	}
	w.note(record.Loss{Kind: record.LossFile, Path: "/a", At: honeyant.Time{Sec: 200}, Bytes: 2, Detail: "two"})
	w.acknowledge(seen)
	all, seen = w.losses()
	if a := all["file /a"]; len(all) != 1 || a.Count != 2 || a.Bytes != 7 || a.First.Sec != 100 || a.At.Sec != 200 || a.Detail != "two" {
		t.Fatalf("what has changed since it was seen must stay: %+v", all)
	}
	w.acknowledge(seen)
	if all, _ = w.losses(); len(all) != 0 {
		t.Errorf("%+v", all)
	}
}

func (w *tree) sums() (text string) {
	for _, l := range own(w, &meta.ListLosses{Sums: true}).Losses {
		text += fmt.Sprintln(l.Kind, l.Count, l.Path, l.At.Sec)
	}
	return text
}

func TestEachLossOfAFloodHasItsPath(t *testing.T) {
	w := newTree(t, 1)
	const n = limit.MaxLosses + 100
	for i := range n {
		w.note(record.Loss{Kind: record.LossStore, Path: fmt.Sprint("/", i), At: honeyant.Time{Sec: 100}})
	}
	w.note(record.Loss{Kind: record.LossStore, Path: "/7", At: honeyant.Time{Sec: 90}}, record.Loss{Kind: record.LossLog, Path: "/db", At: honeyant.Time{Sec: 80}})
	if all, _ := w.losses(); len(all) != n+1 || all[fmt.Sprint("store /", n-1)].At.Sec != 100 || w.sums() != "sync-log 1 /db 80\nstore 1101 /7 100\n" {
		t.Fatalf("%d entries, and the sums:\n%s", len(all), w.sums())
	}

	first := own(w, &meta.ListLosses{})
	second := own(w, &meta.ListLosses{After: first.Next})
	own(w, &meta.AckLosses{Seen: second.Number, After: first.Next, Until: second.Next})
	all, seen := w.losses()
	left := uint64(0)
	for _, l := range all {
		left += l.Count
	}
	for _, l := range second.Losses {
		if _, there := all["store "+l.Path]; there || len(all) != n+1-meta.MaxLossBatch || !strings.Contains(w.sums(), fmt.Sprint("store ", left-1, " ")) {
			t.Fatalf("after the second page was acknowledged: %d entries, %s is there: %v, and the sums:\n%s", len(all), l.Path, there, w.sums())
		}
	}
	if w.acknowledge(seen); w.sums() != "" {
		t.Error(w.sums())
	}
}

func TestAFloodOfLossesIsCountedAndHidesNoOtherKind(t *testing.T) {
	w := newTree(t, 1)
	w.Env.Full = true
	for round := range 2 { // an acknowledgement makes room again
		for i := range limit.MaxLosses + 100 {
			w.note(record.Loss{Kind: record.LossTrash, Path: fmt.Sprint("/", round, "/", i), Count: 10_000, Bytes: 1})
		}
		long := "/" + strings.Repeat("é", record.MaxLossPath)
		w.note(record.Loss{Kind: record.LossLog, Path: "/db"}, record.Loss{Kind: record.LossFile, Path: long, Detail: long})
		all, seen := w.losses()
		if rest := all[fmt.Sprint("trash /", round)]; len(all) != limit.MaxLosses+3 || !rest.Rest || rest.Count != 1_000_000 || rest.Bytes != 100 {
			t.Fatalf("%d entries, and the rest is %+v", len(all), rest)
		}
		if all["sync-log /db"].Count != 1 || all[fmt.Sprint("trash /", round, "/0")].Count != 10_000 {
			t.Error("a path is missing")
		}
		w.acknowledge(seen)
	}
}

func TestLossesGetTheirPaths(t *testing.T) {
	w := newTree(t, 1)
	dir := w.made(honeyant.RootIno, "d", honeyant.ModeDir)
	known, moved, opened := w.made(dir, "known", honeyant.ModeFile), w.made(dir, "moved", honeyant.ModeFile), w.made(dir, "opened", honeyant.ModeFile)
	for _, l := range []record.Loss{
		{Ino: dir}, {Ino: known, Dir: dir, Path: "known"}, {Ino: moved, Dir: dir, Path: "former"}, {Ino: opened},
		{Ino: 900, Dir: dir, Path: "never"}, {Ino: 901, Dir: 900, Path: "either"},
	} {
		l.Kind = record.LossWrite
		w.note(l)
	}
	all, seen := w.losses()
	paths := map[honeyant.Ino]string{}
	for _, l := range all {
		if l.Unsought() {
			paths[l.Ino] = ""
		}
	}
	for next, err := meta.FindPaths(w.DB, paths, nil, 1); len(next) > 0 || err != nil; next, err = meta.FindPaths(w.DB, paths, next, 1) {
		if err != nil {
			t.Fatal(err)
		}
	}
	if !maps.Equal(paths, map[honeyant.Ino]string{moved: "/d/moved", opened: "/d/opened"}) {
		t.Errorf("sought and found: %v", paths)
	}
	for ino, path := range paths {
		own(w, &meta.NoteLosses{Sought: true, Losses: []record.Loss{{Kind: record.LossWrite, Ino: ino, Path: path}, {Kind: record.LossLog, Ino: ino}}})
	}
	all, now := w.losses()
	for _, path := range []string{"/d", "/d/known", "/d/moved", "/d/opened", "/d/never", "/d/never/either"} {
		if l := all["write "+path]; l.Count != 1 || l.Unsought() || len(all) != 6 || now != seen {
			t.Errorf("%s: %+v", path, all)
		}
	}
	w.note(record.Loss{Kind: record.LossLog, Ino: opened})
	if own(w, &meta.NoteLosses{Sought: true, Losses: []record.Loss{{Kind: record.LossLog, Ino: opened, Path: "/d/opened"}}}); !strings.Contains(w.sums(), "sync-log 1 /d/opened") {
		t.Error(w.sums())
	}
}

func TestTheRecordOfLossesNeedsLevel4AndNoRoom(t *testing.T) {
	w := newTree(t, 1)
	op := &meta.NoteLosses{Losses: []record.Loss{{Kind: record.LossLog, Path: "/db"}}}
	if meta.Grows(op) || meta.Grows(&meta.AckLosses{}) {
		t.Error("a full disk would refuse it")
	}
	if _, err := w.Do(&meta.NoteLosses{Losses: []record.Loss{{Kind: 99}}}); !errors.Is(err, honeyant.Invalid) {
		t.Errorf("an unknown kind: %v", err)
	}
	w.Env.Level = wire.Third
	if _, err := w.Do(op); !errors.Is(err, honeyant.Unsupported) {
		t.Errorf("at level 3: %v", err)
	}
	if _, changes, err := meta.Eval(w.DB, w.Env, &meta.AckLosses{Seen: 9}); err != nil || changes.Len() > 0 {
		t.Errorf("an acknowledgement at level 3: %v", err)
	}
	if all, number := w.losses(); len(all) > 0 || number > 0 {
		t.Errorf("%+v", all)
	}
}
