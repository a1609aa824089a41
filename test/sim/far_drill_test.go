package sim_test

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

// destroyNear cuts the power of the near machines, and restores the colony as the guide says.
func (f *farColony) destroyNear() *sim.Host {
	f.TB.Helper()
	source := f.source()
	f.PowerOff(f.near...)
	return f.restore(source)
}

func (f *farColony) restore(source buckets.Source) *sim.Host {
	f.TB.Helper()
	if f.place == "cold" {
		return f.Rebuild(source)
	}
	h := f.Host(f.far[0])
	f.Stop(h.ID)
	h.LoseMetadata() // it may have voted once, and so have the authority's key
	_, err := h.RestoreAt(source.At)
	f.must(err)
	f.Start(h.ID)
	f.awaitFinding("Only far machines are up")
	for _, id := range f.near {
		f.must(f.Leader().Command("node.remove", api.RemoveRequest{Node: id.String(), Force: true}, nil))
	}
	return h
}

// farModel is the history of the directory d: each state, and when its change was acknowledged.
type farModel struct {
	*farColony
	writer *sim.Host
	states []map[string][]byte
	acked  []time.Time
}

// churn overwrites, replaces, renames and deletes files, one atomic change after the other.
func (m *farModel) churn(until func() bool) {
	ctx, at := m.TB.Context(), sim.Files{Host: m.writer}
	for !until() {
		tree := maps.Clone(m.states[len(m.states)-1])
		name, other, data := fmt.Sprint(m.Rand.IntN(8)), fmt.Sprint(m.Rand.IntN(8)), randomBytes(20_000)
		if len(m.states)%2 == 0 {
			name = "hot" // its chunks die before they can arrive
		}
		switch choice := m.Rand.IntN(4); {
		case tree[name] == nil || choice == 0:
			m.must(at.Put(ctx, "d/tmp", data))
			m.must(at.Rename(ctx, "d/tmp", "d/"+name, true))
			tree[name] = data
		case choice == 1 || name == "hot" || name == other:
			m.must(at.Overwrite(ctx, "d/"+name, data))
			tree[name] = data
		case choice == 2:
			m.must(at.Rename(ctx, "d/"+name, "d/"+other, true))
			tree[other] = tree[name]
			delete(tree, name)
		default:
			m.must(at.Remove(ctx, "d/"+name))
			delete(tree, name)
		}
		m.states, m.acked = append(m.states, tree), append(m.acked, time.Now())
		sim.Sleep(100 * time.Millisecond)
	}
}

func (m *farModel) churnFor(d time.Duration) {
	end := time.Now().Add(d)
	m.churn(func() bool { return time.Now().After(end) })
}

// drill destroys the near machines. The tree must be one that existed, with all that was
// acknowledged before the stated lag.
func (m *farModel) drill(atMost time.Duration) {
	m.TB.Helper()
	s, ctx := m.lag(), m.TB.Context()
	if s.LagSeconds == nil || *s.LagSeconds > atMost.Seconds() {
		m.TB.Fatalf("the far copy does not keep up: %+v", s)
	}
	promised := time.Now().Add(-time.Duration(*s.LagSeconds * float64(time.Second)))
	said := status(m.Cluster).OffSite
	h := m.destroyNear()
	h.Volume()
	at, got := sim.Files{Host: h}, map[string][]byte{}
	names, err := at.List(ctx, "d")
	m.must(err)
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return name == "." || name == ".." }) {
		got[name], err = at.Get(ctx, "d/"+name)
		m.must(err)
	}
	last := m.states[len(m.states)-1]
	deleted := said.Bytes - said.UncoveredBytes - sameBytes(last, last) // their chunks live a moment longer
	if back := sameBytes(last, got); said.Counted && back < said.CoveredBytes-deleted {
		m.TB.Errorf("%d bytes came back, and status said %+v", back, said)
	}
	delete(got, "tmp")
	i := len(m.states) - 1
	for i >= 0 && !maps.EqualFunc(m.states[i], got, bytes.Equal) {
		i--
	}
	m.TB.Logf("state %d of %d, with a stated lag of %.1f s", i, len(m.states)-1, *s.LagSeconds)
	switch {
	case i < 0:
		m.TB.Errorf("the restored tree never existed: %q", slices.Sorted(maps.Keys(got)))
	case i+1 < len(m.states) && m.acked[i+1].Before(promised):
		m.TB.Errorf("a change is lost that was acknowledged %v before the stated moment", promised.Sub(m.acked[i+1]))
	}
	m.await("the restored colony takes files", func() bool { return m.write("d/after") == nil })
	m.readAll(h)
	m.must(m.Admits(max(h.ID, honeyant.NodeID(len(m.near)+len(m.far)+100)) + 1)) // it has the authority's key
}

// sameBytes adds up the files that have come back, under any name.
func sameBytes(want, got map[string][]byte) (sum int64) {
	back := slices.Collect(maps.Values(got))
	for _, data := range want {
		if slices.ContainsFunc(back, func(other []byte) bool { return bytes.Equal(data, other) }) {
			sum += int64(len(data))
		}
	}
	return sum
}

func (f *farColony) model() *farModel {
	f.start("d", "trash=off")
	return &farModel{f, f.Host(1), []map[string][]byte{{}}, []time.Time{time.Now()}}
}

