package metatest_test

import (
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
)

func TestSyncNamesNeedLevel3(t *testing.T) {
	b := metatest.NewBare(t, nil)
	set := &meta.SetPolicy{Volume: 1, Ino: honeyant.RootIno, Policy: honeyant.Policy{Placement: honeyant.PlaceLocal, SyncNames: true}}
	b.Env.Level = 2
	refused(t, b, set, honeyant.Unsupported)
	b.Env.Level = 3
	do(t, b, set)
	if got := do(t, b, &meta.GetPolicy{Volume: 1, Ino: honeyant.RootIno}).Policy; !got.Equal(set.Policy) {
		t.Errorf("got %+v", got)
	}
}

func TestLazyNamesNeedLevel6(t *testing.T) {
	b := metatest.NewBare(t, nil)
	set := &meta.SetPolicy{Volume: 1, Ino: honeyant.RootIno, Policy: honeyant.Policy{Placement: honeyant.PlaceLocal, LazyNames: true}}
	b.Env.Level = 5
	refused(t, b, set, honeyant.Unsupported)
	b.Env.Level = 6
	do(t, b, set)
	if got := do(t, b, &meta.GetPolicy{Volume: 1, Ino: honeyant.RootIno}).Policy; !got.Equal(set.Policy) {
		t.Errorf("got %+v", got)
	}
	set.Policy.SyncNames = true
	refused(t, b, set, honeyant.Invalid)
}
