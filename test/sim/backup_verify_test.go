package sim_test

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

func (b *bucketColony) startVerify(all bool) (j api.Job) {
	b.TB.Helper()
	b.must(b.Leader().Command("backup.verify.start", api.VerifyRequest{All: all}, &j))
	return j
}

func (b *bucketColony) verified(j api.Job) (r api.VerifyReport) {
	b.TB.Helper()
	b.await("the drill", func() bool {
		b.must(b.Leader().Command("job.get", api.JobRequest{ID: j.ID}, &j))
		return j.Ended
	})
	b.must(j.Outcome(&r))
	return r
}

// verify runs a drill, and compares what it says of each source.
func (b *bucketColony) verify(want ...string) api.VerifyReport {
	b.TB.Helper()
	r := b.verified(b.startVerify(false))
	if got := outcomes(r); !slices.Equal(got, want) {
		b.TB.Errorf("the drill says %q, want %q: %+v", got, want, r)
	}
	return r
}

// outcomes has for each source its state, the counts of files that are not 0, and the lost paths.
func outcomes(r api.VerifyReport) (all []string) {
	for _, s := range r.Sources {
		var words []string
		for name, n := range map[string]uint64{"changed": s.Changed, "uncovered": s.NotCovered, "pending": s.Pending, "unchecked": s.Unchecked} {
			if n > 0 {
				words = append(words, fmt.Sprint(name, "=", n))
			}
		}
		for _, f := range s.LostFiles {
			if rest, ok := strings.CutPrefix(f.Path, "/.trash/"); ok {
				f.Path = "/.trash" + rest[strings.Index(rest, "/"):]
			}
			words = append(words, f.Path)
		}
		slices.Sort(words)
		all = append(all, strings.Join(append([]string{s.State}, words...), " "))
	}
	return all
}

func (b *bucketColony) pause(jobs ...string) {
	for _, name := range jobs {
		b.must(b.Leader().Command("worker.pause", handlers.WorkerRequest{Name: name}, nil))
	}
}

// objectOf returns the key of a file's first chunk in the bucket.
func (b *bucketColony) objectOf(name string) string {
	var r api.WhyReport
	b.must(b.Leader().Command("file.why", map[string]string{"path": name}, &r))
	return b.s3.Keys("c/chunks/" + r.Chunks[0].ID)[0]
}

func (b *bucketColony) flipObject(key string) {
	data, _ := b.s3.Get(key)
	data = bytes.Clone(data)
	data[len(data)/2] ^= 1
	b.s3.Put(key, data)
}

// flipOnDisk damages the copy of a file in a machine's store.
func (b *bucketColony) flipOnDisk(id honeyant.NodeID, name string) {
	b.TB.Helper()
	store := b.Host(id).Disk.Chunks()
	names, err := store.List()
	b.must(err)
	for _, file := range names {
		f, err := store.Open(file)
		if err != nil {
			continue
		}
		size, _ := f.Size()
		data := make([]byte, min(size, 8<<20))
		_, _ = f.ReadAt(data, 0)
		at := bytes.Index(data, b.files[name][1000:1032])
		if at >= 0 {
			_, err = f.WriteAt([]byte{^data[at]}, int64(at))
		}
		if mustAll(b.Cluster, err, f.Close()); at >= 0 {
			return
		}
	}
	b.TB.Fatalf("%s is not on %s", name, id)
}

func (b *bucketColony) drillFinding() (f api.Finding) {
	for _, one := range status(b.Cluster).Findings {
		if one.Key == "backup/drill" {
			f = one
		}
	}
	return f
}

