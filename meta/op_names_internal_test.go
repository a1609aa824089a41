package meta

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/kvtest"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/record"
)

// volume is a founded volume, changed through Eval and through the records directly.
type volume struct {
	t  testing.TB
	db kv.DB
}

func newVolume(t testing.TB) *volume {
	v := &volume{t, kvtest.NewMem()}
	v.do(&Bootstrap{Cluster: "x"})
	return v
}

func (v *volume) try(op Op) (Reply, error) {
	v.t.Helper()
	reply, changes, err := Eval(v.db, Env{Now: honeyant.Time{Sec: 1}, Session: 9}, op)
	if err == nil {
		err = v.db.Apply(changes)
	}
	return reply, err
}

func (v *volume) do(op Op) Reply {
	v.t.Helper()
	reply, err := v.try(op)
	if err != nil {
		v.t.Fatalf("%T: %v", op, err)
	}
	return reply
}

func (v *volume) refused(op Op, kind honeyant.Kind) {
	v.t.Helper()
	if _, err := v.try(op); !errors.Is(err, kind) {
		v.t.Errorf("%T: %v, should be %q", op, err, kind)
	}
}

// edit changes records behind the operations' back.
func (v *volume) edit(fn func(tx *Tx)) {
	v.t.Helper()
	tx := newTx(v.db, Env{})
	fn(tx)
	_, changes, err := tx.result(nil, nil)
	if err == nil {
		err = v.db.Apply(changes)
	}
	if err != nil {
		v.t.Fatal(err)
	}
}

func (v *volume) mk(parent honeyant.Ino, name string, mode uint32) honeyant.Ino {
	v.t.Helper()
	return v.do(&Make{Volume: 1, Parent: parent, Name: name, Mode: mode, Exclusive: true}).(*EntryReply).Attr.Ino
}

// TestEqualCookies: entries whose hashes are equal are each listed once when the listing goes
// on by name [27]. No such names are known, so the keys are forged.
func TestEqualCookies(t *testing.T) {
	v := newVolume(t)
	ino := v.mk(1, "real", honeyant.ModeFile)
	v.edit(func(tx *Tx) {
		d := record.Dentry{Ino: ino, Type: honeyant.ModeFile}
		for _, name := range []string{"a", "ab", "b", "c"} {
			tx.store(append(record.DentryFrom(1, 1, 77), name...), d.Fields)
		}
	})
	var seen []string
	o := &ReadDir{Volume: 1, Dir: 1, Limit: 1, Plus: true}
	for {
		r := v.do(o).(*ReadDirReply)
		for _, e := range r.Entries {
			seen = append(seen, e.Name)
			o.Cookie, o.After = e.Cookie, e.Name
		}
		if r.EOF {
			break
		}
	}
	if got := strings.Join(seen, " "); got != "a ab b c real" {
		t.Fatal(got)
	}
	if r := v.do(&ReadDir{Volume: 1, Dir: 1, Cookie: 77}).(*ReadDirReply); len(r.Entries) != 1 {
		t.Fatalf("%+v", r)
	}
}

func TestTooManyLinks(t *testing.T) {
	v := newVolume(t)
	full, sub := v.mk(1, "full", honeyant.ModeDir), v.mk(1, "sub", honeyant.ModeDir)
	file, plain := v.mk(1, "file", honeyant.ModeFile), v.mk(full, "plain", honeyant.ModeFile)
	_, _ = sub, plain
	v.edit(func(tx *Tx) {
		for _, ino := range []honeyant.Ino{full, file} {
			i, _ := tx.inode("", 1, ino)
			i.Attr.Nlink = MaxLinks
			tx.putInode(1, i)
		}
	})
	v.refused(&Make{Volume: 1, Parent: full, Name: "d", Mode: honeyant.ModeDir}, honeyant.TooManyLinks)
	v.refused(&Rename{Volume: 1, OldParent: 1, OldName: "sub", NewParent: full, NewName: "d"}, honeyant.TooManyLinks)
	v.refused(&Rename{Volume: 1, OldParent: 1, OldName: "sub", NewParent: full, NewName: "plain", Exchange: true}, honeyant.TooManyLinks)
	v.refused(&Link{Volume: 1, Ino: file, Parent: 1, Name: "more"}, honeyant.TooManyLinks)
	v.refused(&CloneEntries{Volume: 1, Src: 1, Dst: sub, Name: "file", Link: file}, honeyant.TooManyLinks)
	v.mk(full, "f", honeyant.ModeFile)
}

