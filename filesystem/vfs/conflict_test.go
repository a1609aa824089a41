package vfs_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/record"
)

func (s *silence) setAttr(v *vfs.Volume, op meta.SetAttr) {
	s.Helper()
	_, err := v.SetAttr(bg, &op)
	s.ok(err)
}

// aside returns the paths and contents in /.conflicts.
func (s *silence) aside() map[string]string {
	return s.tree(s.b, lookup(s, s.b, honeyant.RootIno, ".conflicts").Ino)
}

func (s *silence) writeAt(v *vfs.Volume, ino honeyant.Ino, data string, at int64) {
	s.Helper()
	f, err := v.Open(bg, ino, readWrite)
	s.ok(err)
	_, err = f.WriteAt(bg, []byte(data), at, vfs.WriteFlags{})
	s.ok(err)
	closeFile(s, f)
}

func TestCopyIsBehindTheGatesOfItsOriginal(t *testing.T) {
	for name, c := range map[string]struct {
		mode, uid, gid uint32
		want           string
	}{
		"open":              {0o755, 0, 0, "7"},
		"his own":           {0o700, 7, 0, "7"},
		"root's":            {0o700, 0, 0, "0"},
		"a group's":         {0o770, 0, 50, "group-50/7"},
		"all but a group's": {0o705, 0, 50, "0"},
	} {
		withSilence(t, name, func(s *silence) {
			s.setAttr(s.a, meta.SetAttr{Ino: s.dir, Valid: meta.SetMode | meta.SetUID | meta.SetGID, Mode: c.mode, UID: c.uid, GID: c.gid})
			s.setAttr(s.a, meta.SetAttr{Ino: s.old, Valid: meta.SetUID, UID: 7})
			s.ok(s.a.Sync(bg))
			_, err := s.a.Make(bg, vfs.NewNode{Parent: s.dir, Name: "new", Mode: honeyant.ModeFile | 0o644, UID: 7})
			s.ok(err)
			s.put(bg, s.a, s.dir, "old", "ours", vfs.OpenFlags{Truncate: true})
			s.away(silences[0], func() {
				s.put(bg, s.b, s.dir, "new", "theirs", vfs.OpenFlags{})
				s.put(bg, s.b, s.dir, "old", "theirs", vfs.OpenFlags{Truncate: true})
			})
			at := honeyant.RootIno
			var last honeyant.Attr
			for dir := range strings.SplitSeq(".conflicts/"+c.want, "/") {
				last = lookup(s, s.b, at, dir)
				at = last.Ino
				if dir == "group-50" && (last.UID != 0 || last.GID != 50 || last.Mode&0o7777 != 0o750) {
					s.Errorf("the group's directory: %+v", last)
				}
			}
			if got := s.tree(s.b, at); len(got) != 2 || last.Mode&0o777 != 0o700 || !strings.HasSuffix(c.want, fmt.Sprint(last.UID)) {
				s.Errorf("%s has %v, and is %+v", c.want, got, last)
			}
		})
	}
}

// With an ACL, the mode's bits for the group are a mask, which may allow more than the group has.
func TestCopyOfAFileWithAnACLIsPrivate(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		list := acl.List{{Tag: acl.UserObj, Perm: 6}, {Tag: acl.User, ID: 7, Perm: 6}, {Tag: acl.GroupObj}, {Tag: acl.Mask, Perm: 6}, {Tag: acl.Other}}
		s.ok(s.a.SetXattr(bg, &meta.SetXattr{Ino: s.old, Name: record.XattrAccess, Value: list.Bytes()}))
		s.put(bg, s.a, s.dir, "old", "ours", vfs.OpenFlags{Truncate: true})
		s.away(silences[0], func() { s.writeAt(s.b, s.old, "theirs", 0) })
		own := lookup(s, s.b, lookup(s, s.b, honeyant.RootIno, ".conflicts").Ino, "0").Ino
		for _, entry := range names(s, s.b, own) {
			if strings.Contains(first(entry), "-") {
				if mode := lookup(s, s.b, own, first(entry)).Mode & 0o777; mode != 0o600 {
					s.Errorf("mode %o", mode)
				}
			}
		}
	})
}

