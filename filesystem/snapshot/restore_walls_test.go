package snapshot_test

import (
	"errors"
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
