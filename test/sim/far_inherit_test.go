package sim_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/meta"
)

func (b *bucketColony) setWords(dir, words string) (s api.PolicyStatus) {
	b.TB.Helper()
	b.must(b.Leader().Command("policy.set", handlers.PolicyRequest{Path: dir, InVolume: true, Set: strings.Fields(words)}, &s))
	return s
}

// awaitCover waits until status counts so many files of write, and names these directories.
func (b *bucketColony) awaitCover(covered, pending, uncovered int64, dirs string) {
	b.TB.Helper()
	const size = 150_000
	var o *api.OffSiteStatus
	defer func() {
		if b.TB.Failed() {
			b.TB.Logf("%+v", o)
		}
	}()
	b.await("the cover is "+dirs, func() bool {
		o = status(b.Cluster).OffSite
		return o.Counted && o.CoveredBytes == covered*size && o.PendingBytes == pending*size && o.UncoveredBytes == uncovered*size &&
			fmt.Sprint(o.Covered, o.Uncovered) == dirs
	})
}

// Directories and volumes with their own copies come back from the far copy of the root.
func TestFarCopyOfTheRootHasOtherPolicies(t *testing.T) {
	inBothPlaces(t, ids(1, 2), func(f *farColony) {
		create := func(name string) {
			f.must(f.Leader().Command("volumes.create", volumes.Request{Name: name, Options: volumes.Options{Copies: 3}}, nil))
			f.must(f.write(volumes.Dir + "/" + name + "/f"))
		}
		f.must(f.policy("photos", "copies=3"))
		f.must(f.write("photos/f"))
		f.must(f.policy("scratch", "far=off"))
		f.must(f.policy("scratch/kept", "copies=3"))
		f.must(f.write("scratch/kept/f"))
		create("early")
		f.awaitCover(0, 0, 3, "[] [{/ it has no far= or bucket=}]")
		f.steer("pause", "far")
		f.setWords("/", "far="+f.place)
		f.awaitCover(0, 2, 1, "[/] [{/scratch far=off}]")
		f.steer("resume", "far")
		f.start("/", "")
		create("late")

		v := f.Leader().Volume()
		scratch, err := v.Lookup(f.TB.Context(), honeyant.RootIno, "scratch")
		f.must(err)
		f.must(v.Rename(f.TB.Context(), &meta.Rename{OldParent: scratch.Ino, OldName: "kept", NewParent: honeyant.RootIno, NewName: "kept"}))
		f.must(v.Sync(f.TB.Context()))
		f.files["kept/f"] = f.files["scratch/kept/f"]
		delete(f.files, "scratch/kept/f")
		f.awaitCurrent()
		f.must(f.write("scratch/f"))
		delete(f.files, "scratch/f")
		f.awaitCover(4, 0, 1, "[/] [{/scratch far=off}]")
		h := f.destroyNear()
		h.Volume()
		f.readAll(h)
	})
}
