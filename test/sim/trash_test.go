package sim_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/test/sim"
)

func awaitTrash(c *sim.Cluster) {
	c.Eventually("the trash is on", 5*time.Minute, func() bool { return c.Leader().Command("trash.ls", nil, nil) == nil })
	sim.Sleep(3 * time.Second)
}

// emptyTrash frees what was deleted.
func emptyTrash(c *sim.Cluster) {
	if err := c.Leader().Command("trash.empty", nil, nil); err != nil {
		c.TB.Fatal(err)
	}
}

func TestANewColonyHasItsTrashAtOnce(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 1}, emptyTrash)
}

// The power fails on all machines in the middle of a restore. No file is lost or counted twice.
func TestTrashAndQuotaSurviveAPowerCut(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		awaitTrash(c)
		ctx, limit, files := context.Background(), int64(100), sim.Files{Host: c.Host(2)}
		must := func(err error) {
			if c.TB.Helper(); err != nil {
				c.TB.Fatal(err)
			}
		}
		must(files.Mkdir(ctx, "q"))
		must(c.Host(3).Command("quota.set", api.QuotaRequest{PathRequest: api.PathRequest{Path: "q", InVolume: true}, Files: &limit}, nil))
		made := fill(c, 2, "q/f", int(limit), 10_000)
		for p := range made {
			must(files.Remove(ctx, p))
		}
		sim.Sleep(3 * time.Minute) // reclaim has had its turn

		leader, ended := c.Leader(), make(chan error)
		for _, h := range c.Hosts() {
			h.Disk.Slow(5 * time.Millisecond)
		}
		go func() { ended <- leader.Command("trash.undelete", trash.Wanted{Path: "q"}, nil) }()
		sim.Sleep(30 * time.Millisecond)
		c.PowerOff(1, 2, 3)
		c.TB.Log("the first restore:", <-ended)
		for _, h := range c.Hosts() {
			h.Disk.Undo()
			c.Start(h.ID)
		}
		c.Settle()
		if err := c.Host(2).Command("trash.undelete", trash.Wanted{Path: "q"}, nil); !errors.Is(err, honeyant.NotExist) {
			must(err)
		}
		same(c, 3, made)
		if err := files.Create(ctx, "q/more", nil); !errors.Is(err, honeyant.Quota) {
			c.TB.Errorf("one file too many: %v", err)
		}
		fsck(c)
	})
}

// Promise 7: a writer never gets ENOSPC for space that the trash holds.
func TestTrashYieldsToWriters(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 1, Capacity: 64 << 20}, func(c *sim.Cluster) {
		awaitTrash(c)
		files, data := sim.Files{Host: c.Host(1)}, make([]byte, 1<<20)
		rand.NewChaCha8([32]byte{}).Read(data)
		for round := range 2 {
			for n := range 40 {
				if err := files.Create(context.Background(), fmt.Sprint(n), data); err != nil {
					c.TB.Fatalf("round %d, file %d: %v", round, n, err)
				}
			}
			sim.Sleep(2 * time.Minute)
			for n := range 40 {
				if err := files.Remove(context.Background(), fmt.Sprint(n)); err != nil {
					c.TB.Fatal(err)
				}
			}
			sim.Sleep(2 * time.Minute)
			var l trash.Listing
			if err := c.Leader().Command("trash.ls", nil, &l); err != nil || l.Files < 40 || l.Files > 60 {
				c.TB.Errorf("round %d: the trash has %d files: %v", round, l.Files, err)
			}
		}
		fsck(c)
	})
}

// A full directory costs only the deleted files that lie on its stores.
func TestAShortagePurgesOnlyWhatHelps(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 2, Capacity: 32 << 20}, func(c *sim.Cluster) {
		awaitTrash(c)
		ctx, files, data := context.Background(), sim.Files{Host: c.Host(1)}, make([]byte, 1<<20)
		rand.NewChaCha8([32]byte{}).Read(data)
		must := func(err error) {
			if err != nil {
				c.TB.Fatal(err)
			}
		}
		for n, dir := range []string{"photos", "edge"} {
			must(files.Mkdir(ctx, dir))
			must(c.Leader().Command("policy.set", handlers.PolicyRequest{Path: dir, InVolume: true, Set: []string{fmt.Sprintf("placement=pinned:s%d", n+1)}}, nil))
			must(files.Create(ctx, dir+"/old", data))
			must(files.Remove(ctx, dir+"/old"))
		}
		for n := 0; ; n++ {
			began := time.Now()
			if err := files.Create(ctx, fmt.Sprint("edge/", n), data); errors.Is(err, honeyant.NoSpace) {
				break
			} else if err != nil || n > 40 {
				c.TB.Fatalf("file %d, after %v: %v", n, time.Since(began), err)
			}
		}
		sim.Sleep(time.Minute)
		began := time.Now()
		if err := files.Create(ctx, "edge/more", make([]byte, 8<<20)); !errors.Is(err, honeyant.NoSpace) || time.Since(began) > 20*time.Second {
			c.TB.Errorf("a write waited %v for the trash: %v", time.Since(began), err)
		}
		var l trash.Listing
		must(c.Leader().Command("trash.ls", handlers.TrashRequest{Limit: 9}, &l))
		if l.Files != 1 || l.Entries[0].Path != "/photos/old" || l.Evicted.IsZero() {
			c.TB.Errorf("the trash has %+v", l)
		}
	})
}
