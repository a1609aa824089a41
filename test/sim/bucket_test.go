package sim_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

// bucketColony is a colony with the bucket "cold", and the files that it has acknowledged.
type bucketColony struct {
	*sim.Cluster
	s3    *buckettest.Server
	files map[string][]byte
}

var coldBucket = api.BucketRequest{Name: "cold", Credentials: buckettest.Credentials,
	Location: bucket.Location{Bucket: buckettest.Name, Prefix: "c/", Endpoint: buckettest.Endpoint}}

func withBucket(t *testing.T, nodes int, test func(*bucketColony)) {
	s3 := buckettest.New()
	sim.Run(t, sim.Options{Nodes: nodes, Buckets: s3}, func(c *sim.Cluster) {
		b := &bucketColony{c, s3, map[string][]byte{}}
		b.must(c.Host(honeyant.NodeID(nodes)).Command("store.add", coldBucket, nil))
		sim.Sleep(time.Second)
		test(b)
	})
}

func (b *bucketColony) must(err error) {
	b.TB.Helper()
	if err != nil {
		b.TB.Fatal(err)
	}
}

func (b *bucketColony) at() sim.Files { return sim.Files{Host: b.Leader()} }

func (b *bucketColony) policy(dir, words string) error {
	if err := b.at().Mkdir(b.TB.Context(), dir); !errors.Is(err, honeyant.Exist) {
		b.must(err)
	}
	return b.Leader().Node().SetPolicy(b.TB.Context(), handlers.PolicyRequest{Path: dir, Set: strings.Fields(words)})
}

func (b *bucketColony) write(name string) error {
	data := make([]byte, 150_000)
	rand.Read(data)
	err := b.at().Put(b.TB.Context(), name, data)
	if err == nil {
		b.files[name] = data
	}
	return err
}

func (b *bucketColony) readAll(h *sim.Host) {
	b.TB.Helper()
	for name, want := range b.files {
		if got, err := (sim.Files{Host: h}).Get(b.TB.Context(), name); err != nil || !bytes.Equal(got, want) {
			b.TB.Fatalf("%s: %d bytes, %v", name, len(got), err)
		}
	}
}

func (b *bucketColony) other() *sim.Host  { return b.Host(b.Leader().ID%3 + 1) }
func (b *bucketColony) objects() []string { return b.s3.Keys("c/chunks/") }

// await is Eventually with fewer polls.
func (b *bucketColony) await(what string, ok func() bool) {
	b.TB.Helper()
	b.Eventually(what, 6*time.Minute, func() bool { sim.Sleep(2 * time.Second); return ok() })
}

// awaitCopies waits until a file has exactly these sound copies.
func (b *bucketColony) awaitCopies(name string, machines, inBucket int) {
	b.TB.Helper()
	b.await(fmt.Sprintf("%s on %d machines and in %d buckets", name, machines, inBucket), func() bool {
		var r api.WhyReport
		b.must(b.Leader().Command("file.why", map[string]string{"path": name}, &r))
		count := map[bool]int{}
		for _, one := range r.Chunks[0].Replicas {
			if count[one.Node == "bucket"]++; one.State != "ok" {
				return false
			}
		}
		return count[false] == machines && count[true] == inBucket
	})
}

func (b *bucketColony) awaitFinding(text string) {
	b.TB.Helper()
	b.await(text, func() bool { return strings.Contains(fmt.Sprint(status(b.Cluster).Summary), text) })
}

func (b *bucketColony) awaitHealth() {
	b.TB.Helper()
	b.await("health", func() bool { return status(b.Cluster).Health == "ok" })
}

func (b *bucketColony) source() buckets.Source {
	var text string
	b.must(b.Leader().Command("store.key", nil, &text))
	key, err := cluster.ParseRecoveryKey(strings.ToUpper(text) + "\r\n")
	b.must(err)
	return buckets.Source{Location: coldBucket.Location, Credentials: buckettest.Credentials, Key: key, Transport: b.s3}
}