// The far copy of one file is damaged while its near copies are sound. The drill must look only in
// the far place, and a real restore must lose exactly what it names.
func TestVerifyNamesWhatARestoreLoses(t *testing.T) {
	inBothPlaces(t, ids(1), func(f *farColony) {
		t := f.TB
		f.start("d", "")
		f.pause("scrub")
		f.must(f.write("d/good"))
		f.awaitCurrent() // or both would be in one pack
		mustAll(f.Cluster, f.write("d/bad"), f.write("near"))
		f.backUpNow()
		sim.Sleep(2 * farEvery)
		f.awaitCurrent()
		if r := f.verify("ok", "ok uncovered=1"); r.Sources[0].ChunksRead != 3 || r.Sources[1].BytesRead != 300_000 || r.Sources[1].Name != f.place {
			t.Errorf("%+v", r)
		}
		if d := status(f.Cluster).Drill; d == nil || d.State != "ok" || time.Since(d.At) > time.Minute || d.Next.Sub(d.At) != 30*24*time.Hour {
			t.Errorf("status: %+v", d)
		}

		f.pause("far", "heal")
		if f.place == "cold" {
			f.flipObject(f.objectOf("d/bad"))
		} else {
			f.flipOnDisk(f.far[0], "d/bad")
		}
		f.verify("ok", "failed /d/bad uncovered=1")
		if s, found := status(f.Cluster), f.drillFinding(); s.Drill.State != "failed" || !strings.Contains(found.Cause, f.place+": 1 file would be lost") {
			t.Errorf("status: %+v, %+v", s.Drill, found)
		}

		f.disconnect()
		f.verify("ok", "unchecked")
		if s := status(f.Cluster); s.Drill.State != "failed" {
			t.Errorf("silence has ended the alert: %+v", s.Drill)
		}
		f.connect()
		sim.Sleep(10 * time.Second)

		h := f.destroyNear()
		h.Volume()
		for name, want := range f.files {
			if got, err := (sim.Files{Host: h}).Get(t.Context(), name); (err == nil && bytes.Equal(got, want)) != (name == "d/good") {
				t.Errorf("%s after the restore: %v", name, err)
			}
		}
	})
}

// The old data of changed and deleted files is gone, which is no alarm. Data of an unchanged file
// is, also in snapshots and the trash, and whatever became of its name.
func TestVerifyTellsChangesFromLosses(t *testing.T) {
	withBucket(t, 2, func(b *bucketColony) {
		ctx := b.TB.Context()
		awaitTrash(b.Cluster)
		b.must(b.policy("b", "bucket=cold"))
		b.must(b.policy("tmp", "trash=off"))
		b.must(b.policy("later", "copies=2"))
		for _, name := range []string{"tmp/deleted", "tmp/overwritten", "tmp/replaced", "b/moved", "b/appended", "b/trashed", "later/f"} {
			b.must(b.write(name))
		}
		b.must(b.Leader().Command("snapshot.begin", snapshot.Request{Path: "/b", Name: "s"}, nil))
		b.await("the snapshot", func() bool { return len(snapshots(b.Cluster)) == 1 })
		objects := []string{b.objectOf("b/moved"), b.objectOf("b/appended"), b.objectOf("b/trashed")}
		b.must(b.at().Remove(ctx, "b/trashed"))
		sim.Sleep(10 * time.Second)
		b.backUpNow()
		b.pause("backup")
		mustAll(b.Cluster, b.at().Remove(ctx, "tmp/deleted"), b.at().Overwrite(ctx, "tmp/overwritten", randomBytes(150_000)), b.write("tmp/replaced"),
			b.at().Rename(ctx, "b/moved", "b/elsewhere", false), b.at().Append(ctx, "b/appended", randomBytes(10_000)))
		sim.Sleep(5 * time.Second)
		b.await("the old data is deleted", func() bool { return status(b.Cluster).Chunks.Dead == 0 })
		b.verify("ok changed=3", "ok uncovered=4")

		b.must(b.policy("later", "bucket=cold"))
		b.verify("ok changed=3", "unchecked pending=1 uncovered=3")
		if f := b.drillFinding(); f.Key != "" {
			t.Errorf("a false alarm: %+v", f)
		}

		for _, key := range objects {
			b.s3.Delete(key)
		}
		b.verify("ok changed=3",
			"failed /.snapshots/s/b/appended /.snapshots/s/b/moved /.snapshots/s/b/trashed /.trash/b/trashed /b/appended /b/moved pending=1 uncovered=3")

		for _, key := range b.s3.Keys("c/backups/") {
			b.flipObject(key)
		}
		if r := b.verify("ok changed=3", "failed"); !strings.Contains(r.Sources[1].Problem, "no complete backup") {
			t.Errorf("%+v", r)
		}
	})
}

