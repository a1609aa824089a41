package snapshot_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/meta"
)

func TestARestoreOpensNoDirectoryThatWasClosedSince(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		r.walls = []string{"/d/drive", "/d/open", "/d/later", "/d/drive/f", "/dd"}
		r.ok(errors.Join(r.a.Mkdir("d"), r.a.Mkdir("d/drive"), r.a.Mkdir("d/open"), r.a.Mkdir("d/plain")))
		save(t, r.a, "d/drive/f", pattern(100, 1))
		r.create("d", "one")
		then := r.stat("d/drive").Mode
		for _, name := range []string{"d/drive", "d/plain"} {
			r.do(&meta.SetAttr{Volume: vol, Ino: r.stat(name).Ino, Valid: meta.SetMode | meta.SetUID, Mode: 0o700, UID: 70001})
		}
		r.brings(snapshot.Wanted{Path: "/d/drive"}, honeyant.Other)
		beside := r.stat("d/drive@one")
		r.brings(snapshot.Wanted{Path: "/d", Replace: true}, honeyant.Other)
		for _, a := range []honeyant.Attr{beside, r.stat("d/drive")} {
			if a.Mode&0o7777 != 0o700 || a.UID != 70001 {
				t.Errorf("the drive has the owner %d and the mode %o", a.UID, a.Mode)
			}
		}
		if open, plain := r.stat("d/open").Mode, r.stat("d/plain").Mode; open != then || plain != then || then&0o077 == 0 {
			t.Errorf("the others have the modes %o and %o, want %o", open, plain, then)
		}
	})
}

const privateMark = "user.private"

func TestARestoreKeepsTheMarksOfPrivateDirectories(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		r.ok(errors.Join(r.a.Mkdir("d"), r.a.Mkdir("d/drive"), r.a.Mkdir("d/plain")))
		r.create("d", "one")
		r.do(&meta.SetXattr{Volume: vol, Ino: r.stat("d/drive").Ino, Name: privateMark, Value: []byte("drive")})
		r.do(&meta.SetAttr{Volume: vol, Ino: r.stat("d/drive").Ino, Valid: meta.SetMode, Mode: 0o700})
		check := func(name string, want bool) {
			t.Helper()
			a := r.stat(name)
			has, err := meta.Do(t.Context(), r.c.Leader.Direct(), &meta.ListXattr{Volume: vol, Ino: a.Ino})
			r.ok(err)
			if slices.Contains(has.Names, privateMark) != want || (a.Mode&0o077 == 0) != want {
				t.Errorf("%s has the attributes %v and the mode %o", name, has.Names, a.Mode)
			}
		}
		r.brings(snapshot.Wanted{Path: "/d/drive"}, honeyant.Other)
		check("d/drive@one", true)
		for _, w := range []snapshot.Wanted{{Path: "/d/plain", To: "/d/drive"}, {Path: "/d/drive"}, {Path: "/d"}} {
			w.Replace = true
			r.brings(w, honeyant.Other)
			check("d/drive", true)
			check("d/plain", false)
		}
	})
}
