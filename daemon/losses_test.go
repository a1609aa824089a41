package daemon

import (
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
)

// A loss is named by where it was, as far as that is known.
func TestWhereALossWas(t *testing.T) {
	n, _ := founded(t)
	v, err := n.Volume(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	dir, err := v.Make(t.Context(), vfs.NewNode{Parent: honeyant.RootIno, Name: "photos", Mode: honeyant.ModeDir | 0o755})
	if err != nil {
		t.Fatal(err)
	}
	if err := v.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	for want, l := range map[string]vfs.Loss{
		"/photos/a.jpg": {Ino: 77, Dir: dir.Ino, Name: "a.jpg"},
		"/photos":       {Ino: dir.Ino},
		"b.jpg":         {Ino: 78, Dir: 4444, Name: "b.jpg"}, // whose directory is lost, too
		"inode 79":      {Ino: 79},
	} {
		if got := n.commands.LossPath(t.Context(), l); got != want {
			t.Errorf("%+v was at %q, want %q", l, got, want)
		}
	}
}
