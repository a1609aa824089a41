package sim_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/test/sim"
)

// Promise 7: a writer never gets ENOSPC for space that a nightly snapshot holds.
func TestNightsYieldToWriters(t *testing.T) {
	const files, size = 40, 1 << 20
	ctx, data := context.Background(), make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(data)
	for name, renew := range map[string]func(c *sim.Cluster, path string){
		"deleted": func(c *sim.Cluster, path string) {
			on := sim.Files{Host: c.Host(1)}
			mustAll(c, on.Remove(ctx, path), on.Create(ctx, path, data))
		},
		"overwritten": func(c *sim.Cluster, path string) {
			mustAll(c, sim.Files{Host: c.Host(1)}.Overwrite(ctx, path, data))
		},
	} {
		t.Run(name, func(t *testing.T) {
			sim.Run(t, sim.Options{Nodes: 1, Capacity: 64 << 20}, func(c *sim.Cluster) {
				awaitTrash(c)
				var planned []snapshot.Schedule
				mustAll(c, c.Leader().Command("snapshot.schedules", nil, &planned))
				if len(planned) != 1 || planned[0].Path != "/" || planned[0].Every != snapshot.Nightly || planned[0].Keep != "7" {
					c.TB.Fatalf("a new colony has the schedules %+v", planned)
				}
				for n := range files {
					mustAll(c, sim.Files{Host: c.Host(1)}.Create(ctx, fmt.Sprint(n), data))
				}
				again := snapshot.ScheduleRequest{Schedule: planned[0], Remove: true} // a new schedule is due at once
				mustAll(c, c.Leader().Command("snapshot.plan", again, nil))
				again.Remove = false
				mustAll(c, c.Leader().Command("snapshot.plan", again, nil))
				c.Eventually("a night", time.Minute, func() bool { return len(snapshots(c)) == 1 })
				sim.Sleep(10 * time.Second)

				for n := range files {
					renew(c, fmt.Sprint(n))
				}
				c.Eventually("status says that it has given way", 2*time.Minute, func() bool {
					return slices.ContainsFunc(status(c).Findings, func(f api.Finding) bool { return f.Key == "snapshot/room" })
				})
				fsck(c)
			})
		})
	}
}
