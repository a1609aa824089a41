package sim_test

import (
	"math"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

const billedMonth = 730 * time.Hour

// withBill runs a test on a colony with default settings, and a far bucket at Amazon's prices.
func withBill(t *testing.T, test func(*farColony)) {
	s3, near := buckettest.New(), ids(1, 2, 3)
	if testing.Short() {
		near = ids(1)
	}
	s3.Play(buckettest.Provider{Versions: true}) // deletions cost more there
	sim.Run(t, sim.Options{Nodes: len(near), Buckets: s3}, func(c *sim.Cluster) {
		f := &farColony{bucketColony: &bucketColony{c, s3, map[string][]byte{}}, place: "cold", near: near}
		table, err := advice.Builtin()
		f.must(err)
		amazon, err := table.Find("ec2/s3-standard")
		f.must(err)
		add := coldBucket
		add.Prices = &amazon
		f.must(c.Leader().Command("store.add", add, nil))
		f.start("/", "")
		test(f)
	})
}

// bill counts the requests that reach the server during work, and prices a month of it.
func (f *farColony) bill(work func()) api.BucketCost {
	var mu sync.Mutex
	var u bucket.Usage
	f.s3.Inject(func(method, key string) buckettest.Fault {
		mu.Lock()
		defer mu.Unlock()
		if method == http.MethodPut || key == "" {
			u.Writes++
		} else if method != http.MethodDelete {
			u.Reads++
		}
		return buckettest.Fault{Delay: 2 * farDelay}
	})
	began, before := time.Now(), status(f.Cluster).Buckets[0]
	work()
	f.connect()
	downloaded := status(f.Cluster).Buckets[0].Usage.Downloaded - before.Usage.Downloaded
	mu.Lock()
	defer mu.Unlock()
	times := int64(billedMonth / time.Since(began))
	cost := before.Prices.UsageCost(bucket.Usage{Writes: times * u.Writes, Reads: times * u.Reads, Downloaded: times * downloaded})
	f.TB.Logf("%d writes, %d reads and %d bytes downloaded in %v; a month: %v", u.Writes, u.Reads, downloaded, time.Since(began), cost)
	return cost
}

// lightUse appends a line to a log each second, and commits two pages of a database every ten.
func (f *farColony) lightUse(d time.Duration) {
	const page, pages = 4096, 256
	ctx, v := f.TB.Context(), f.Leader().Volume()
	open := map[string]*vfs.File{}
	write := func(name string, offset, size int) {
		if open[name] == nil {
			var err error
			_, open[name], err = v.Create(ctx, vfs.NewNode{Parent: honeyant.RootIno, Name: name, Mode: honeyant.ModeFile | 0o644}, vfs.OpenFlags{Write: true}, false)
			f.must(err)
		}
		data := randomBytes(size)
		_, err := open[name].WriteAt(ctx, data, int64(offset), vfs.WriteFlags{})
		f.must(err)
		overwritten := copy(f.files[name][offset:], data)
		f.files[name] = append(f.files[name], data[overwritten:]...)
	}
	if len(f.files) == 0 {
		write("log", 0, 2*page) // too large for the metadata
		write("db", 0, pages*page)
	}
	for second := range int(d / time.Second) {
		write("log", len(f.files["log"]), 100)
		if second%10 == 0 {
			write("journal", 0, 2*page)
			f.must(open["journal"].Fsync(ctx, true))
			write("db", 0, page)
			write("db", f.Rand.IntN(pages)*page, page)
			f.must(open["db"].Fsync(ctx, true))
		}
		sim.Sleep(time.Second)
	}
	for _, file := range open {
		f.must(file.Fsync(ctx, false))
		f.must(file.Release(ctx, 0))
	}
}

func TestFarBillOfLightUse(t *testing.T) {
	withBill(t, func(f *farColony) {
		span := time.Hour
		if testing.Short() {
			span = 10 * time.Minute
		}
		f.lightUse(150 * time.Second)
		cost := f.bill(func() { f.lightUse(span) })
		if cost.Requests.Amount >= 1 || cost.Egress.Amount >= 0.75 {
			t.Error("too expensive")
		}
		p := status(f.Cluster).Buckets[0].Projected // it takes 20 minutes
		if !testing.Short() && (p == nil || math.Abs(p.Requests.Amount-cost.Requests.Amount) > 0.1) {
			t.Errorf("status projects %v", p)
		}
		f.awaitCurrent()
		f.readAll(f.destroyNear())
	})
}

func TestFarBillOfAnIdleColony(t *testing.T) {
	withBill(t, func(f *farColony) {
		span := 2 * time.Hour
		if testing.Short() {
			span = time.Hour
		}
		f.lightUse(10 * time.Second)
		sim.Sleep(15 * time.Minute)
		if cost := f.bill(func() { sim.Sleep(span) }); cost.Total.Amount >= 0.10 {
			t.Error("too expensive")
		}
		if p := status(f.Cluster).Buckets[0].Projected; p == nil || p.Total.Amount >= 0.10 {
			t.Errorf("status projects %v", p)
		}
	})
}
