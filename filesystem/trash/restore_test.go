package trash_test

import (
	"context"
	"errors"
	"os"
	"slices"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/record"
)

func (r *rig) do(op meta.Op) {
	r.t.Helper()
	_, err := r.Meta.Do(r.t.Context(), op)
	r.ok(err)
}

// own sets the owner, the group with the same number, and the mode.
func (r *rig) own(name string, uid, mode uint32) {
	r.t.Helper()
	r.do(&meta.SetAttr{Volume: r.Volume, Ino: r.stat(name).Ino, Valid: meta.SetUID | meta.SetGID | meta.SetMode, UID: uid, GID: uid, Mode: mode})
}

func (r *rig) mkdir(name string, uid, mode uint32) {
	r.t.Helper()
	r.ok(r.a.Mkdir(name))
	r.own(name, uid, mode)
}

func (r *rig) put(name string, uid uint32) {
	r.t.Helper()
	r.add(name, name, true)
	r.own(name, uid, 0o644)
}

func (r *rig) lists(dir string, want ...string) {
	r.t.Helper()
	names, err := r.b.ReadDir(dir)
	if slices.Sort(names); err != nil || !slices.Equal(names, want) {
		r.t.Errorf("%s has %q, want %q: %v", dir, names, want, err)
	}
}

func (r *rig) owned(name string, uid, mode uint32) {
	r.t.Helper()
	if a := r.stat(name); a.UID != uid || a.Mode&0o7777 != mode {
		r.t.Errorf("%s has the owner %d and mode %o, want %d and %o", name, a.UID, a.Mode&0o7777, uid, mode)
	}
}

func (r *rig) refuses(w trash.Wanted, kind honeyant.Kind) {
	r.t.Helper()
	if got, err := r.Restore(r.t.Context(), w); !errors.Is(err, kind) {
		r.t.Errorf("restoring %s: %+v, %v; want %v", w.Path, got, err, kind)
	}
}

// commit does what SQLite does in a transaction.
func (r *rig) commit(db string) {
	r.t.Helper()
	f, err := r.a.Open(db, os.O_CREATE|os.O_WRONLY)
	r.ok(err)
	r.add(db+"-journal", "old pages", true)
	_, err = f.WriteAt([]byte("new pages"), 0)
	r.ok(err, f.Sync())
	r.remove(db + "-journal")
	r.ok(f.Close())
	time.Sleep(10 * time.Millisecond)
}

func TestOldJournalsStayInTheTrash(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		began := time.Now()
		r.ok(r.a.Mkdir("app"))
		r.add("app/note", "n", true)
		r.commit("app/db")
		r.add("app/db-wal", "pages", true)
		r.remove("app/db-wal", "app/note")
		for range 10 { // the program goes on, long after the deletion
			time.Sleep(10 * time.Second)
			r.commit("app/db")
		}
		got, err := r.Restore(t.Context(), trash.Wanted{Path: "app"})
		r.ok(err)
		if p := got.Report; !slices.Equal(p.Restored, []string{"/app/note"}) || len(p.LeftOut) != 2 || p.LeftOut[0].Path != "/app/db-journal" {
			t.Errorf("%+v", p)
		}
		r.restore(trash.Wanted{Path: "app", Since: began})
		r.lists("app", "db", "note")

		r.restore(trash.Wanted{Path: "app/db-journal"})
		r.lists("app", "db", "db-journal@trash", "note")

		r.commit("app/db")
		r.remove("app/db", "app/db-journal@trash", "app/note", "app")
		r.restore(trash.Wanted{Path: "app", Since: began})
		r.lists("app", "db", "db-journal@trash", "note")
	})
}

func TestAJournalNeverJoinsAnotherDatabase(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		r.ok(r.a.Mkdir("app"), r.a.Mkdir("other"), r.a.Mkdir("other/app"))
		for _, name := range []string{"app/db-wal", "app/note", "other/app/db"} {
			r.add(name, name, true)
		}
		r.remove("app/db-wal", "app/note")
		r.restore(trash.Wanted{Path: "app", To: "other"})
		r.lists("other/app", "db", "note")
	})
}