func TestBucketPolicies(t *testing.T) {
	withBucket(t, 3, func(b *bucketColony) {
		for dir, words := range map[string]string{"plain": "copies=2", "pinned": "placement=pinned:cold", "both": "bucket=cold", "tier": "tier=cold after=1m"} {
			b.must(b.policy(dir, words))
			b.must(b.write(dir + "/f"))
		}
		if n := len(b.objects()); n != 2 {
			t.Errorf("%d objects after fsync, want 2", n)
		}
		b.awaitCopies("plain/f", 2, 0)
		b.awaitCopies("pinned/f", 0, 1)
		b.awaitCopies("both/f", 1, 1)
		b.awaitCopies("tier/f", 2, 0)
		b.awaitCopies("tier/f", 0, 1)
		b.readAll(b.other())
		b.awaitCopies("tier/f", 2, 1)
		b.awaitCopies("tier/f", 0, 1)
		if n := len(b.objects()); n != 3 {
			t.Errorf("%d objects, want 3", n)
		}
		before := b.s3.Requests()
		sim.Sleep(2 * time.Minute)
		s := status(b.Cluster)
		if u := s.Buckets[0].Usage; b.s3.Requests() != before || u.Writes+u.Reads+u.Deletes != int64(before) {
			t.Errorf("%d requests, %d after idling; counted %+v", before, b.s3.Requests(), u)
		}
		if s.Health != "ok" || s.CanLose != 1 || s.Buckets[0].StoredBytes != 450_000 {
			t.Errorf("%q, %+v", s.Summary, s.Buckets)
		}
		remove := func() error { return b.Leader().Command("store.rm", api.StoreRequest{Store: "cold"}, nil) }
		for _, dir := range []string{"both", "pinned", "tier"} {
			if err := remove(); !errors.Is(err, honeyant.Conflict) {
				t.Errorf("removing a bucket in use: %v", err)
			}
			b.must(b.policy(dir, "placement=spread bucket=off tier=off"))
			b.awaitCopies(dir+"/f", 2, 0)
		}
		b.must(remove())
		b.readAll(b.Join())
	})
}

func TestBucketOutages(t *testing.T) {
	withBucket(t, 3, func(b *bucketColony) {
		b.must(b.policy("both", "bucket=cold"))
		b.must(b.policy("pinned", "placement=pinned:cold"))
		for i, fault := range []buckettest.Fault{{Delay: time.Hour}, {SlowDown: true}, {Cut: true}, {Deny: true}, {Lie: true}} {
			b.s3.Inject(func(string, string) buckettest.Fault { return fault })
			name := fmt.Sprint("both/", i)
			b.must(b.write(name))
			b.awaitCopies(name, 2, 0)
			if b.write(fmt.Sprint("pinned/refused", i)) == nil {
				t.Errorf("%+v: a write was acknowledged", fault)
			}
			b.awaitFinding("Bucket cold does not work")
			b.s3.FailNext(1, fault)
			b.must(b.write(fmt.Sprint("pinned/", i)))
			b.awaitCopies(name, 1, 1)
		}
		b.readAll(b.other())
	})
}

func TestBucketLosesObjects(t *testing.T) {
	withBucket(t, 3, func(b *bucketColony) {
		b.must(b.policy("both", "bucket=cold"))
		b.must(b.policy("pinned", "placement=pinned:cold"))
		b.must(b.write("both/f"))
		b.s3.Delete(b.objects()[0])
		var report api.FsckReport
		if b.must(b.Leader().Command("fsck", nil, &report)); report.Missing != 1 {
			t.Errorf("%+v", report)
		}
		b.awaitCopies("both/f", 1, 1)

		b.must(b.write("pinned/f"))
		key := b.objects()[1]
		saved, _ := b.s3.Get(key)
		b.s3.Delete(key)
		if data, err := (sim.Files{Host: b.other()}).Get(b.TB.Context(), "pinned/f"); err == nil {
			t.Errorf("read %d bytes of a missing object", len(data))
		}
		b.awaitFinding("damaged or gone")
		b.s3.Put(key, saved)
		b.awaitHealth()
		b.readAll(b.other())
	})
}

// An object that rots while its chunk is warm must not become the only copy.
func TestBucketRotBeforeOffload(t *testing.T) {
	withBucket(t, 1, func(b *bucketColony) {
		b.must(b.policy("d", "bucket=cold tier=cold after=1m"))
		b.must(b.write("d/f"))
		data, _ := b.s3.Get(b.objects()[0])
		data[100_000] ^= 1
		b.s3.Put(b.objects()[0], data)
		b.awaitCopies("d/f", 0, 1)
		b.readAll(b.Join())
	})
}

func TestBucketMovesSurvivePowerCuts(t *testing.T) {
	withBucket(t, 3, func(b *bucketColony) {
		b.must(b.policy("d", "tier=cold after=1m"))
		for i := range 12 {
			b.must(b.write(fmt.Sprint("d/", i)))
		}
		b.s3.Inject(func(string, string) buckettest.Fault { return buckettest.Fault{Delay: 300 * time.Millisecond} })
		for range 3 {
			n := len(b.objects())
			b.Eventually("an upload", 5*time.Minute, func() bool { return len(b.objects()) > n })
			sim.Sleep(time.Duration(b.Rand.IntN(1000)) * time.Millisecond)
			b.PowerOff(1, 2, 3)
			for _, h := range b.Hosts() {
				b.Start(h.ID)
			}
		}
		for name := range b.files {
			b.awaitCopies(name, 0, 1)
		}
		b.readAll(b.other())
	})
}

