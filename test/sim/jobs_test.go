package sim_test

import (
	"bytes"
	"flag"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

var everyCall = flag.Bool("every-call", false, "TestJobsCatchUp fails each call in each way, in a colony of its own")

// jobStory gives some jobs work, and waits until they have done it.
type jobStory struct {
	name  string
	nodes int
	tell  func(*jobColony)
}

var jobStories = []jobStory{
	{"heal", 2, (*jobColony).scrubHealAndDrain},
	{"balance", 1, (*jobColony).balance},
	{"zone", 2, (*jobColony).farZone},
	{"far", 1, (*jobColony).farBucket},
	{"bucket", 1, (*jobColony).nearBucket},
	{"tier", 1, (*jobColony).tier},
	{"rewrites", 1, (*jobColony).rewrites},
	{"synclog", 3, (*jobColony).replay},
	{"snapshots", 1, (*jobColony).snapshotsAndTrash},
	{"drill", 1, (*jobColony).monthlyDrill},
}

// Whichever call of a job fails, the job catches up without a person and without a new leader.
func TestJobsCatchUp(t *testing.T) {
	for _, story := range jobStories {
		t.Run(story.name, func(t *testing.T) {
			if *everyCall {
				story.failEach(t)
			} else {
				story.failSome(t)
			}
		})
	}
}

// failSome fails three calls that the seed picks. It also cancels the first of each job's intents.
func (s jobStory) failSome(t *testing.T) {
	left := 3
	s.run(t, func(seed uint64, site callSite) mishap {
		if strings.HasPrefix(site.name, "HealBegin") {
			return callCancelled
		}
		draw, ways := crc32.ChecksumIEEE(fmt.Append(nil, seed, s.name, site.name)), site.mishaps()
		if draw%7 != 0 || left == 0 {
			return ""
		}
		left--
		return ways[draw%uint32(len(ways))]
	})
}

func (s jobStory) failEach(t *testing.T) {
	for _, site := range s.run(t, func(uint64, callSite) mishap { return "" }) {
		for _, how := range site.mishaps() {
			t.Run(fmt.Sprint(site.name, ",", how), func(t *testing.T) {
				s.run(t, func(_ uint64, at callSite) mishap {
					if at == site {
						return how
					}
					return ""
				})
			})
		}
	}
}

// run tells the story in a new colony, and returns the calls that the jobs have made.
func (s jobStory) run(t *testing.T, choose func(seed uint64, site callSite) mishap) []callSite {
	s3 := buckettest.New()
	faults := &jobFaults{s3: s3}
	tune := func(c *config.Config) {
		c.FarEvery = farEvery
		if s.name == "zone" && c.Name == "n2" {
			c.Zone = "Osaka"
		}
	}
	o := sim.Options{Nodes: s.nodes, Capacity: 96 << 20, Buckets: faults, JobCalls: faults, Tune: tune}
	sim.Run(t, o, func(c *sim.Cluster) {
		j := &jobColony{bucketColony: &bucketColony{c, s3, map[string][]byte{}}, faults: faults, patience: 15 * time.Minute}
		j.choose = func(site callSite) mishap { return choose(c.Seed, site) }
		defer j.disarm()
		sim.Sleep(time.Second) // a store that has just started refuses chunks
		j.must(j.policy("d", "trash=off"))
		s.tell(j)
		j.disarm()
		j.checkRest()
	})
	t.Logf("%d calls; failed: %q", len(faults.seen), faults.struck)
	if len(faults.seen) == 0 {
		t.Error("no job has made a call")
	}
	return faults.seen
}

// jobColony is a colony whose jobs meet faults from arm on.
type jobColony struct {
	*bucketColony
	faults   *jobFaults
	choose   func(callSite) mishap
	patience time.Duration // after a fault
	hired    int
}

func (j *jobColony) arm() {
	j.faults.locked(func() { j.faults.choose, j.hired = j.choose, j.faults.hired })
}

func (j *jobColony) disarm() {
	j.faults.locked(func() { j.faults.choose = nil })
	j.faults.late.Wait()
}

func (j *jobColony) until(what string, ok func(api.Status) bool) {
	j.TB.Helper()
	for began := time.Now(); ; {
		sim.Sleep(3*time.Second + time.Since(began)/20)
		_, s := j.LeaderStatus()
		if ok(s) {
			return
		}
		var last time.Time
		var struck []string
		j.faults.locked(func() { last, struck = j.faults.last, j.faults.struck })
		if min(time.Since(began), time.Since(last)) > j.patience {
			j.TB.Fatalf("never: %s, after %q\n%q\n%+v\n%+v\n%+v\n%+v", what, struck, s.Summary, s.Chunks, s.OffSite, s.Far, j.failing())
		}
	}
}

func (j *jobColony) failing() (jobs []api.WorkerStatus) {
	j.must(j.Leader().Command("worker.ls", nil, &jobs))
	return slices.DeleteFunc(jobs, func(w api.WorkerStatus) bool { return w.Error == "" })
}

// checkRest wants nothing left half done, and all files.
func (j *jobColony) checkRest() {
	var leader meta.Doer
	var hired int
	j.faults.locked(func() { leader = j.faults.leader })
	j.until("rest", func(s api.Status) bool {
		r, err := meta.Do(j.TB.Context(), leader, &meta.ListIntents{Volume: honeyant.MainVolume})
		j.must(err)
		troubled := slices.ContainsFunc(s.Buckets, func(b api.BucketStatus) bool { return b.Problem != "" })
		return len(r.Intents) == 0 && len(j.failing()) == 0 && s.Chunks.UnderReplicated == 0 && !troubled
	})
	j.faults.locked(func() { hired = j.faults.hired })
	if hired != j.hired {
		j.TB.Error("the leader has changed")
	}
	j.readAll(j.Leader())
	fsck(j.Cluster)
}

// started allows for the drill of a machine that has started.
func (j *jobColony) started(*sim.Host) { j.hired++ }

func (j *jobColony) writeSome() {
	for i := range 3 {
		j.must(j.write(fmt.Sprint("d/", i)))
	}
}

func (j *jobColony) remove(name string) {
	j.must(j.at().Remove(j.TB.Context(), name))
	delete(j.files, name)
}

func (j *jobColony) untilOn(nodes ...string) {
	j.TB.Helper()
	j.until(fmt.Sprint("all files on ", nodes), func(api.Status) bool { return slices.Equal(j.onStores(), nodes) })
}

func (j *jobColony) untilCovered() {
	j.TB.Helper()
	j.until("all is covered", func(s api.Status) bool {
		behind := slices.ContainsFunc(s.Far, func(f api.FarStatus) bool {
			return f.LagSeconds == nil || *f.LagSeconds > 0 || f.PastPoints == 0 || f.Problem != ""
		})
		return s.OffSite.CoveredBytes == sameBytes(j.files, j.files) && !behind
	})
}

func (j *jobColony) untilReclaimed() {
	j.TB.Helper()
	j.until("dead chunks are gone", func(s api.Status) bool { return s.Chunks.Dead == 0 && int(s.Chunks.Total) <= len(j.files) })
}

func (j *jobColony) why(name string) (r api.WhyReport) {
	j.must(j.Leader().Command("file.why", map[string]string{"path": name}, &r))
	return r
}

func (j *jobColony) scrubHealAndDrain() {
	j.must(j.write("d/rotten"))
	j.flipOnDisk(2, "d/rotten")
	used := j.Host(2).Disk.Chunks().Used()
	j.arm()
	j.must(j.Leader().Command("scrub", nil, nil))
	j.until("a new copy", func(api.Status) bool { return j.Host(2).Disk.Chunks().Used() != used })
	j.must(j.policy("d", "copies=1 placement=pinned:s2"))
	j.writeSome()
	j.untilOn("n2")
	j.must(j.policy("d", "placement=spread"))
	j.must(j.Leader().Command("node.drain", api.DrainRequest{Node: "n2"}, nil))
	j.untilOn("n1")
}

func (j *jobColony) balance() {
	j.must(j.policy("d", "copies=1"))
	for i := range 8 {
		name := fmt.Sprint("d/", i)
		j.files[name] = randomBytes(1 << 20)
		j.must(j.at().Put(j.TB.Context(), name, j.files[name]))
	}
	j.backUpNow()
	j.arm()
	j.started(j.Join())
	j.until("the balance", func(api.Status) bool { return usedOn(j.Cluster, 1) < 7<<20 })
}

func (j *jobColony) farZone() {
	j.arm()
	j.must(j.policy("d", "far=osaka"))
	j.untilCovered()
	j.writeSome()
	j.untilCovered()
	j.remove("d/0")
	j.untilCovered()
	j.untilReclaimed()
}

func (j *jobColony) farBucket() {
	j.must(j.Leader().Command("store.add", coldBucket, nil))
	j.writeSome()
	for _, name := range []string{"d/small", "d/tiny"} { // they share an object
		j.files[name] = randomBytes(6000)
		j.must(j.at().Put(j.TB.Context(), name, j.files[name]))
	}
	j.arm()
	j.must(j.policy("d", "far=cold"))
	j.untilCovered()
	j.must(j.write("d/0"))
	j.untilCovered()
}

// nearBucket also loses the bucket.
func (j *jobColony) nearBucket() {
	j.must(j.Leader().Command("store.add", coldBucket, nil))
	j.must(j.policy("d", "bucket=cold"))
	j.writeSome()
	for _, key := range j.s3.Keys("") {
		j.s3.Delete(key)
	}
	j.must(j.Leader().Command("store.add", coldBucket, nil))
	j.arm()
	j.untilCovered()
	objects := len(j.objects())
	j.remove("d/0")
	j.untilReclaimed()
	j.until("its object is deleted", func(api.Status) bool {
		sim.Sleep(30 * time.Second)
		j.must(j.at().Put(j.TB.Context(), "note", randomBytes(10))) // it waits for a later backup
		return len(j.objects()) < objects
	})
}

func (j *jobColony) tier() {
	j.must(j.Leader().Command("store.add", coldBucket, nil))
	j.writeSome()
	j.arm()
	j.must(j.policy("d", "tier=cold after=1m"))
	j.untilOn("bucket")
	j.must(j.policy("d", "after=1h"))
	j.untilOn("bucket", "n1")
}

func (j *jobColony) rewrites() {
	j.appendPieces("d/mailbox")
	j.thinPack("d")
	j.backUpNow()
	j.arm()
	j.until("repack and defrag", func(s api.Status) bool { return len(j.why("d/mailbox").Chunks) <= 2 && s.Chunks.Sparse == 0 })
	j.untilReclaimed()
}

func (j *jobColony) replay() {
	writer := j.other().ID
	d := newDatabase(j.Cluster, writer)
	for i := 0; i < 20 || d.h.Volume().Stats().DirtyBytes == 0; i++ {
		j.must(d.try())
		if i > 100 {
			j.TB.Fatal("each fsync commits")
		}
	}
	j.files[databasePath] = d.acked
	j.arm()
	j.PowerOff(writer)
	j.until("the replay", func(api.Status) bool {
		got, err := j.at().Get(j.TB.Context(), databasePath)
		if err == nil && !bytes.Equal(got, d.acked) {
			j.TB.Fatal("the file lacks a write")
		}
		return err == nil
	})
	j.started(j.Start(writer))
	j.Settle()
}

func (j *jobColony) snapshotsAndTrash() {
	awaitTrash(j.Cluster)
	j.must(j.policy("d", "trash=1h"))
	j.writeSome()
	j.remove("d/2")
	j.restartAfter(2 * time.Hour) // its time in the trash is over
	j.must(j.policy("d", "trash=off"))
	j.must(j.write("kept"))
	j.must(j.at().Remove(j.TB.Context(), "kept"))
	delete(j.files, "kept")
	j.arm()
	j.job("resume", "trash")
	j.must(j.Leader().Command("snapshot.begin", snapshot.Request{Path: "/d", Name: "one"}, nil))
	j.must(j.Leader().Command("snapshot.plan", snapshot.ScheduleRequest{Schedule: snapshot.Schedule{Path: "/d", Every: "weekly", Keep: "4"}}, nil))
	j.until("both snapshots", func(api.Status) bool { return len(snapshots(j.Cluster)) == 2 })
	j.remove("d/0")
	for _, name := range snapshots(j.Cluster) {
		j.must(j.Leader().Command("snapshot.rm", snapshot.Request{Name: name}, nil))
	}
	j.until("one file is left, and one in the trash", func(s api.Status) bool { return s.Chunks.Total == 2 })
}

// restartAfter lets time pass at no cost. The job trash is paused afterwards.
func (j *jobColony) restartAfter(d time.Duration) {
	j.pause("trash")
	j.Stop(1)
	sim.Sleep(d)
	j.Start(1)
	j.Settle()
}

func (j *jobColony) monthlyDrill() {
	j.must(j.Leader().Command("store.add", coldBucket, nil))
	j.must(j.policy("d", "bucket=cold"))
	j.writeSome()
	j.restartAfter(25 * time.Hour)
	sim.Sleep(290 * time.Second)
	j.patience = 80 * time.Minute // it is repeated after an hour
	j.arm()
	sim.Sleep(time.Minute)
	j.disarm()
	j.until("a drill passes", func(s api.Status) bool {
		if s.Drill != nil && s.Drill.State == api.VerifyFailed {
			j.TB.Fatalf("a failed call was taken for a loss: %q", s.Summary)
		}
		return s.Drill != nil && s.Drill.State == api.VerifyOK
	})
}