func TestConflictsAreNoWayRoundAQuota(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		s.put(bg, s.a, s.dir, "old", "ours", vfs.OpenFlags{Append: true})
		s.put(bg, s.a, s.dir, "new", "ours", vfs.OpenFlags{})
		s.away(silences[0], func() {
			s.put(bg, s.b, s.dir, "old", "theirs", vfs.OpenFlags{Append: true})
			s.put(bg, s.b, s.dir, "new", "theirs", vfs.OpenFlags{})
		})
		own := lookup(s, s.b, lookup(s, s.b, honeyant.RootIno, ".conflicts").Ino, "0").Ino
		var copies []string
		for _, entry := range names(s, s.b, own) {
			if strings.Contains(first(entry), "-") {
				copies = append(copies, first(entry))
			}
		}
		size, err := meta.ConflictBytes(bg, s.c.Leader.Direct())
		if want := len("original.ours") + len("ours"); err != nil || size != int64(want) {
			s.Errorf("they take %d bytes, want %d: %v", size, want, err)
		}
		save(s, s.b, s.dir, "other", []byte("other"))
		for _, v := range []*vfs.Volume{s.a, s.b} {
			_, err := v.Make(bg, vfs.NewNode{Parent: own, Name: "more", Mode: honeyant.ModeFile})
			kindIs(s.T, err, honeyant.Quota)
			kindIs(s.T, v.Rename(bg, &meta.Rename{OldParent: s.dir, OldName: "other", NewParent: own, NewName: "more"}), honeyant.Quota)
			f, err := v.Open(bg, lookup(s, v, own, copies[0]).Ino, readWrite)
			s.ok(err)
			_, err = f.WriteAt(bg, []byte("more"), 100, vfs.WriteFlags{})
			kindIs(s.T, err, honeyant.Quota)
			closeFile(s, f)
		}
		s.ok(s.b.Rename(bg, &meta.Rename{OldParent: own, OldName: copies[0], NewParent: s.dir, NewName: "back"}))
		s.put(bg, s.b, s.dir, "back", "more", vfs.OpenFlags{Append: true})
		s.ok(s.b.Unlink(bg, own, copies[1]))
		s.ok(s.b.Sync(bg))
		if left := s.aside(); len(left) > 0 {
			s.Errorf("left: %v", left)
		}
	})
}

// A mail server links a temporary file to its name, and removes the temporary one.
func TestLinkGoesAside(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		_, err := s.a.Link(bg, save(s, s.a, s.dir, "tmp", []byte("ours")), s.dir, "final")
		s.ok(err)
		s.away(silences[0], func() { save(s, s.b, s.dir, "final", []byte("theirs")) })
		s.has(map[string]string{"d/old": "original.", "d/final": "theirs", "d/tmp": "ours", ".conflicts/0/N-final": "ours"})
		s.put(bg, s.a, s.dir, "tmp", "more", vfs.OpenFlags{Append: true})
	})
}

func TestCopyHasNoBytesOfTheOtherMachine(t *testing.T) {
	const part = 300_000
	ours, theirs, zeros := strings.Repeat("A", part), strings.Repeat("B", part), strings.Repeat("\x00", part)
	for name, c := range map[string]struct {
		chmod bool
		at    int64 // of the other machine's write
		want  string
	}{
		"over the stored part":   {false, 0, zeros + ours},
		"the same after a chmod": {true, 0, zeros + ours},
		"over the late part":     {false, part, ours + ours},
		"behind both":            {true, 2 * part, ours + ours},
	} {
		for _, length := range silences {
			withSilence(t, fmt.Sprint(name, " ", length), func(s *silence) {
				ino := save(s, s.a, s.dir, "big", []byte(ours))
				s.ok(s.a.Sync(bg))
				if c.chmod {
					s.setAttr(s.a, meta.SetAttr{Ino: ino, Valid: meta.SetMode, Mode: 0o755})
				}
				s.writeAt(s.a, ino, ours, part)
				s.away(length, func() { s.writeAt(s.b, ino, theirs, c.at) })
				copyName := "0/N-big"
				if c.want != ours+ours {
					copyName = "0/N-partial-big"
				}
				got, all := s.aside()[copyName], s.recorded()
				if got != c.want {
					s.Errorf("the copy has %d bytes of ours and %d of theirs", strings.Count(got, "A"), strings.Count(got, "B"))
				}
				if len(all) != 1 || strings.Contains(all[0].Detail, "partial") != (c.want != ours+ours) {
					s.Errorf("on record: %v", all)
				}
			})
		}
	}
}