// TestRenameFlags is the table of what rename(2) says.
func TestRenameFlags(t *testing.T) {
	for _, c := range []struct {
		op   Rename
		kind honeyant.Kind // Other: works
	}{
		{Rename{OldName: "f", NewName: "g"}, honeyant.Other},
		{Rename{OldName: "f", NewName: "f"}, honeyant.Other},
		{Rename{OldName: "f", NewName: "hard"}, honeyant.Other},
		{Rename{OldName: "f", NewName: "f", NoReplace: true}, honeyant.Exist},
		{Rename{OldName: "f", NewName: "g", NoReplace: true}, honeyant.Exist},
		{Rename{OldName: "f", NewName: "new", NoReplace: true}, honeyant.Other},
		{Rename{OldName: "f", NewName: "new", Exchange: true}, honeyant.NotExist},
		{Rename{OldName: "f", NewName: "full", Exchange: true}, honeyant.Other},
		{Rename{OldName: "f", NewName: "g", Exchange: true, NoReplace: true}, honeyant.Other}, // RENAME_WHITEOUT
		{Rename{OldName: "full", NewName: "new", Exchange: true, NoReplace: true}, honeyant.Other},
		{Rename{OldName: "f", NewName: "empty", Exchange: true, NoReplace: true}, honeyant.IsDir},
		{Rename{OldName: "none", NewName: "g", Exchange: true, NoReplace: true}, honeyant.NotExist},
		{Rename{OldName: "none", NewName: "g"}, honeyant.NotExist},
		{Rename{OldName: "f", NewName: "empty"}, honeyant.IsDir},
		{Rename{OldName: "empty", NewName: "f"}, honeyant.NotDir},
		{Rename{OldName: "empty", NewName: "full"}, honeyant.NotEmpty},
		{Rename{OldName: "full", NewName: "empty"}, honeyant.Other},
		{Rename{OldName: "full", NewParent: 3, NewName: "x"}, honeyant.Invalid},
		{Rename{OldName: "full", NewParent: 4, NewName: "x"}, honeyant.Invalid},
		{Rename{OldParent: 4, OldName: "leaf", NewName: "full"}, honeyant.NotEmpty}, // full is above leaf
		{Rename{OldParent: 3, OldName: "in", NewName: "full"}, honeyant.NotEmpty},
		{Rename{OldParent: 3, OldName: "in", NewName: "full", Exchange: true}, honeyant.Invalid},
		{Rename{OldName: ".", NewName: "g"}, honeyant.Invalid},
		{Rename{OldName: "f", NewName: ".."}, honeyant.Invalid},
		{Rename{OldName: "f", NewName: strings.Repeat("n", 256)}, honeyant.NameTooLong},
	} {
		v := newVolume(t)
		v.mk(1, "empty", honeyant.ModeDir)
		v.mk(1, "full", honeyant.ModeDir) // 3
		v.mk(3, "in", honeyant.ModeDir)   // 4
		f := v.mk(1, "f", honeyant.ModeFile)
		v.do(&Link{Volume: 1, Ino: f, Parent: 1, Name: "hard"})
		v.mk(1, "g", honeyant.ModeFile)
		v.mk(4, "leaf", honeyant.ModeFile)
		c.op.Volume, c.op.OldParent, c.op.NewParent = 1, max(c.op.OldParent, 1), max(c.op.NewParent, 1)
		_, err := v.try(&c.op)
		if (err == nil) != (c.kind == honeyant.Other) || err != nil && !errors.Is(err, c.kind) {
			t.Errorf("%+v: %v, should be %q", c.op, err, c.kind)
		}
		if faults, err := Check(v.db); err != nil || len(faults) > 0 {
			t.Errorf("%+v: %v %v", c.op, faults, err)
		}
		if err != nil || !c.op.Whiteout() {
			continue
		}
		r, err := v.try(&Lookup{Volume: 1, Parent: c.op.OldParent, Name: c.op.OldName})
		if e, ok := r.(*EntryReply); !ok || e.Attr.Mode != honeyant.ModeChar || e.Attr.Rdev != 0 || e.Attr.Nlink != 1 {
			t.Errorf("%+v leaves %+v, %v", c.op, r, err)
		}
	}
}

