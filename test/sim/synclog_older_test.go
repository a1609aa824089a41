package sim_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/test/sim"
)

// dropCells rewrites a machine's copy of restartLog's log as level 3 stored it: each record is in
// one piece, without the cells that show damage (doc/format/synclog.md).
func dropCells(c *sim.Cluster, id honeyant.NodeID) {
	const records, sector, cell, cellContent = 5, 4096, 512, 500
	fs := c.Host(id).Disk.Chunks()
	names, err := fs.List()
	mustAll(c, err)
	f, err := fs.Open(names[slices.IndexFunc(names, func(name string) bool { return strings.HasSuffix(name, ".sync") })])
	mustAll(c, err)
	log := make([]byte, records*sector)
	_, err = f.ReadAt(log, 0)
	mustAll(c, err)
	for record := range slices.Chunk(log, sector) {
		var joined []byte
		for one := range slices.Chunk(record, cell) {
			joined = append(joined, one[:cellContent]...)
		}
		clear(record[copy(record, joined):])
	}
	_, err = f.WriteAt(log, 0)
	mustAll(c, err, f.Truncate(int64(len(log))), f.Sync(), f.Close())
}

// The first copy is damaged. The log is replayed from the other, or given up if that is too.
func TestLogOfLevel3IsReplayedOrGivenUp(t *testing.T) {
	for name, lost := range map[string]bool{"replayed": false, "given up": true} {
		t.Run(name, func(t *testing.T) {
			withLog(t, func(c *sim.Cluster, d *database, damaged, other, third honeyant.NodeID) {
				c.PowerOff(1, 2, 3)
				dropCells(c, damaged)
				dropCells(c, other)
				flipInLog(c, damaged, 100)
				if lost {
					flipInLog(c, other, 100)
				}
				c.Start(damaged)
				c.Start(third)
				d.waits(third)
				c.Start(other)
				if lost {
					d.acked, d.tried = d.committed, d.committed
				}
				d.check(third, databasePath)
				wantLogLost(c, lost)
			})
		})
	}
}
