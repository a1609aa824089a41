package sim_test

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/test/sim"
)

// Backups that hold only changes, made by two leaders, give back the files as they were at the end.
func TestRestoreFromAChain(t *testing.T) {
	const every = time.Minute
	sim.Run(t, sim.Options{Nodes: 3, Tune: func(c *config.Config) { c.BackupEvery = every }}, func(c *sim.Cluster) {
		ctx, want := c.TB.Context(), map[string][]byte{}
		at := sim.Files{Host: c.Leader()}
		put := func(name string, size int) {
			want[name] = randomBytes(size)
			mustAll(c, at.Put(ctx, name, want[name]))
		}
		backedUp := func() {
			since := time.Now().Add(time.Second)
			c.Eventually("a backup", 10*time.Minute, func() bool {
				sim.Sleep(every / 6)
				b := status(c).Backup
				return b != nil && b.Made.After(since)
			})
		}
		for i := range 150 { // they live in the metadata
			put(fmt.Sprint(i), 4000)
		}
		backedUp()
		for round, changes := range []int{12, 3, 1, 6, 2} {
			if round == 3 {
				first := c.Leader().ID
				c.PowerOff(first)
				at.Host = c.Leader()
				c.Start(first)
				c.Settle()
			}
			for i := range changes {
				names := slices.Sorted(maps.Keys(want))
				old, fresh := names[c.Rand.IntN(len(names))], fmt.Sprint("r", round, "-", i)
				switch c.Rand.IntN(3) {
				case 0:
					put(fresh, []int{100, 3000, 30_000}[c.Rand.IntN(3)])
					continue
				case 1:
					mustAll(c, at.Rename(ctx, old, fresh, false))
					want[fresh] = want[old]
				default:
					mustAll(c, at.Remove(ctx, old))
				}
				delete(want, old)
			}
			backedUp()
		}
		c.Kill(1, 2, 3)
		for _, h := range c.Hosts() {
			h.LoseMetadata()
		}
		if from, err := c.Host(1).Restore(); err != nil || from.Bytes > 100_000 {
			c.TB.Fatalf("restored from %+v: %v", from, err)
		}
		for _, h := range c.Hosts() {
			c.Start(h.ID)
		}
		c.Settle()
		at.Host = c.Host(1)
		names, err := at.List(ctx, "")
		mustAll(c, err)
		got := map[string][]byte{}
		for _, name := range slices.DeleteFunc(names, func(name string) bool { return name[0] == '.' }) {
			got[name], err = at.Get(ctx, name)
			mustAll(c, err)
		}
		if !maps.EqualFunc(got, want, bytes.Equal) {
			c.TB.Errorf("%d files came back, and differ from the %d that there were", len(got), len(want))
		}
	})
}
