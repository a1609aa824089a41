package sim_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

const (
	farEvery = 5 * time.Second
	farDelay = 40 * time.Millisecond // each way
)

// farColony has near machines, and either machines in the zone "Osaka" or the bucket "cold".
type farColony struct {
	*bucketColony
	place     string
	near, far []honeyant.NodeID
}

// withFar runs a test on so many near and far machines. Without far ones there is the bucket.
func withFar(t *testing.T, near, far []honeyant.NodeID, test func(*farColony)) {
	s3 := buckettest.New()
	tune := func(c *config.Config) {
		if c.FarEvery = farEvery; slices.ContainsFunc(far, func(id honeyant.NodeID) bool { return id.String() == c.Name }) {
			c.Zone = "Osaka"
		}
	}
	sim.Run(t, sim.Options{Nodes: len(near) + len(far), Buckets: s3, Tune: tune}, func(c *sim.Cluster) {
		f := &farColony{&bucketColony{c, s3, map[string][]byte{}}, "osaka", near, far}
		if len(far) == 0 {
			f.place = "cold"
			f.must(c.Leader().Command("store.add", coldBucket, nil))
		}
		f.connect()
		test(f)
	})
}

func ids(list ...honeyant.NodeID) []honeyant.NodeID { return list }

// inBothPlaces runs a test with a far zone, and with a far bucket.
func inBothPlaces(t *testing.T, near []honeyant.NodeID, test func(*farColony)) {
	t.Run("zone", func(t *testing.T) { withFar(t, near, ids(honeyant.NodeID(len(near)+1)), test) })
	t.Run("bucket", func(t *testing.T) { withFar(t, near, nil, test) })
}

// connect makes the far place work, at its distance.
func (f *farColony) connect() {
	f.Heal()
	f.s3.Inject(func(string, string) buckettest.Fault { return buckettest.Fault{Delay: 2 * farDelay} })
	for _, a := range f.near {
		for _, b := range f.far {
			f.World.Delay(a, b, farDelay)
			f.World.Delay(b, a, farDelay)
		}
	}
}

// disconnect makes it silent.
func (f *farColony) disconnect() {
	f.s3.Inject(func(string, string) buckettest.Fault { return buckettest.Fault{Delay: time.Hour} })
	for _, id := range f.far {
		f.World.Isolate(id)
	}
}

// start sets the policy of a directory, and waits until the far machines have left the quorum.
func (f *farColony) start(dir, more string) {
	f.TB.Helper()
	if dir == "/" {
		setPolicy(f.Cluster, dir, strings.Fields("far="+f.place+" "+more)...)
	} else {
		f.must(f.policy(dir, "far="+f.place+" "+more))
	}
	f.await("only near machines keep the metadata", func() bool {
		s := status(f.Cluster)
		voters := 0
		for _, n := range s.Nodes {
			if n.Far != (n.Zone != "") || n.Far && n.Role != "none" {
				return false
			} else if n.Voter {
				voters++
			}
		}
		return voters == 1 && len(f.near) < 3 || voters == 3
	})
	f.awaitCurrent()
}

func (f *farColony) lag() (s api.FarStatus) {
	if all := status(f.Cluster).Far; len(all) > 0 {
		s = all[0]
	}
	return s
}

func (f *farColony) awaitCurrent() {
	f.TB.Helper()
	var s api.FarStatus
	defer func() {
		if f.TB.Failed() {
			f.TB.Logf("%+v", s)
		}
	}()
	f.await("the far copy is current", func() bool {
		s = f.lag()
		return s.LagSeconds != nil && *s.LagSeconds == 0 && s.Counted && s.LagBytes == 0 && !s.Partial
	})
}

func (f *farColony) steer(verb, job string) {
	f.TB.Helper()
	f.must(f.Leader().Command("worker."+verb, handlers.WorkerRequest{Name: job}, nil))
}

// used returns what the stores of some machines hold.
func (f *farColony) used(machines []honeyant.NodeID) (sum int64) {
	for _, id := range machines {
		sum += usedOn(f.Cluster, id)
	}
	return sum
}

