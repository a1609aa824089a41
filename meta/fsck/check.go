// Package fsck verifies that the metadata is consistent. It compares link counts with names, and
// extents with sizes and chunks. It also checks reference counts, usage, orphans, queued data and
// locks.
//
// Each table is read once, in order. What a record says about another one is a reference, which is
// sorted by its target and checked there: names lead to inodes, inodes to data IDs, and extents to
// chunks. So the time is linear, and the memory is fixed.
package fsck

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Fault is an inconsistency in the metadata.
type Fault struct {
	Volume honeyant.VolumeID
	Object string // inode, chunk or key
	Text   string
}

// String returns the fault as one line.
func (f Fault) String() string { return fmt.Sprintf("volume %d: %s: %s", f.Volume, f.Object, f.Text) }

// Run is RunIn with 200 bytes of memory for each of items, and the system's temporary directory.
func Run(ctx context.Context, db kv.Reader, items int) ([]Fault, error) {
	const itemBytes = 200
	return RunIn(ctx, db, min(max(items, 1), math.MaxInt/itemBytes)*itemBytes, func() (Scratch, error) {
		f, err := os.CreateTemp("", "honeyant-check-")
		if err != nil {
			return nil, err
		}
		if err := os.Remove(f.Name()); err != nil {
			return nil, errors.Join(err, f.Close())
		}
		return f, nil
	})
}

// RunIn lists the faults of db, which must not change meanwhile. It keeps about memory bytes, and
// the rest in files from scratch. An error means that the check was not completed.
func RunIn(ctx context.Context, db kv.Reader, memory int, scratch func() (Scratch, error)) ([]Fault, error) {
	var all []Fault
	r := &reader{Reader: db}
	var volumes []honeyant.VolumeID
	r.scan([]byte{record.TabVolume}, []byte{record.TabVolume + 1}, func(k, _ []byte) bool {
		volumes = append(volumes, honeyant.VolumeID(binary.BigEndian.Uint32(k[1:])))
		return true
	})
	for _, v := range volumes {
		c := checker{ctx: ctx, db: r, v: v, quotas: map[honeyant.QuotaID]record.Charge{}}
		c.run(sorter{memory: memory / 4, create: scratch, fail: r.fail}) // two at a time, with room to grow
		all = append(all, c.faults...)
	}
	switch {
	case ctx.Err() != nil:
		return nil, honeyant.E("meta.Check", honeyant.Interrupted, "", context.Cause(ctx))
	case r.err != nil:
		return nil, r.err
	}
	return all, nil
}

// maxFaults bounds the faults listed for one volume, in case all its metadata is damaged.
const maxFaults = 10_000

// A checker checks one volume.
type checker struct {
	ctx          context.Context
	db           *reader
	v            honeyant.VolumeID
	faults       []Fault
	said, usage  record.Usage                       // recorded, and counted
	quotas       map[honeyant.QuotaID]record.Charge // counted
	savedExtents int                                // found, but not matched with a saved value

	settled bool                     // names and extents must have their policies
	marked  map[honeyant.TreeID]bool // all entries must name the tree

	toInodes, toData, toChunks sorter

	stage       string
	done, total uint64
}

func (c *checker) run(empty sorter) {
	c.toInodes, c.toData, c.toChunks = empty, empty, empty
	c.db.load(record.VolumeKey(record.TabUsage, c.v, 0), c.said.Fields)
	c.settled = c.policiesSettled()
	c.checkTrees()
	c.begin("checking names", c.said.StatFS.Inodes)
	c.scanNames()
	c.scanTrash()
	c.begin("checking inodes", c.said.StatFS.Inodes)
	c.checkInodes()
	c.toInodes.close()
	c.begin("checking extents", c.toData.count)
	c.checkData()
	c.toData.close()
	c.begin("checking chunks", c.said.StatFS.Chunks+c.said.Counts.Dead)
	c.checkChunks()
	c.toChunks.close()
	if c.stopped() {
		return
	}
	c.compareUsage()
	c.compareQuotas()
	c.begin("checking snapshots", 0)
	c.checkViews()
}

// begin starts a stage of about total steps.
func (c *checker) begin(stage string, total uint64) {
	c.stage, c.done, c.total = stage, 0, total
	job.Tell(c.ctx, stage, 0, total)
}

func (c *checker) step() {
	if c.done++; c.done%1024 == 0 {
		job.Tell(c.ctx, c.stage, min(c.done, c.total), c.total)
	}
}

func (c *checker) stopped() bool { return c.db.err != nil || c.ctx.Err() != nil }

func (c *checker) fault(object, format string, args ...any) {
	if len(c.faults) < maxFaults {
		c.faults = append(c.faults, Fault{Volume: c.v, Object: object, Text: fmt.Sprintf(format, args...)})
	}
}

// table calls fn for each record in one of the volume's tables. rest is the key without table and
// volume, and has at least least bytes.
func (c *checker) table(table byte, least int, fn func(rest, value []byte)) {
	c.scan(table, least, func(rest, value []byte) bool {
		fn(rest, value)
		return true
	})
}

// scan is table, until fn returns false.
func (c *checker) scan(table byte, least int, fn func(rest, value []byte) bool) {
	c.db.scan(record.VolumeKey(table, c.v, 0), kv.PrefixEnd(record.VolumeKey(table, c.v, 0)), func(k, value []byte) bool {
		if len(k) < 5+least {
			c.fault(record.KeyString(k), "short key")
			return !c.stopped()
		}
		return !c.stopped() && fn(k[5:], value)
	})
}

func (c *checker) decode(object string, value []byte, fields func(*wire.Codec)) bool {
	err := wire.Unmarshal(value, fields)
	if err != nil {
		c.fault(object, "%v", err)
	}
	return err == nil
}

func (c *checker) compareUsage() {
	if c.said.Counts.Chunks = 0; c.said != c.usage {
		c.fault("usage", "says %+v, counted %+v", c.said, c.usage)
	}
}
