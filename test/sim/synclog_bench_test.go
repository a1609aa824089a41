package sim_test

import (
	"crypto/rand"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/test/sim"
)

// BenchmarkCommit commits on a machine that only mounts. A store's sync takes 1 ms, so the time
// counts the waits for disks. cpu-ns/op is that of all four nodes.
func BenchmarkCommit(b *testing.B) {
	for _, kind := range []struct {
		name    string
		prepare func(c *sim.Cluster) (commit func() error)
	}{
		{"open", func(c *sim.Cluster) func() error {
			d, page, off := newDatabase(c, 4), make([]byte, 8192), int64(0)
			return func() error {
				off = (off + 8192) % (1 << 20)
				rand.Read(page)
				if _, err := d.f.WriteAt(c.TB.Context(), page, off, vfs.WriteFlags{}); err != nil {
					return err
				}
				return d.f.Fsync(c.TB.Context(), true)
			}
		}},
		{"rewritten", func(c *sim.Cluster) func() error {
			d := newDatabase(c, 4)
			return func() error { d.rewritePage(0, 1); return d.f.Fsync(c.TB.Context(), true) }
		}},
		{"journal", func(c *sim.Cluster) func() error {
			j := newJournaled(c, 4)
			j.warm()
			return func() error { j.acked = nil; return j.transaction() }
		}},
		{"reopened", func(c *sim.Cluster) func() error {
			y, v := newTally(c), c.Host(4).Volume()
			return func() error { return y.count(c.TB.Context(), 4, v) }
		}},
	} {
		b.Run(kind.name, func(b *testing.B) {
			c := sim.InRealTime(b, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")})
			commit := kind.prepare(c)
			c.Eventually("a sync log", time.Minute, func() bool { mustAll(c, commit()); return len(logsOn(c)) > 0 })
			before := processorTime(c)
			b.ReportAllocs()
			for b.Loop() {
				mustAll(c, commit())
			}
			b.ReportMetric(float64(processorTime(c)-before)/float64(b.N), "cpu-ns/op")
		})
	}
}

func processorTime(c *sim.Cluster) time.Duration {
	var used syscall.Rusage
	mustAll(c, syscall.Getrusage(syscall.RUSAGE_SELF, &used))
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