// farChunks returns how many chunks of the size that write makes are in the far place.
func (f *farColony) farChunks() int {
	return len(f.objects()) + f.packedChunks() + int(f.used(f.far)/150_000)
}

func randomBytes(n int) []byte {
	data := make([]byte, n)
	rand.Read(data)
	return data
}

// fsyncTime returns the mean time to write a file and sync it, over several recovery points.
func fsyncTime(c *sim.Cluster, prefix string) time.Duration {
	const files = 40
	var sum time.Duration
	for i := range files {
		at, began := sim.Files{Host: c.Host(honeyant.NodeID(1 + 2*i/files)), Unsynced: true, Fsync: true}, time.Now()
		if err := at.Put(context.Background(), fmt.Sprint(prefix, i), randomBytes(100_000)); err != nil {
			c.TB.Fatal(err)
		}
		sum += time.Since(began)
		sim.Sleep(3 * farEvery / files)
	}
	return sum / files
}

func TestFarCopyDoesNotSlowFsync(t *testing.T) {
	states, pair := []string{"up", "silent"}, map[string]time.Duration{}
	sim.Run(t, sim.Options{Nodes: 2}, func(c *sim.Cluster) {
		for _, state := range states { // the second pass is slower: both machines have used the directory
			pair[state] = fsyncTime(c, state)
		}
	})
	t.Run("without the policy", func(t *testing.T) {
		withFar(t, ids(1, 2), ids(3), func(f *farColony) {
			took := fsyncTime(f.Cluster, "f")
			if t.Logf("%v; the pair alone %v", took, pair["up"]); took < farDelay {
				t.Error("the distance is not felt, so the test shows nothing")
			}
		})
	})
	inBothPlaces(t, ids(1, 2), func(f *farColony) {
		f.start("/", "")
		for _, state := range states {
			took := fsyncTime(f.Cluster, state)
			if f.TB.Logf("%v while it is %s; the pair alone %v", took, state, pair[state]); took > pair[state]*12/10 {
				f.TB.Error("that is more than 1.2 times")
			}
			if state == "up" {
				f.awaitCurrent()
				f.awaitHealth()
				f.disconnect()
			}
		}
	})
}

// With the far place silent, files are written and deleted, and their near space comes back. The
// lag grows, an alert is sent, and both end when the place is back.
func TestFarLagIsShownAndAlerted(t *testing.T) {
	box := newInbox(t)
	inBothPlaces(t, ids(1), func(f *farColony) {
		t, key := f.TB, " far/zone/osaka"
		if f.place == "cold" {
			key = " far/bucket/cold"
		}
		f.start("d", "trash=off")
		f.steer("pause", "scrub") // it downloads an object now and then
		f.await("the webhook is set", func() bool {
			return f.Leader().Command("alerts.set", alerts.SetRequest{Set: []string{"webhook=" + box.URL}}, nil) == nil
		})
		for i := range 4 {
			f.must(f.write(fmt.Sprint("d/", i)))
		}
		f.awaitCurrent()
		sim.Sleep(30 * time.Second)
		before := f.s3.Requests()
		sim.Sleep(30 * time.Second)
		if s := f.lag(); *s.LagSeconds != 0 || s.Name != f.place || !slices.Equal(s.Paths, []string{"/d"}) || f.s3.Requests() != before {
			t.Errorf("at rest: %+v, %d requests", s, f.s3.Requests()-before)
		}

		f.disconnect()
		f.must(f.at().Remove(f.TB.Context(), "d/0"))
		changed := time.Now() // until that call has ended, the far copy is current
		for i := 1; i < 4; i++ {
			f.must(f.at().Remove(f.TB.Context(), fmt.Sprint("d/", i)))
		}
		f.must(f.write("d/new"))
		f.must(f.write("elsewhere"))
		f.await("the near space is free", func() bool { return f.used(f.near) < 3*150_000 })
		s, truth := f.lag(), time.Since(changed).Seconds()
		if *s.LagSeconds < truth || *s.LagSeconds > truth+5 || s.LagBytes != 150_000 || s.Problem == "" || s.AsOf.After(changed) {
			t.Errorf("%.0f s after a change: %.0f s, %+v", truth, *s.LagSeconds, s)
		}
		told := func(event string) bool { n, _ := box.count(event + key); return n > 0 }
		if sim.Sleep(9*time.Minute - time.Since(changed)); told("begins") {
			t.Error("an alert before the limit")
		}
		f.await("the alert", func() bool { return told("begins") })
		f.awaitFinding(" behind. 146")
		if n := f.farChunks(); n != 4 {
			t.Errorf("%d chunks are far, want those of the recovery point", n)
		}

		f.connect()
		f.awaitCurrent()
		f.await("the alert ends", func() bool { return told("over") })
		f.must(f.Leader().Command("backup.make", handlers.BackupRequest{}, nil))
		f.await("the far space is free", func() bool { return f.farChunks() == 1 && status(f.Cluster).Chunks.Dead == 0 })
		fsck(f.Cluster)
	})
}