func TestEscapedPathsComeBack(t *testing.T) {
	for _, at := range []string{"", "/a", "/\xff\xfe/é\xc3", "/\ufffd\x80ff"} {
		if sent := parse.EscapePath(at); !utf8.ValidString(sent) || parse.UnescapePath(sent) != at {
			t.Errorf("%q was sent as %q", at, sent)
		}
	}
	if at := "\x002e\x002e\x002f\x00f\x00"; parse.UnescapePath(at) != at {
		t.Errorf("%q became %q", at, parse.UnescapePath(at))
	}
}

func TestADatabaseComesBackWithItsLiveJournal(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		all := []string{"Cargo.lock", "crashed", "crashed-journal", "db", "db-shm", "db-wal", "travel-journal"}
		r.ok(r.a.Mkdir("app"), r.a.Mkdir("app/.git"))
		for _, name := range append(all, ".git/index.lock") {
			r.add("app/"+name, name, true)
		}
		r.add("app/empty.lock", "", true)
		for _, name := range append(all, ".git/index.lock", ".git", "empty.lock") {
			r.remove("app/" + name)
		}
		r.remove("app")
		r.restore(trash.Wanted{Path: "app"})
		r.lists("app", append([]string{".git"}, all...)...)
		r.lists("app/.git")

		r.remove("app/db-wal", "app/db")
		r.restore(trash.Wanted{Path: "app/db", To: "copy"})
		r.holds("copy-wal", "db-wal")
	})
}

func TestARestoreBringsTheTreeAsTheDeletionFoundIt(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		began := time.Now()
		r.ok(r.a.Mkdir("d"))
		r.add("d/branch", "b", true)
		r.remove("d/branch")
		for _, text := range []string{"one", "two", "three"} {
			time.Sleep(time.Second)
			r.add("d/new", text, true)
			r.ok(r.a.Rename("d/new", "d/f"))
		}
		time.Sleep(time.Second)
		r.remove("d/f", "d")
		got, err := r.Restore(t.Context(), trash.Wanted{Path: "d"})
		if r.lists("d", "f"); err != nil || got.Report.Earlier != 1 {
			t.Errorf("%+v, %v", got.Report, err)
		}
		r.remove("d/f", "d")
		r.restore(trash.Wanted{Path: "d", Since: began})
		r.lists("d", "branch", "f")
		r.holds("d/f", "three")
	})
}

func TestADirectoryComesBackWithItsSettings(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		r.ok(r.a.Mkdir("d"), r.a.Mkdir("d/sub"))
		r.do(&meta.SetPolicy{Volume: r.Volume, Ino: r.stat("d").Ino, Policy: honeyant.Policy{Copies: 3}})
		r.do(&meta.SetQuota{Volume: r.Volume, Ino: r.stat("d/sub").Ino, Limit: record.Amount{Files: 1}})
		r.add("d/sub/f", large, true)
		r.remove("d/sub/f", "d/sub", "d")
		r.paths()
		r.restore(trash.Wanted{Path: "d"})
		p, err := meta.Do(t.Context(), r.Meta, &meta.GetPolicy{Volume: r.Volume, Ino: r.stat("d/sub/f").Ino})
		if err != nil || p.Policy.Copies != 3 || p.At != r.stat("d").Ino {
			t.Errorf("%+v, %v", p, err)
		}
		if err := r.a.Mkdir("d/sub/more"); !errors.Is(err, honeyant.Quota) {
			t.Errorf("a second file: %v", err)
		}
	})
}