func TestBucketKeepsWhatItsBackupNeeds(t *testing.T) {
	withBucket(t, 1, func(b *bucketColony) {
		b.must(b.policy("d", "placement=pinned:cold"))
		b.s3.Put("c/chunks/readme", nil)
		for _, restart := range []bool{false, true} {
			b.must(b.write("d/f"))
			b.must(b.at().Overwrite(b.TB.Context(), "d/f", b.files["d/f"]))
			sim.Sleep(150 * time.Second)
			if restart { // the next leader has to find the garbage in a listing
				b.Stop(1)
				b.Start(1)
				sim.Sleep(70 * time.Second)
			}
			if len(b.objects()) < 3 {
				t.Errorf("deleted before a backup: %q", b.objects())
			}
			b.must(b.Leader().Command("backup.make", handlers.BackupRequest{}, nil))
			if !restart {
				b.await("garbage is deleted", func() bool { return len(b.objects()) == 2 })
			}
		}
		sim.Sleep(70 * time.Second)
		var r api.FsckReport
		b.must(b.Leader().Command("fsck", nil, &r))
		if !r.OK || r.Quarantined == 0 || len(b.objects()) != 2+int(r.Quarantined) {
			t.Errorf("forgotten garbage is not in quarantine: %q, %+v", b.objects(), r)
		}
		b.readAll(b.Join())
	})
}

func TestBucketRestoresColony(t *testing.T) {
	withBucket(t, 3, func(b *bucketColony) {
		b.must(b.policy("both", "copies=2 bucket=cold"))
		b.must(b.policy("tier", "tier=cold after=1m"))
		b.must(b.write("both/f"))
		b.must(b.write("tier/f"))
		b.must(b.Leader().Command("backup.make", handlers.BackupRequest{}, nil))
		// The backup knows neither that one file is overwritten nor that the other one moves.
		b.pause("offsite")
		b.must(b.at().Overwrite(b.TB.Context(), "both/f", make([]byte, 150_000)))
		b.awaitCopies("tier/f", 0, 1)
		sim.Sleep(time.Minute)
		source := b.source()
		b.PowerOff(1, 2, 3)
		b.must(b.Host(1).ReadBackup(func(key, value []byte) error {
			if bytes.Contains(value, []byte(buckettest.Credentials.SecretKey)) {
				t.Errorf("%q holds the secret key", key)
			}
			return nil
		}))
		wrong := source
		wrong.Key[0]++
		if _, err := buckets.Recover(b.TB.Context(), wrong); !errors.Is(err, honeyant.Invalid) {
			t.Errorf("a wrong recovery key: %v", err)
		}
		h := b.Rebuild(source)
		b.awaitCopies("both/f", 1, 1)
		b.awaitHealth()
		b.readAll(h)
		b.must(b.write("both/new"))
		var report api.FsckReport
		if b.must(h.Command("fsck", nil, &report)); !report.OK {
			t.Errorf("%+v", report)
		}
		b.must(b.Admits(h.ID + 1))
	})
}

func TestBucketRestoresMember(t *testing.T) {
	withBucket(t, 1, func(b *bucketColony) {
		b.must(b.policy("d", "placement=pinned:cold"))
		b.must(b.write("d/f"))
		b.must(b.write("local"))
		b.must(b.Leader().Command("backup.make", handlers.BackupRequest{}, nil))
		source := b.source()
		b.Stop(1)
		b.Host(1).LoseMetadata()
		for range 2 {
			b.must(b.Host(1).RestoreFromBucket(source))
		}
		b.Start(1)
		b.readAll(b.Leader())
	})
}

// A colony that was believed dead must not delete what its restored copy reads, nor the reverse.
func TestBucketWithTwoColonies(t *testing.T) {
	withBucket(t, 1, func(b *bucketColony) {
		b.must(b.policy("d", "placement=pinned:cold"))
		b.must(b.write("d/0"))
		b.must(b.write("d/1"))
		b.must(b.Leader().Command("backup.make", handlers.BackupRequest{}, nil))
		hosts := []*sim.Host{b.Host(1), b.Rebuild(b.source())}
		for i, h := range hosts {
			h.Volume()
			b.must(sim.Files{Host: h}.Overwrite(b.TB.Context(), fmt.Sprint("d/", i), make([]byte, 150_000)))
		}
		sim.Sleep(150 * time.Second)
		for _, h := range hosts {
			b.must(h.Command("backup.make", handlers.BackupRequest{}, nil))
		}
		sim.Sleep(90 * time.Second)
		var s api.Status
		if b.must(hosts[0].Command("status", nil, &s)); len(b.objects()) != 4 || !strings.Contains(s.Buckets[0].Problem, "was restored") {
			t.Errorf("%q, %+v", b.objects(), s.Buckets)
		}
	})
}