func TestNearReadsStayNear(t *testing.T) {
	withFar(t, ids(1, 2), ids(3), func(f *farColony) {
		f.start("d", "placement=pinned:s2")
		f.must(f.write("d/a"))
		f.must(f.write("d/b"))
		f.must(f.write("d/c"))
		f.awaitCurrent()
		f.steer("pause", "scrub")
		f.steer("pause", "far")
		var fromFar atomic.Int64
		f.World.Tap(3, 1, func(_ rpc.Proto, p []byte) []byte { fromFar.Add(int64(len(p))); return p })
		f.Stop(1) // so that it has cached nothing, and measured nobody
		f.Start(1).Volume()
		read := func(name string) bool {
			fromFar.Store(0)
			if got, err := (sim.Files{Host: f.Host(1)}).Get(f.TB.Context(), name); err != nil || !slices.Equal(got, f.files[name]) {
				t.Fatalf("%s: %d bytes, %v", name, len(got), err)
			}
			return fromFar.Load() >= 150_000
		}
		if sim.Sleep(10 * time.Second); read("d/a") || read("d/c") {
			t.Error("read from afar, although a near copy lives")
		}
		f.Kill(2)
		if sim.Sleep(20 * time.Second); !read("d/b") {
			t.Error("not read from afar, where the only copy is")
		}
	})
}

// The far machines founded the colony, and so hold the leadership and the majority.
func TestFarMachinesGiveUpTheirVotes(t *testing.T) {
	for _, far := range [][]honeyant.NodeID{ids(1), ids(1, 2)} {
		near := ids(honeyant.NodeID(len(far) + 1))
		withFar(t, near, far, func(f *farColony) {
			f.must(f.write("f"))
			f.start("/", "")
			f.awaitCopies("f", 2, 0) // one near, one far
			f.PowerOff(far...)
			f.must(f.write("g"))
			f.readAll(f.Host(near[0]))
		})
	}
}

