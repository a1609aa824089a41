package maintenance

import (
	"context"
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// ownChunks names the chunks that one job writes, one at a time. It uses the number of a session
// that is over, so nobody else may commit what a crash leaves on the stores (rule 10). Only busy is
// safe for concurrent use.
type ownChunks struct {
	session     honeyant.SessionID
	incarnation uint32
	next        uint64

	writing atomic.Pointer[honeyant.ChunkID]
}

// begin returns the ID of a new chunk, which is busy until end is called.
func (o *ownChunks) begin(ctx context.Context, m meta.Doer) (honeyant.ChunkID, error) {
	if o.session == 0 {
		s, err := meta.Do(ctx, m, &meta.OpenSession{Name: "the leader's own chunks"})
		if err != nil {
			return honeyant.ChunkID{}, err
		}
		if _, err := meta.Do(ctx, m, &meta.CloseSession{Session: s.Session}); err != nil {
			return honeyant.ChunkID{}, err
		}
		o.session, o.incarnation = s.Session, s.Incarnation
	}
	o.next++
	id := honeyant.NewChunkID(o.incarnation, o.session, o.next)
	o.writing.Store(&id)
	return id, nil
}

func (o *ownChunks) end() { o.writing.Store(nil) }

// busy reports whether stores may hold a chunk that the metadata will list soon.
func (o *ownChunks) busy(id honeyant.ChunkID) bool {
	writing := o.writing.Load()
	return writing != nil && *writing == id
}
