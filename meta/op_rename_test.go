package meta_test

import (
	"fmt"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
	keys "github.com/honeyant/honeyant/meta/record"
)

// A file that was saved below level 6 is the first of its line.
func TestFirstInodeBeginsWithItsLevel(t *testing.T) {
	r := newLateRig(t, feature.FirstInodes-1)
	saveAndExpect := func(from string, first honeyant.Ino) {
		t.Helper()
		r.do(&meta.Rename{Volume: 1, OldParent: r.dir, OldName: from, NewParent: r.dir, NewName: "0"})
		got := r.do(&meta.GetXattr{Volume: 1, Ino: r.find("d", "0").Ino, Name: keys.XattrFirst}).(*meta.XattrReply)
		if string(got.Value) != fmt.Sprint(uint64(first)) {
			t.Errorf("after the rename of %s the first inode is %s, want %d", from, got.Value, first)
		}
	}
	old := r.find("d", "1").Ino
	saveAndExpect("1", old)
	r.do(meta.RaiseLevel(feature.FirstInodes))
	r.Env.Level = feature.FirstInodes
	saveAndExpect("2", old)
	if err := metatest.Sound(r.DB); err != nil {
		t.Error(err)
	}
}