func TestXattrNamesAreBounded(t *testing.T) {
	v := newVolume(t)
	ino := v.mk(1, "f", honeyant.ModeFile)
	n := 0
	for ; ; n++ {
		_, err := v.try(&SetXattr{Volume: 1, Ino: ino, Name: fmt.Sprintf("user.%0200d", n), Value: []byte("x")})
		if errors.Is(err, honeyant.NoSpace) {
			break
		}
		if err != nil || n > 1000 {
			t.Fatal(n, err)
		}
	}
	if n != maxXattrNames/206 {
		t.Fatalf("%d names", n)
	}
	v.do(&SetXattr{Volume: 1, Ino: ino, Name: fmt.Sprintf("user.%0200d", 0), Value: []byte("y")}) // an old one may change
	v.do(&Unlink{Volume: 1, Parent: 1, Name: "f"})
	for v.do(&Reap{Volume: 1, Limit: 100}).(*ReapReply).Left {
	}
	if faults, err := Check(v.db); err != nil || len(faults) > 0 {
		t.Fatal(faults, err)
	}
}

// TestDropLocks: the locks of a session that is over go, those of others stay.
func TestDropLocks(t *testing.T) {
	v := newVolume(t)
	ino := v.mk(1, "f", honeyant.ModeFile)
	lock := func(s honeyant.SessionID, from uint64) {
		_, changes, err := Eval(v.db, Env{Session: s}, &Lock{Volume: 1, Ino: ino, Lock: filelock.Lock{Kind: filelock.Posix, Write: true, Start: from, End: from}})
		if err != nil || v.db.Apply(changes) != nil {
			t.Fatal(err)
		}
	}
	lock(1, 0)
	lock(1, 5)
	lock(2, 9)
	v.edit(func(tx *Tx) { tx.locks(1).drop(1, ino) })
	tx := newTx(v.db, Env{})
	if l := tx.locks(1).load(ino); len(l) != 1 || l[0].Session != 2 {
		t.Fatalf("%+v", l)
	}
	if faults, err := Check(v.db); err != nil || len(faults) > 0 {
		t.Fatal(faults, err)
	}
}

// A file without a name is an orphan until it gets one, which only Link with Unnamed gives.
func TestFilesWithoutName(t *testing.T) {
	v := newVolume(t)
	made, ok := v.do(&Make{Volume: 1, Parent: 1, Mode: honeyant.ModeFile | 0o600, Open: true, Unnamed: true}).(*EntryReply)
	if !ok || made.Attr.Nlink != 0 || made.Dir.Ino != 0 {
		t.Fatalf("made %+v", made)
	}
	sound := func(when string) {
		t.Helper()
		if faults, err := Check(v.db); err != nil || len(faults) > 0 {
			t.Errorf("%s: %v %v", when, faults, err)
		}
	}
	sound("without a name")
	v.refused(&Link{Volume: 1, Ino: made.Attr.Ino, Parent: 1, Name: "f"}, honeyant.NotExist)
	for n, name := range []string{"f", "g"} {
		if r, ok := v.do(&Link{Volume: 1, Ino: made.Attr.Ino, Parent: 1, Name: name, Unnamed: true}).(*EntryReply); !ok || r.Attr.Nlink != uint32(n+1) {
			t.Errorf("name %q: %+v", name, r)
		}
		sound("with name " + name)
	}
	v.refused(&Make{Volume: 1, Parent: 1, Name: "x", Mode: honeyant.ModeFile, Open: true, Unnamed: true}, honeyant.Invalid)
	v.refused(&Make{Volume: 1, Parent: 1, Mode: honeyant.ModeDir, Open: true, Unnamed: true}, honeyant.Invalid)
	v.refused(&Make{Volume: 1, Parent: 1, Mode: honeyant.ModeFile, Open: true}, honeyant.Invalid)
}