func TestChangesOfDifferentAttributesBothHold(t *testing.T) {
	chmod := func(mode uint32) meta.SetAttr { return meta.SetAttr{Valid: meta.SetMode, Mode: mode} }
	chown := meta.SetAttr{Valid: meta.SetUID, UID: 33}
	chgrp := meta.SetAttr{Valid: meta.SetGID, GID: 44}
	touch := meta.SetAttr{Valid: meta.SetMtime, Mtime: honeyant.Time{Sec: 5}}
	for name, c := range map[string]struct {
		a, b           meta.SetAttr
		mode, uid, gid uint32
		leftOut        bool
	}{
		"chmod chown":  {chmod(0o600), chown, 0o600, 33, 0, false},
		"chown chmod":  {chown, chmod(0o600), 0o600, 33, 0, false},
		"chgrp chown":  {chgrp, chown, 0o644, 33, 44, false},
		"touch chown":  {touch, chown, 0o644, 33, 0, false},
		"the same":     {chmod(0o600), chmod(0o600), 0o600, 0, 0, false},
		"chmod chmod":  {chmod(0o664), chmod(0o640), 0o640, 0, 0, true},
		"setuid chown": {chmod(0o4755), chown, 0o644, 33, 0, true},
	} {
		withSilence(t, name, func(s *silence) {
			c.a.Ino, c.b.Ino = s.old, s.old
			s.setAttr(s.a, c.a)
			s.away(silences[0], func() { s.setAttr(s.b, c.b) })
			got := lookup(s, s.a, s.dir, "old")
			if got.Mode&0o7777 != c.mode || got.UID != c.uid || got.GID != c.gid || (len(s.recorded()) > 0) != c.leftOut {
				s.Errorf("mode %o, owner %d:%d; on record: %v", got.Mode, got.UID, got.GID, s.recorded())
			}
		})
	}
}

func TestLateCapabilityNeedsTheSameBytes(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		s.ok(s.a.SetXattr(bg, &meta.SetXattr{Ino: s.old, Name: record.XattrCaps, Value: []byte("caps")}))
		s.away(silences[0], func() { s.writeAt(s.b, s.old, "theirs", 0) })
		_, err := s.b.GetXattr(bg, s.old, record.XattrCaps)
		kindIs(s.T, err, honeyant.NoAttr)
	})
}

func TestSecretFollowsNoChmodThatIsLeftOut(t *testing.T) {
	for _, secret := range []string{"secret", strings.Repeat("secret", 50_000)} {
		withSilence(t, fmt.Sprint(len(secret)), func(s *silence) {
			s.setAttr(s.a, meta.SetAttr{Ino: s.old, Valid: meta.SetMode, Mode: 0o600})
			s.put(bg, s.a, s.dir, "old", secret, vfs.OpenFlags{Append: true})
			s.away(silences[0], func() { s.setAttr(s.b, meta.SetAttr{Ino: s.old, Valid: meta.SetMode, Mode: 0o664}) })
			s.has(map[string]string{"d/old": "original.", ".conflicts/0/N-old": "original." + secret})
		})
	}
}

func TestFsyncFailsBelowADirectoryThatWentAside(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		sub := mkdir(s, s.a, mkdir(s, s.a, s.dir, "today"), "sub")
		_, f, err := s.a.Create(bg, vfs.NewNode{Parent: sub, Name: "a"}, readWrite, false)
		s.ok(err)
		write(s, f, []byte("ours"), 0)
		s.away(silences[0], func() {
			s.ok(s.b.Unlink(bg, s.dir, "old"))
			s.ok(s.b.Rmdir(bg, honeyant.RootIno, "d"))
		})
		kindIs(s.T, f.Fsync(bg, false), honeyant.Unavailable)
		s.has(map[string]string{".conflicts/0/N-today/sub/a": "ours"})
	})
}