func TestVerifyWithSilentAndLostMachines(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 4}, func(c *sim.Cluster) {
		b := &bucketColony{Cluster: c, files: map[string][]byte{}}
		b.verify("unchecked") // no backup yet
		store := newestStore(c, 4).Store
		b.must(b.policy("alone", "placement=pinned:"+store))
		b.must(b.policy("moved", "placement=pinned:"+store))
		mustAll(c, b.write("alone/f"), b.write("moved/f"), b.write("twice"))
		b.backUpNow()
		b.pause("backup")
		b.must(b.policy("moved", "placement=spread"))
		b.awaitCopies("moved/f", 2, 0)

		c.Leader().Disk.Fill()
		var r api.VerifyReport
		if err := c.Leader().Command("backup.verify", nil, &r); err != nil || r.State != "unchecked" || !strings.Contains(r.Sources[0].Problem, "lacks room") {
			t.Errorf("on a full disk: %+v, %v", r, err)
		}
		for _, h := range c.Hosts() {
			h.Disk.Undo()
		}
		sim.Sleep(20 * time.Second)

		c.PowerOff(4)
		if r := b.verify("unchecked unchecked=1"); fmt.Sprint(r.Sources[0].SilentStores) != "["+store+" on n4]" {
			t.Errorf("%+v", r)
		}
		sim.Sleep(20 * time.Second)
		b.must(c.Leader().Command("node.remove", api.RemoveRequest{Node: "n4", Force: true}, nil))
		b.verify("failed /alone/f")

		var lost api.FsckReport
		b.must(c.Leader().Command("fsck", nil, &lost))
		b.must(c.Leader().Command("fsck.giveup", api.LostRequest{Chunks: lost.LostChunks}, nil))
		b.verify("ok changed=1")
		for _, h := range c.Hosts() {
			names, _ := h.Disk.Files().List(h.Dir() + "/meta")
			if len(names) == 0 || strings.Contains(fmt.Sprint(names), "drill") {
				t.Errorf("%s has %q", h.ID, names)
			}
		}
	})
}

// Files change and recovery points replace each other all through a slow drill.
func TestVerifyOfABusyColony(t *testing.T) {
	inBothPlaces(t, ids(1), func(f *farColony) {
		m := f.model()
		m.churnFor(farEvery)
		f.backUpNow()
		f.s3.Inject(func(method, key string) buckettest.Fault {
			if method == http.MethodGet && !strings.Contains(key, "chunks/") && !strings.Contains(key, "packs/") {
				return buckettest.Fault{Delay: time.Second}
			}
			return buckettest.Fault{}
		})
		for _, id := range f.far {
			f.World.Delay(1, id, 300*time.Millisecond)
		}
		for range 3 {
			j := f.startVerify(true)
			m.churn(func() bool {
				f.must(f.Leader().Command("job.get", api.JobRequest{ID: j.ID}, &j))
				return j.Ended
			})
			if r := f.verified(j); r.State != "ok" {
				f.TB.Errorf("a false alarm: %+v", r)
			}
		}
	})
}