func TestARestoreOpensNothing(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		// A drop box with the files of two users, restored elsewhere.
		r.mkdir("box", 0, 0o1733)
		r.put("box/a", 1001)
		r.put("box/b", 1002)
		r.remove("box/a", "box/b")
		r.restore(trash.Wanted{Path: "box", To: "rescued"})
		r.owned("rescued", 0, 0o1733)
		r.lists("rescued", "a", "b")

		// Another user has the name of a directory that was renamed.
		r.mkdir("p", 1001, 0o700)
		r.put("p/f", 1001)
		r.put("p/g", 1001)
		r.remove("p/f", "p/g")
		r.ok(r.a.Rename("p", "old"))
		r.mkdir("p", 1002, 0o700)
		r.refuses(trash.Wanted{Path: "p/f"}, honeyant.Conflict)
		r.restore(trash.Wanted{Path: "old/f"})
		r.owned("old/f", 1001, 0o644)
		r.restore(trash.Wanted{Path: "old/g", To: "g"})
		r.owned("g", 1001, 0o600)

		// The owner of a directory could not reach it.
		r.mkdir("hr", 0, 0o700)
		r.mkdir("hr/case", 1001, 0o755)
		r.put("hr/case/notes", 0)
		r.remove("hr/case/notes", "hr/case")
		r.restore(trash.Wanted{Path: "hr/case", To: "case"})
		r.owned("case", uint32(os.Geteuid()), 0o700)
		r.lists("case", "notes")

		// An ACL has let somebody in since.
		r.mkdir("team", 0, 0o750)
		r.put("team/plan", 0)
		r.remove("team/plan")
		list := acl.List{{Tag: acl.UserObj, Perm: 7}, {Tag: acl.User, Perm: 5, ID: 1002}, {Tag: acl.GroupObj, Perm: 5}, {Tag: acl.Mask, Perm: 5}, {Tag: acl.Other}}
		r.do(&meta.SetXattr{Volume: r.Volume, Ino: r.stat("team").Ino, Name: record.XattrAccess, Value: list.Bytes()})
		r.refuses(trash.Wanted{Path: "team"}, honeyant.Conflict)
	})
}

func TestUsersRestoreTheirOwnFiles(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		r.mkdir("home", 1001, 0o700)
		r.mkdir("home/d", 1001, 0o755)
		r.mkdir("tmp", 0, 0o1777)
		r.mkdir("hr", 0, 0o700)
		r.mkdir("etc", 0, 0o755)
		for name, uid := range map[string]uint32{"home/d/f": 1001, "tmp/mine": 1001, "tmp/other": 1002, "hr/form": 1001, "etc/conf": 1001} {
			r.put(name, uid)
			r.remove(name)
		}
		r.remove("home/d")
		r.As = &acl.Caller{UID: 1001, Groups: []uint32{1001}}
		r.expect("/etc/conf", "/home/d", "/home/d/f", "/tmp/mine")
		r.refuses(trash.Wanted{Path: "tmp/other"}, honeyant.NotExist)
		r.refuses(trash.Wanted{Path: "hr/form", To: "tmp/form"}, honeyant.NotExist)
		r.refuses(trash.Wanted{Path: "etc/conf"}, honeyant.Permission)
		r.refuses(trash.Wanted{Path: "tmp/mine", To: "hr/in"}, honeyant.Permission)
		r.refuses(trash.Wanted{Path: "tmp/mine", To: "etc/new/in"}, honeyant.Permission)
		r.restore(trash.Wanted{Path: "/"})
		r.holds("home/d/f", "home/d/f")
		r.lists("tmp", "mine")
		r.lists("etc")
	})
}

func TestUsersLearnNoHiddenNames(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		r.mkdir("hr", 0, 0o711)
		r.mkdir("team", 0, 0o777)
		r.put("team/f", 1001)
		r.remove("team/f")
		r.do(&meta.Rename{Volume: r.Volume, OldParent: honeyant.RootIno, OldName: "team", NewParent: r.stat("hr").Ino, NewName: "secret"})
		r.expect("/hr/secret/f")
		r.As = &acl.Caller{UID: 1001}
		r.expect("/team/f")
	})
}

