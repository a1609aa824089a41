package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
)

// ownReads bounds the threads that read from one local store.
const ownReads = 32

// ownStore is the client's state for a local store, whose disk may hang like another node's [P4].
type ownStore struct {
	reads *syncx.StallGuard
	// Reads give up much sooner than writes, so a slow read must not cost a chunk its replica.
	slowRead, slowWrite atomicTime
	stuckWrites         atomic.Int32 // that have timed out, and not ended
}

// atomicTime is when something last happened. Safe for concurrent use.
type atomicTime struct{ at atomic.Pointer[time.Time] }

func (m *atomicTime) note() { m.at.Store(new(time.Now())) }

func (m *atomicTime) within(d time.Duration) bool {
	at := m.at.Load()
	return at != nil && time.Since(*at) < d
}

// own returns a local store's entry, and creates it if needed.
func (c *Client) own(id honeyant.StoreID) *ownStore {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.stores[id]
	if s == nil {
		s = &ownStore{reads: syncx.NewStallGuard(ownReads)}
		c.stores[id] = s
	}
	return s
}

// readsHang reports whether a read is overdue now, or was recently.
func (s *ownStore) readsHang(recently time.Duration) bool {
	return s.reads.Hangs() || s.slowRead.within(recently)
}

// writesHang is the same for writes.
func (s *ownStore) writesHang(recently time.Duration) bool {
	return s.stuckWrites.Load() > 0 || s.slowWrite.within(recently)
}

// local reads from a local store. limit bounds each wait for the next batch of frames.
func (rd *reading) local(ctx context.Context, s ChunkStore, rep honeyant.Replica, limit time.Duration) error {
	if end, ok := ctx.Deadline(); ok { // to watch ctx would wake a thread of the mount
		limit = min(limit, max(time.Until(end), rd.c.o.First))
	}
	own := rd.c.own(rep.Store)
	began := time.Now()
	err := own.reads.Do(limit, func(caller *syncx.StallCaller) error { return rd.localBatches(s, rep, caller) })
	if time.Since(began) >= rd.c.o.First {
		own.slowRead.note()
	}
	if errors.Is(err, syncx.ErrHangs) {
		return unavailable("replica.Read", rd.c.o.Self, err)
	}
	return err
}

// localBatches reads through a buffer of its own, which the disk may still fill when the caller has
// gone. That is small enough to stay in the processor's cache.
func (rd *reading) localBatches(s ChunkStore, rep honeyant.Replica, caller *syncx.StallCaller) error {
	if err := admit(s, rd.r.incarnation); err != nil {
		return err
	}
	if e, ok := s.(expecter); ok && len(rd.p) > readBatch {
		first, n := rd.frames()
		e.Expect(rd.ref.ID, rep.Generation, first, n)
	}
	buf := readPool.Get().(*[readBatch]byte)
	defer readPool.Put(buf)
	for done := 0; done < len(rd.p); {
		off := int(rd.off) + done
		batch := buf[:min(len(rd.p)-done, readBatch-off%honeyant.FrameSize)]
		n, err := s.ReadAt(rd.ref.ID, rep.Generation, batch, uint32(off))
		if err != nil && err != io.EOF {
			return err
		}
		if n < len(batch) {
			return honeyant.E("replica.Read", honeyant.Corrupt, rd.ref.ID.String(), fmt.Errorf("%s ends at %d", rep.Store, off+n))
		}
		if err := caller.With(func() { copy(rd.p[done:], batch) }); err != nil {
			return err
		}
		done += n
	}
	return nil
}