// The numbers are those of doc/internals/safekeeping.md#drills.
func TestVerifyCostsFewRequests(t *testing.T) {
	withBucket(t, 1, func(b *bucketColony) {
		const files = 150
		b.must(b.policy("d", "placement=pinned:cold"))
		for i := range files {
			b.must(b.at().Put(b.TB.Context(), fmt.Sprint("d/", i), randomBytes(5000)))
		}
		b.backUpNow()
		b.pause("backup", "scrub", "bucket")
		count := func(all bool) (r api.VerifyReport, requests map[string]int) {
			var mu sync.Mutex
			requests = map[string]int{}
			b.s3.Inject(func(method, key string) buckettest.Fault {
				mu.Lock()
				defer mu.Unlock()
				kind, _, _ := strings.Cut(strings.TrimPrefix(key, "c/"), "/")
				requests[method+" "+kind]++
				return buckettest.Fault{}
			})
			defer b.s3.Inject(nil)
			return b.verified(b.startVerify(all)), requests
		}
		r, requests := count(false)
		if s := r.Sources[1]; r.State != "ok" || s.ChunksFound != files || s.ChunksRead != 100 {
			t.Errorf("%+v", r)
		}
		backups := 2 + 2 // two manifests; and the one part of the newest, to check and to unpack it
		// The files are only in the bucket, so both sources list and sample it.
		want := fmt.Sprint(map[string]int{"GET ": 3 + 2, "GET honeyant.json": 2, "GET backups": backups, "GET chunks": 2 * 100})
		if fmt.Sprint(requests) != want {
			t.Errorf("requests: %v, want %v", requests, want)
		}

		b.flipObject(b.objectOf("d/7"))
		if r, _ = count(true); !slices.Equal(outcomes(r), []string{"failed /d/7", "failed /d/7"}) || r.Sources[1].ChunksRead != files-1 {
			t.Errorf("with --all: %+v", r)
		}
		for range 4 { // a sample that misses the chunk must not end the alert
			b.verify("failed /d/7", "failed /d/7")
		}
	})
}

// The machines are off between the dates, so the schedule is in the metadata alone.
func TestDrillRunsMonthlyAndAlerts(t *testing.T) {
	box := newInbox(t)
	withBucket(t, 1, func(b *bucketColony) {
		const day = 24 * time.Hour
		after := func(off time.Duration) (d api.DrillStatus) {
			b.Stop(1)
			sim.Sleep(off)
			b.Start(1)
			sim.Sleep(7 * time.Minute)
			if s := status(b.Cluster); s.Drill != nil {
				d = *s.Drill
			}
			return d
		}
		told := func(event string) bool { n, _ := box.count(event + " backup/drill"); return n > 0 }
		b.await("the webhook is set", func() bool {
			return b.Leader().Command("alerts.set", alerts.SetRequest{Set: []string{"webhook=" + box.URL}}, nil) == nil
		})
		b.must(b.policy("d", "placement=pinned:cold"))
		b.must(b.write("d/f"))
		b.backUpNow()
		first := after(day)
		if first.State != "ok" {
			t.Fatalf("after a day: %+v", first)
		}
		key := b.objectOf("d/f")
		object, _ := b.s3.Get(key)
		b.pause("bucket", "scrub")
		b.s3.Delete(key)
		if d := after(29 * day); d != first {
			t.Errorf("after 29 days: %+v, first %+v", d, first)
		}
		if d := after(day); d.State != "failed" || d.Next.Sub(d.At) != time.Hour || !told("begins") || status(b.Cluster).Health == "ok" {
			t.Errorf("after 30 days: %+v", d)
		}
		b.s3.Put(key, object)
		if d := after(time.Hour); d.State != "ok" || d.Next.Sub(d.At) != 30*day {
			t.Errorf("once mended: %+v", d)
		}
		b.await("the alert ends", func() bool { return told("over") })
	})
}

// A new leader knows the last outcome.
func TestVerifyAcrossLeaders(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		b := &bucketColony{Cluster: c, files: map[string][]byte{}}
		b.must(b.write("f"))
		b.backUpNow()
		b.await("a record", func() bool { b.verify("ok"); sim.Sleep(20 * time.Second); return status(c).Drill != nil })
		before := *status(c).Drill
		c.PowerOff(c.Leader().ID)
		sim.Sleep(20 * time.Second)
		if d := status(c).Drill; d == nil || *d != before {
			t.Errorf("the next leader has %+v, want %+v", d, before)
		}
		b.verify("ok") // each chunk has a copy that answers
	})
}