func TestDeletionsAreWholeTrees(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		r.ok(r.a.Mkdir("drive"), r.a.Mkdir("drive/.honeyant-uploads"))
		for _, text := range []string{"first", "2nd"} {
			r.ok(r.a.Mkdir("drive/d"))
			r.add("drive/d/"+text, text, true)
			r.remove("drive/d/"+text, "drive/d")
			time.Sleep(time.Minute)
		}
		for _, name := range []string{"outside", "drive/f", "drive/.honeyant-uploads/1", "drive/.honeyant-dav-x"} {
			r.add(name, "x", true)
			r.remove(name)
		}
		r.expect("/drive/d", "/drive/d", "/drive/d/2nd", "/drive/d/first", "/drive/f", "/outside")
		list, err := r.Deletions(t.Context(), "drive", "")
		if err != nil || len(list) != 3 || list[0].Name != "f" || list[2].Name != "d" || list[2].Size != 5 {
			t.Fatalf("%+v, %v", list, err)
		}
		_, err = r.Undo(t.Context(), "drive", list[2].ID, "")
		r.ok(err, r.Purge(t.Context(), "drive", list[0].ID))
		if _, err := r.Undo(t.Context(), "drive", list[1].ID, ""); !errors.Is(err, honeyant.Exist) {
			t.Error(err)
		}
		if _, err := r.Undo(t.Context(), "drive/d", list[1].ID, "x"); !errors.Is(err, honeyant.NotExist) {
			t.Errorf("from outside the directory: %v", err)
		}
		_, err = r.Undo(t.Context(), "drive", list[1].ID, "d (2)")
		r.ok(err)
		r.lists("drive/d", "first")
		r.lists("drive/d (2)", "2nd")
		r.expect("/outside")
	})
}

func TestListingsOfDeletionsTakeTurns(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		r.Listing = syncx.New(1)
		for range 2 {
			_, err := r.Deletions(t.Context(), "/", "")
			r.ok(err)
		}
		r.ok(r.Listing.Take(t.Context()))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := r.Deletions(ctx, "/", ""); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a second listing at once: %v", err)
		}
	})
}

func TestEntriesFollowTheirDirectory(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		r.ok(r.a.Mkdir("a"), r.a.Mkdir("a/sub"))
		r.add("a/sub/secret", "s", true)
		r.remove("a/sub/secret", "a/sub")
		r.ok(r.a.Rename("a", "b"))
		_, err := r.Empty(t.Context(), "b/sub/secret")
		r.ok(err)
		r.expect("/b/sub")
	})
}

func TestACLsComeBackAndStillGuard(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		admit := func(uid uint32) []byte {
			list := acl.List{{Tag: acl.UserObj, Perm: 7}, {Tag: acl.User, ID: uid, Perm: 5}, {Tag: acl.GroupObj}, {Tag: acl.Mask, Perm: 5}, {Tag: acl.Other}}.Bytes()
			r.do(&meta.SetXattr{Volume: r.Volume, Ino: r.stat("hr").Ino, Name: record.XattrAccess, Value: list})
			return list
		}
		r.mkdir("hr", 0, 0o700)
		want := admit(1001)
		r.put("hr/f", 0)
		r.remove("hr/f", "hr")
		r.restore(trash.Wanted{Path: "hr"})
		if g, err := meta.GateOf(t.Context(), r.Meta, r.Volume, r.stat("hr").Ino); err != nil || g.ACL != string(want) {
			t.Errorf("%+v, %v", g, err)
		}
		r.remove("hr/f")
		r.expect("/hr/f")
		admit(1002)
		r.refuses(trash.Wanted{Path: "hr/f"}, honeyant.Conflict)
		admit(1001)
		r.restore(trash.Wanted{Path: "hr/f"})
		r.lists("hr", "f")
	})
}