func TestFarDrillWhileFilesChange(t *testing.T) {
	inBothPlaces(t, ids(1, 2), func(f *farColony) {
		m := f.model()
		for i := range 80 { // they live in the metadata, which is then worth differential backups
			f.files[fmt.Sprint(i)] = randomBytes(4000)
			f.must(sim.Files{Host: m.writer}.Put(f.TB.Context(), fmt.Sprint(i), f.files[fmt.Sprint(i)]))
		}
		m.churnFor(4*farEvery + time.Duration(f.Rand.IntN(6000))*time.Millisecond)
		m.drill(3 * farEvery)
		if found, err := f.Host(1).FindBackups(); err != nil || len(found) < 2 || found[0].Bytes > 100_000 {
			f.TB.Errorf("the last point was not differential: %+v, %v", found, err)
		}
	})
}

// The leader dies while it copies, and the next one never makes a point. By the drill, the near
// machines have long deleted what the last point needs, and made a backup that is newer.
func TestFarDrillAfterTheLeaderDied(t *testing.T) {
	inBothPlaces(t, ids(1, 2, 3), func(f *farColony) {
		m, first := f.model(), f.Leader()
		m.writer = f.other()
		busy := func() bool {
			var jobs []api.WorkerStatus
			f.must(first.Command("worker.ls", nil, &jobs))
			return slices.ContainsFunc(jobs, func(j api.WorkerStatus) bool { return j.Name == "far" && j.State == "busy" })
		}
		m.churnFor(2 * farEvery)
		m.churn(func() bool { return !busy() })
		m.churn(busy)
		m.churnFor(time.Duration(f.Rand.IntN(1500)) * time.Millisecond)
		f.steer("pause", "far")
		f.PowerOff(first.ID)
		f.Leader()
		f.Start(first.ID)
		m.churnFor(3 * time.Second)
		sim.Sleep(80 * time.Second)
		f.must(f.Leader().Command("backup.make", handlers.BackupRequest{}, nil))
		sim.Sleep(70 * time.Second)
		m.drill(4 * time.Minute)
	})
}

// The next leader finishes what the last one began.
func TestFarCopyGoesOnUnderTheNextLeader(t *testing.T) {
	withFar(t, ids(1, 2, 3), ids(4), func(f *farColony) {
		m, first := f.model(), f.Leader()
		m.writer = f.other()
		f.steer("pause", "far")
		for i := range 40 {
			f.must(f.write(fmt.Sprint("big", i)))
			f.must(f.at().Rename(f.TB.Context(), fmt.Sprint("big", i), fmt.Sprint("d/big", i), false))
			m.states[0][fmt.Sprint("big", i)] = f.files[fmt.Sprint("big", i)]
		}
		clear(f.files)
		before := f.Host(4).Disk.Chunks().Used()
		f.steer("resume", "far")
		f.Eventually("a copy", time.Minute, func() bool { return f.Host(4).Disk.Chunks().Used() > before+150_000 })
		f.PowerOff(first.ID)
		f.Leader()
		f.Start(first.ID)
		m.churnFor(3 * time.Second)
		f.awaitCurrent()
		m.drill(0)
	})
}

// What only the trash or a snapshot holds comes back, and so does what was repacked since.
func TestFarDrillWithTrashSnapshotAndRepacking(t *testing.T) {
	inBothPlaces(t, ids(1), func(f *farColony) {
		ctx := f.TB.Context()
		awaitTrash(f.Cluster)
		f.start("/", "")
		f.must(f.write("deleted"))
		f.must(f.write("changed"))
		f.must(f.Leader().Command("snapshot.begin", snapshot.Request{Path: "/", Name: "one"}, nil))
		f.await("the snapshot", func() bool { return len(snapshots(f.Cluster)) == 1 })
		f.files[honeyant.SnapshotDir+"/one/changed"] = f.files["changed"]
		f.must(f.write("changed"))
		f.must(f.at().Remove(ctx, "deleted"))
		f.files["sparse"] = randomBytes(1_000_000)
		f.must(f.at().Put(ctx, "sparse", f.files["sparse"]))
		f.awaitCurrent()
		copy(f.files["sparse"], randomBytes(900_000))
		f.must(f.at().Overwrite(ctx, "sparse", f.files["sparse"][:900_000]))
		f.must(f.write("last")) // the writer is through with the sparse chunk
		f.awaitCurrent()
		f.steer("pause", "far")
		near := f.used(f.near)
		sim.Sleep(5 * time.Minute)
		f.await("the sparse chunk is rewritten and gone", func() bool {
			return status(f.Cluster).Chunks.Rewritten > 0 && f.used(f.near) < near-500_000
		})
		h := f.destroyNear()
		h.Volume()
		f.await("the trash works", func() bool { return h.Command("trash.undelete", trash.Wanted{Path: "deleted"}, nil) == nil })
		f.readAll(h)
	})
}

// The zone's point does not know what reached the bucket later. After the restore, new near
// machines take the colony back.
func TestFarDrillWithTwoPlacesAndTheWayBack(t *testing.T) {
	withFar(t, ids(1), ids(2), func(f *farColony) {
		f.must(f.Leader().Command("store.add", coldBucket, nil))
		f.start("/", "")
		f.must(f.policy("b", "far=cold"))
		f.s3.Inject(func(string, string) buckettest.Fault { return buckettest.Fault{Deny: true} })
		f.must(f.write("f"))
		f.must(f.write("b/f"))
		f.awaitCurrent()
		f.World.Isolate(2)
		f.s3.Inject(nil)
		f.awaitCopies("b/f", 1, 1)
		f.PowerOff(1)
		f.Heal()
		h := f.restore(buckets.Source{})
		f.awaitCopies("b/f", 1, 1)
		f.readAll(h)
		f.awaitFinding("no machine outside the zone has a store")

		back := f.JoinAs(103)
		f.await("it leads", func() bool { return f.Leader() == back })
		f.awaitCopies("f", 2, 0)
		f.awaitCurrent()
		f.PowerOff(2)
		f.readAll(back)
	})
}
