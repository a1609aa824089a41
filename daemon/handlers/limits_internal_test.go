package handlers

import (
	"fmt"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
)

func TestWarningAtFourFifthsOfALimit(t *testing.T) {
	withRig(t, func(r *rig) {
		warnings := func(scheduleBytes, buckets int) (texts []string) {
			r.ok(meta.Do(r.ctx, r.direct, &meta.PutSetting{Name: snapshot.SettingSchedules, Value: make([]byte, scheduleBytes)}))
			for n := range buckets {
				r.ok(meta.Do(r.ctx, r.direct, &meta.AddBucket{Key: fmt.Sprint(n)}))
			}
			uses, err := limitsInUse(r.ctx, r.direct, r.committed())
			r.ok(uses, err)
			for _, f := range alerts.Judge(&alerts.Snapshot{Limits: uses}, &alerts.Settings{}, nil) {
				if f.Level == alerts.Warning && f.Effect == alerts.None {
					texts = append(texts, f.Title+" "+f.Do)
				}
			}
			return texts
		}
		if got := warnings(52428, 6); len(got) > 0 {
			t.Errorf("below four fifths: %q", got)
		}
		want := "[The colony has 7 of at most 8 buckets. Remove one with `honeyant store rm`. " +
			"The colony has 52429 of at most 65536 bytes of snapshot schedules. Replace several schedules by one for a directory above them.]"
		if got := fmt.Sprint(warnings(52429, 7)); got != want {
			t.Errorf("got %s", got)
		}
	})
}

// The weakest policy decides what status promises, however many others come before it.
func TestStatusSeesEveryPolicy(t *testing.T) {
	withRig(t, func(r *rig) {
		const policies = 100
		for n := range policies {
			dir, err := r.volume.Make(r.ctx, vfs.NewNode{Parent: honeyant.RootIno, Name: fmt.Sprint(n), Mode: honeyant.ModeDir | 0o755})
			r.ok(dir, err)
			r.ok(nil, r.volume.Sync(r.ctx))
			policy := honeyant.Policy{Copies: 2, Far: honeyant.FarPlace{Zone: fmt.Sprint("zone", n)}}
			if n == policies-1 {
				policy = honeyant.Policy{Copies: 1}
			}
			r.ok(meta.Do(r.ctx, r.direct, &meta.SetPolicy{Volume: honeyant.MainVolume, Ino: dir.Ino, Policy: policy}))
		}
		trees, err := (&treeReport{state: r}).list(r.ctx, r.tracker.m)
		if r.ok(trees, err); len(trees) != policies+1 || trees[policies].spare() != 0 {
			t.Errorf("%d trees, the last is %+v", len(trees), trees[len(trees)-1])
		}
	})
}

func TestStatusSeesThePolicyOfATooDeepDirectory(t *testing.T) {
	withRig(t, func(r *rig) {
		at := honeyant.RootIno
		for range 257 {
			made, err := meta.Do(r.ctx, r.direct, &meta.Make{Volume: honeyant.MainVolume, Parent: at, Name: fmt.Sprintf("%255d", 0), Mode: honeyant.ModeDir | 0o755})
			r.ok(made, err)
			at = made.Attr.Ino
		}
		r.ok(meta.Do(r.ctx, r.direct, &meta.SetPolicy{Volume: honeyant.MainVolume, Ino: at, Policy: honeyant.Policy{Copies: 1}}))
		trees, err := (&treeReport{state: r}).list(r.ctx, r.tracker.m)
		r.ok(trees, err)
		if len(trees) != 2 || trees[1].spare() != 0 {
			t.Errorf("%+v", trees)
		}
	})
}