func TestEachCopyIsOnRecord(t *testing.T) {
	withSilence(t, "", func(s *silence) {
		for turn := range 3 {
			s.writeAt(s.a, s.old, "prepared.", 0)
			s.ok(s.a.Drain(bg))
			f, err := s.a.Open(bg, s.old, readWrite)
			s.ok(err)
			write(s, f, []byte(fmt.Sprint("version ", turn)), 0)
			s.away(time.Minute, func() { s.writeAt(s.b, s.old, "theirs", 0) })
			_ = f.Release(bg, 0) // it tells of the conflict
		}
		details := map[string]bool{}
		for _, l := range s.recorded() {
			details[l.Detail] = true
		}
		if len(details) != 3 {
			s.Errorf("on record: %v", details)
		}
	})
}

func TestManyConflictsShareTheirCommits(t *testing.T) {
	files := 1000
	if testing.Short() {
		files = 200
	}
	each := func(do func(name string)) {
		for n := range files {
			do(fmt.Sprint("f", n))
		}
	}
	for name, c := range map[string]struct{ before, ours, theirs func(*silence) }{
		"their directory is removed": {
			ours: func(s *silence) {
				each(func(name string) {
					s.put(bg, s.a, s.dir, name+".tmp", "ours", vfs.OpenFlags{})
					s.rename(s.a, name+".tmp", name)
				})
			},
			theirs: func(s *silence) {
				for _, entry := range names(s, s.b, s.dir) {
					_ = s.b.Unlink(bg, s.dir, first(entry)) // it refuses "." and ".."
				}
				s.ok(s.b.Rmdir(bg, honeyant.RootIno, "d"))
			},
		},
		"both rewrite them": {
			before: func(s *silence) {
				each(func(name string) { s.put(bg, s.a, s.dir, name, "old", vfs.OpenFlags{}) })
			},
			ours: func(s *silence) {
				each(func(name string) { s.put(bg, s.a, s.dir, name, "ours", vfs.OpenFlags{Truncate: true}) })
			},
			theirs: func(s *silence) {
				each(func(name string) { s.put(bg, s.b, s.dir, name, "theirs", vfs.OpenFlags{}) })
			},
		},
	} {
		withSilence(t, name, func(s *silence) {
			if c.before != nil {
				c.before(s)
				s.ok(s.a.Sync(bg))
			}
			beginRun(s, s.a, s.dir)
			s.cut.Store(true)
			c.ours(s)
			before := s.a.Stats().Journal.Flushes
			s.away(silences[0], func() { c.theirs(s) })
			kept := 0
			for _, data := range s.aside() {
				kept += strings.Count(data, "ours")
			}
			flushes := int(s.a.Stats().Journal.Flushes - before)
			if kept != files || flushes > files/20 {
				s.Errorf("%d versions are kept, by %d flushes", kept, flushes)
			}
		})
	}
}

func TestExpiryKeepsOpenFilesThatOthersDeleteLater(t *testing.T) {
	for _, held := range []bool{false, true} {
		withSilence(t, fmt.Sprint("held by the other machine ", held), func(s *silence) {
			expire := s.bait("bait")
			f, err := s.a.Open(bg, s.old, vfs.OpenFlags{Read: true})
			s.ok(err)
			s.away(5*time.Second, func() {
				if !expire() {
					s.Fatal("the session lives")
				}
				if held {
					time.Sleep(othersForgotten)
					beginRun(s, s.b, s.dir)
					s.put(bg, s.b, s.dir, "old", "original.", vfs.OpenFlags{})
				}
				s.ok(s.b.Unlink(bg, s.dir, "old"))
				time.Sleep(time.Minute)
			})
			if got := string(readAll(s, f)); got != "original." {
				s.Errorf("%q", got)
			}
			closeFile(s, f)
			time.Sleep(time.Minute)
			if n := orphansOf(s, s.c); n != 0 {
				s.Errorf("%d orphans are left", n)
			}
		})
	}
}
