package maintenance

// An incomplete point must not take the place of the last complete one, which may have the only
// sound version of a file. Most points are not kept, and their copy of the state is gone. So that
// point is read back and entered into the catalog, before the incomplete one is listed (J16).

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/objects"
	"github.com/honeyant/honeyant/storage/retention"
)

// labelPause lies between a late label and the next point. A locked bucket is read by whole seconds
// of its server's clock, and one of them must show the labelled point as the newest.
const labelPause = time.Second

// pinComplete keeps the newest listed point of a place, and returns it. If that cannot be restored,
// it pins the newest kept point that can, and returns nil.
func (a *archivist) pinComplete(ctx context.Context, m *honeyant.Map, place honeyant.FarPlace) (*backup.Point, error) {
	list, err := backup.Load(ctx, a.s.o.Meta)
	if err != nil {
		return nil, err
	}
	all, err := retention.Load(ctx, a.s.o.Meta)
	if err != nil {
		return nil, err
	}
	days, err := retention.Days(ctx, a.s.o.Meta)
	if err != nil {
		return nil, err
	}
	newest, kept := list.PointAt(place), all.In(place)
	if newest != nil && newest.Stands(m) && !slices.Contains(kept.Numbers(), newest.Number) {
		err := a.add(ctx, list, place, days, func(p *retention.Point, marking *retention.Marking) error {
			p.Pinned = true
			return a.markListed(ctx, list.Chain(newest.Number), newest.Stores, marking)
		})
		if err == nil && place.Bucket != 0 {
			err = wait.For(ctx, labelPause)
		}
		if !errors.Is(err, errUnreadablePoint) {
			return newest, err
		}
		a.s.o.Log.Warn("the last complete recovery point is damaged", "place", place, "error", err)
	}
	whole := kept.Restorable(m)
	if len(whole) == 0 {
		return nil, nil
	}
	last := whole[len(whole)-1].Number
	if newest != nil && newest.Number != last {
		newest = nil
	}
	return newest, a.save(ctx, place, kept.Pin(last))
}

// unpin follows a complete point. The older ones then thin out as usual.
func (a *archivist) unpin(ctx context.Context, place honeyant.FarPlace) error {
	all, err := a.s.o.Past.Points()
	kept := all.In(place)
	if err != nil || !slices.ContainsFunc(kept, func(p retention.Point) bool { return p.Pinned }) {
		return err
	}
	if err := retention.SetGap(ctx, a.s.o.Meta, place, nil); err != nil {
		return err
	}
	return a.save(ctx, place, kept.Pin(0))
}

// markListed enters the file data of a listed point.
func (a *archivist) markListed(ctx context.Context, chain []backup.Kept, stores []honeyant.StoreID, marking *retention.Marking) error {
	var numbers []uint32
	replicas := map[honeyant.ChunkID][]honeyant.Replica{}
	for _, link := range chain {
		numbers = append(numbers, link.Number)
		for _, ref := range link.Refs {
			replicas[ref.ID] = ref.Replicas
		}
	}
	if len(chain) == 0 {
		return errUnreadablePoint
	}
	locate := func(id honeyant.ChunkID) ([]honeyant.Replica, error) { return replicas[id], nil }
	return a.s.pastAudit.readPoint(ctx, chain[0].Holds.Incarnation, numbers, locate, func(c *meta.ChunkInfo) error {
		r, there := farCopy(c, stores)
		if !there {
			return nil
		}
		if inFarZone(a.s.o.Map(), r.Store) { // a copy that no policy wanted was freed after the point
			now, err := a.s.pastAudit.chunkNow(ctx, c.ID)
			if err != nil || !lists(now, r) && !a.s.o.Past.Needs(c.ID, r) {
				return err
			}
		}
		return marking.Add(ctx, c.ID, r)
	})
}

var errUnreadablePoint = errors.New("its metadata is missing or damaged")

// readPoint reads the metadata of a point from the stores, and passes its live chunks to each, in
// order and without their policies. They count only if it returns nil.
func (pa *PastAuditor) readPoint(ctx context.Context, incarnation uint32, chain []uint32, locate func(honeyant.ChunkID) ([]honeyant.Replica, error), each func(*meta.ChunkInfo) error) error {
	stores := struct {
		Chunks
		Data
	}{pa.s.o.Chunks, pa.s.o.Data}
	table := record.VolumeKey(record.TabChunk, pa.s.o.Volume, 0)
	var refused error
	found, err := backup.OpenKept(ctx, stores, incarnation, chain, locate)
	if err == nil {
		err = found.Read(func(key, value []byte) error {
			id, isChunk := bytes.CutPrefix(key, table)
			if !isChunk || len(id) != len(honeyant.ChunkID{}) {
				return nil
			}
			var c record.Chunk
			if err := wire.Unmarshal(value, c.Fields); err != nil || c.Count == 0 {
				return err
			}
			refused = each(&meta.ChunkInfo{ID: honeyant.ChunkID(id), Sum: c.Sum, Count: c.Count, Replicas: c.Replicas})
			return refused
		})
	}
	if refused == nil && ctx.Err() == nil && lostReplica(err) {
		return errors.Join(errUnreadablePoint, err)
	}
	return err
}

// lostReplica reports whether a store has answered that it lacks a sound copy.
func lostReplica(err error) bool {
	return !errors.Is(err, honeyant.Unavailable) && (objects.Damaged(err) || errors.Is(err, honeyant.Stale))
}

// chunkNow returns a chunk as the applied state has it, dead or alive, or nil.
func (pa *PastAuditor) chunkNow(ctx context.Context, id honeyant.ChunkID) (*meta.ChunkInfo, error) {
	r, err := meta.Do(ctx, pa.s.withoutQuorum(), &meta.GetChunk{Volume: pa.s.o.Volume, Chunk: id})
	if errors.Is(err, honeyant.NotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return &r.Chunk, nil
}

// withoutQuorum reads the applied state.
func (s *Service) withoutQuorum() meta.Doer {
	if s.o.State == nil {
		return s.o.Meta
	}
	return local{s.o.State}
}