func TestFarPolicyChanges(t *testing.T) {
	withFar(t, ids(1, 2), ids(3), func(f *farColony) {
		f.must(f.Leader().Command("store.add", coldBucket, nil))
		for words, want := range map[string]string{"far=": "want a zone", "far=osaak": "no zone with a store", "far=s1": "not a bucket",
			"far=zone:cold": "no zone with a store", "far=cold bucket=cold": "fsync waits"} {
			if err := f.policy("d", words); !errors.Is(err, honeyant.Invalid) || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v", words, err)
			}
		}
		f.start("d", "")
		f.must(f.policy("e", "copies=2"))
		f.must(f.write("d/f"))
		f.must(f.write("e/f"))
		f.awaitCopies("d/f", 3, 0)
		f.awaitCurrent()
		f.awaitCopies("e/f", 2, 0)
		if err := f.Leader().Command("node.drain", api.DrainRequest{Node: "n3"}, nil); !errors.Is(err, honeyant.Conflict) {
			t.Errorf("draining the only far machine: %v", err)
		}

		f.steer("pause", "far")
		f.must(f.policy("e", "far=OSAKA"))
		f.must(f.policy("d", "far=cold"))
		sim.Sleep(30 * time.Second)
		f.awaitCopies("d/f", 3, 0) // the recovery point still needs it
		all := status(f.Cluster).Far
		if len(all) != 2 || all[0].Name != "cold" || all[0].LagSeconds != nil || !all[1].Partial || all[1].LagBytes != 150_000 {
			t.Errorf("before the new points: %+v", all)
		}
		f.steer("resume", "far")
		f.awaitCopies("e/f", 3, 0)
		f.awaitCopies("d/f", 2, 1)
		if err := f.Leader().Command("store.rm", api.StoreRequest{Store: "cold"}, nil); !errors.Is(err, honeyant.Conflict) {
			t.Errorf("removing a far bucket: %v", err)
		}

		f.must(f.policy("d", "far=off"))
		f.awaitCurrent()
		f.steer("pause", "far")
		f.must(f.policy("e", "far=off"))
		f.awaitCopies("e/f", 2, 0)
		f.Settle() // it votes again
		f.must(f.policy("e", "far=osaka"))
		if sim.Sleep(10 * time.Second); f.lag().LagSeconds != nil {
			t.Errorf("a point counts that nothing has protected: %+v", f.lag())
		}
		f.readAll(f.Leader())
	})
}

// The copies on a machine that has left the zone were not protected, even if it comes back.
func TestFarPointEndsWhenAMachineLeavesTheZone(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 2}, func(c *sim.Cluster) {
		f := &farColony{bucketColony: &bucketColony{Cluster: c}, place: "osaka", near: ids(1)}
		label := func(zone string) {
			f.must(f.Leader().Command("node.label", handlers.LabelRequest{Node: "n2", Zone: zone}, nil))
			sim.Sleep(2 * time.Second)
		}
		label("osaka")
		f.start("/", "")
		f.steer("pause", "far")
		label("tokyo")
		if label("osaka"); f.lag().LagSeconds != nil {
			c.TB.Errorf("%+v", f.lag())
		}
	})
}

func TestFarCopyOnALostStoreDoesNotCount(t *testing.T) {
	withFar(t, ids(1), ids(2, 3), func(f *farColony) {
		f.start("/", "")
		for i := range 8 {
			f.must(f.write(fmt.Sprint(i)))
		}
		f.awaitCurrent()
		f.steer("pause", "far")
		f.PowerOff(3)
		f.must(f.Leader().Command("node.remove", api.RemoveRequest{Node: "n3"}, nil))
		if sim.Sleep(5 * time.Second); f.lag().LagSeconds != nil {
			t.Errorf("%+v", f.lag())
		}
		f.steer("resume", "far")
		f.awaitCurrent()
		f.far = ids(2)
		f.readAll(f.destroyNear())
	})
}

// One bucket is far for one name of a file, and holds a counted copy for the other.
func TestFarBucketCountsForAPolicyThatNamesIt(t *testing.T) {
	withFar(t, ids(1, 2, 3), nil, func(f *farColony) {
		ctx := f.TB.Context()
		f.start("d", "")
		f.must(f.policy("e", "copies=3 bucket=cold"))
		f.must(f.write("d/f"))
		file, err := f.at().Stat(ctx, "d/f")
		f.must(err)
		dir, err := f.at().Stat(ctx, "e")
		f.must(err)
		_, err = f.Leader().Volume().Link(ctx, file.Ino, dir.Ino, "f")
		f.must(errors.Join(err, f.at().Sync(ctx)))
		f.awaitCopies("d/f", 2, 1)
		f.must(f.policy("other", "copies=2")) // all chunks are judged again
		sim.Sleep(time.Minute)
		if s := status(f.Cluster); s.Chunks.UnderReplicated != 0 {
			t.Error(s.Headline)
		}
	})
}
