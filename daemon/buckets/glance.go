package buckets

// An idle colony sends a bucket nothing, and would call it a copy for an hour after it was emptied.
// So the leader reads its marker every few minutes. That wakes no other machine while the marker is
// as it should be.

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/objects"
)

const glanceEvery = 5 * time.Minute

// Glance checks that a bucket still has its marker, unless that was just seen. If not, Doubt and
// Problem say so. It is for one goroutine.
func (t *Table) Glance(ctx context.Context, id honeyant.StoreID) {
	e := t.entry(id)
	conn := e.conn.Load()
	if conn == nil || conn.config.Guest() || e.failure.Load() != nil || e.disowned.Load() != nil {
		return // probe asks a bucket that has a problem
	}
	proven := conn.proven.Load()
	if proven != nil && time.Since(*proven) < glanceEvery || time.Since(e.glanced) < glanceEvery {
		return
	}
	e.glanced = time.Now()
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	m, err := readMarker(ctx, conn.client)
	if objects.Damaged(err) || err == nil && (m.ID != conn.config.ID || m.Owner != conn.config.Owner) {
		_ = t.Owned(ctx, id) // it records its finding
	}
}

// Rewinds reports whether a restore of an earlier time sees the bucket as it was then, and so none
// of the later uploads.
func (t *Table) Rewinds(ctx context.Context, id honeyant.StoreID) (bool, error) {
	conn, err := t.connect(ctx, t.entry(id))
	if err != nil {
		return false, err
	}
	return mayBeLocked(ctx, conn.client)
}
