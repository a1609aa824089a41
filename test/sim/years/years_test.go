package years

import (
	"flag"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/storage/disk"
	"github.com/honeyant/honeyant/test/sim"
)

var wholeYears = flag.Int("years", 0, "run so many whole years instead of a few short ones")

type calendar struct {
	years, months, days int
	logLines            int           // of a day
	idle                time.Duration // that is measured; it has one backup
}

const (
	workingDay = 10 * time.Second
	rest       = 10 * time.Minute // after which space must be back
	mib        = 1 << 20
)

// cost is one measurement of each year. It may exceed that of the first year by half, and by slack.
type cost struct {
	name  string
	slack float64
	years []float64
}

func (c *cost) add(t testing.TB, value float64) {
	if c.years = append(c.years, value); value > 1.5*c.years[0]+c.slack {
		t.Errorf("%s: %.4g in year %d, and %.4g in the first", c.name, value, len(c.years), c.years[0])
	}
}

func (c *cost) String() string {
	var row strings.Builder
	fmt.Fprintf(&row, "%-36s", c.name)
	for _, value := range c.years {
		fmt.Fprintf(&row, " %7.4g", value)
	}
	return row.String()
}

func TestYears(t *testing.T) {
	cal := calendar{years: 3, months: 2, days: 5, logLines: 50, idle: 10 * time.Minute}
	if *wholeYears > 0 {
		cal = calendar{years: *wholeYears, months: 12, days: 30, logLines: 8, idle: time.Hour}
	}
	tune := func(c *config.Config) { c.BackupEvery = cal.idle }
	sim.Run(t, sim.Options{Tune: tune}, func(c *sim.Cluster) {
		var (
			space     = &cost{name: "stored bytes for each live one", slack: 1} // the fixed part is large in short years
			metadata  = &cost{name: "bytes of metadata for each file"}
			memory    = &cost{name: "heap of three daemons, MiB", slack: 12} // caches fill up to their caps
			start     = &cost{name: "start on a hard disk, s", slack: 0.5}
			sent      = &cost{name: "idle: MiB sent", slack: 0.5} // a backup below 256 KiB is a full one
			allocated = &cost{name: "idle: MiB allocated"}
		)
		b := newBusiness(c)
		for year := range cal.years {
			newYear := time.Now().AddDate(1, 0, 0)
			b.year(cal, honeyant.NodeID(year%3+1))

			c.Eventually("an empty trash", time.Hour, func() bool { sim.Sleep(time.Minute); return b.status().Bytes.Trash == 0 })
			sim.Sleep(rest)
			live, stored := 2*b.liveBytes(), b.storedBytes()
			if space.add(t, float64(stored)/float64(live)); stored > live*3/2+3*4*mib {
				t.Errorf("year %d: three stores hold %d bytes for %d live ones", year+1, stored, live)
			}
			bytes, allocations := b.idle(cal.idle)
			sent.add(t, bytes/mib)
			allocated.add(t, allocations/mib)
			heap, _ := daemonMemory()
			memory.add(t, heap/mib)
			start.add(t, b.startAfterPowerCut(honeyant.NodeID((year+1)%3+1)).Seconds())
			metadata.add(t, float64(b.metadataBytes())/float64(len(b.files)))

			sim.Sleep(time.Until(newYear))
			for _, h := range c.Hosts() {
				c.Start(h.ID)
			}
			b.recover()
		}
		t.Logf("%d days, %d files, %d MiB:\n%s\n%s\n%s\n%s\n%s\n%s", b.today, len(b.files), b.liveBytes()/mib, space, metadata, memory, start, sent, allocated)

		b.work(1)
		b.verify("")
		b.verify(path.Join(honeyant.SnapshotDir, snapshotName(b.today)))
		var report api.FsckReport
		if b.must(c.Leader().Command("fsck", nil, &report)); !report.OK {
			t.Errorf("fsck: %+v", report)
		}
	})
}

// year works through the months. One machine has all of the year's trouble, so that the others show
// what a long uptime costs.
func (b *business) year(cal calendar, unlucky honeyant.NodeID) {
	for month := range cal.months {
		for range cal.days {
			b.work(cal.logLines)
			sim.Sleep(workingDay)
		}
		b.rotateLogs()
		switch month % 6 {
		case 0:
			b.c.PowerOff(unlucky)
			b.c.Start(unlucky)
			b.recover()
		case 3:
			b.c.Stop(unlucky)
			b.c.Start(unlucky)
			b.recover()
		}
		if month == cal.months/2-1 {
			b.replaceDisk(unlucky)
		}
	}
}

func (b *business) replaceDisk(id honeyant.NodeID) {
	stores := b.c.Leader().Node().Map().Stores
	old := stores[slices.IndexFunc(stores, func(s honeyant.Store) bool { return s.Node == id && s.State != honeyant.StoreRemoved })]
	swapped := time.Now()
	b.c.Stop(id)
	b.c.Host(id).Disk.SwapStore(disk.NewMemory(0))
	b.c.Start(id)
	b.recover()
	b.must(b.c.Leader().Command("store.rm", api.StoreRequest{Store: old.ID.String()}, nil))
	b.recover()
	for _, one := range b.backups() {
		if one.Made.Before(swapped.Add(-time.Second)) && one.Copies > 2 {
			b.c.TB.Errorf("a backup counts its copy on the old disk: %+v", one)
		}
	}
}

func (b *business) status() (s api.Status) {
	b.must(b.c.Leader().Command("status", nil, &s))
	return s
}

// recover waits until a machine may fail again.
func (b *business) recover() {
	b.c.Settle()
	for _, h := range b.c.Hosts() {
		h.Volume()
	}
	b.c.Eventually("a spare machine", 30*time.Minute, func() bool {
		sim.Sleep(5 * time.Second)
		s := b.status()
		return s.CanLose == 1 && s.Chunks.UnderReplicated == 0
	})
}