func TestBucketRefusals(t *testing.T) {
	withBucket(t, 1, func(b *bucketColony) {
		b.s3.Put("used/photo.jpg", nil)
		b.s3.Put("theirs/honeyant.json", []byte(`{"format":1,"cluster":"other","id":"x"}`))
		for want, change := range map[string]func(*api.BucketRequest){
			"refuses the key":   func(r *api.BucketRequest) { r.Credentials.AccessKey = "wrong" },
			"does not exist":    func(r *api.BucketRequest) { r.Location.Bucket = "typo" },
			"not empty":         func(r *api.BucketRequest) { r.Location.Prefix = "used/" },
			"another colony":    func(r *api.BucketRequest) { r.Location.Prefix = "theirs/" },
			"another bucket":    func(r *api.BucketRequest) { r.Location.Prefix = "second/" },
			"cannot name":       func(r *api.BucketRequest) { r.Name = "s3" },
			"cannot be changed": func(r *api.BucketRequest) { r.Plain = true },
		} {
			req := coldBucket
			change(&req)
			if err := b.Leader().Command("store.add", req, nil); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		for _, words := range []string{"tier=typo", "tier=s1", "after=3d", "tier=cold after=0", "bucket=cold copies=1", "bucket="} {
			if err := b.policy("d", words); !errors.Is(err, honeyant.Invalid) {
				t.Errorf("%s: %v", words, err)
			}
		}
		// Adding it again repairs the marker and keeps the key.
		b.must(b.policy("d", "placement=pinned:cold"))
		b.must(b.write("d/f"))
		b.s3.Delete("c/honeyant.json")
		b.must(b.Leader().Command("store.add", coldBucket, nil))
		source := b.source()
		b.PowerOff(1)
		b.Rebuild(source)
		b.readAll(b.Leader())
	})
}

// Deleting an archive, or taking it out of the trash, must not download it.
func TestBucketPolicyOutlivesItsDirectory(t *testing.T) {
	withBucket(t, 1, func(b *bucketColony) {
		awaitTrash(b.Cluster)
		b.must(b.policy("d", "placement=pinned:cold"))
		b.must(b.write("d/f"))
		remove := func() {
			b.must(b.at().Remove(b.TB.Context(), "d/f"))
			b.must(b.Leader().Volume().Rmdir(b.TB.Context(), honeyant.RootIno, "d"))
			sim.Sleep(90 * time.Second)
		}
		undelete := func() { b.must(b.Leader().Command("trash.undelete", trash.Wanted{Path: "d"}, nil)) }
		// The scrub downloads one object in a hundred, deleted or not.
		b.must(b.Leader().Command("worker.pause", handlers.WorkerRequest{Name: "scrub"}, nil))
		b.s3.Inject(func(_, key string) buckettest.Fault {
			if strings.Contains(key, "chunks/") {
				t.Errorf("a request for %s", key)
			}
			return buckettest.Fault{}
		})
		remove()
		undelete()
		sim.Sleep(time.Minute)
		remove()
		fsck(b.Cluster)
		b.s3.Inject(nil)
		b.await("the bucket is removed", func() bool { return b.Leader().Command("store.rm", api.StoreRequest{Store: "cold"}, nil) == nil })
		undelete()
		b.awaitCopies("d/f", 1, 0)
		b.readAll(b.Leader())
	})
}

func TestMovesSpareStalledDisksAndShowInStatus(t *testing.T) {
	withBucket(t, 3, func(b *bucketColony) {
		b.Host(3).Machine.Store(&alerts.Facts{DiskAll: 1 << 40, DiskLow: 1 << 39, DiskStall: 0.8})
		b.must(b.policy("d", "placement=pinned:cold"))
		for i := range 12 {
			b.must(b.write(fmt.Sprint("d/", i)))
		}
		sim.Sleep(30 * time.Second)
		b.must(b.policy("d", "placement=spread"))
		for name := range b.files {
			b.awaitCopies(name, 2, 0)
		}
		if used := status(b.Cluster).Nodes[2].UsedBytes; used >= 150_000 {
			t.Errorf("the stalled machine holds %d bytes", used)
		}
		b.Host(3).Disk.Slow(50 * time.Millisecond)
		b.must(b.Leader().Command("node.label", handlers.LabelRequest{Node: "n3", Zone: "attic"}, nil))
		b.Eventually("status shows the move", time.Minute, func() bool { s := status(b.Cluster).Balance; return s.Bytes > 0 && s.ETASeconds > 0 })
		b.await("it ends", func() bool { s := status(b.Cluster); return s.Balance.Bytes == 0 && s.Nodes[2].UsedBytes >= 12*150_000 })
	})
}
