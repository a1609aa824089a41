package drill

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

const (
	sampleSize  = 100 // chunks that are read of each source
	chunkPage   = 128 // chunks between two rests
	asksAtOnce  = 8   // a far zone has long round trips
	readsAtOnce = 2   // programs wait for the same disks
	maxMoves    = 4   // of one chunk while it is sought
)

// chunkOutcome is what a restore would find of a chunk.
type chunkOutcome byte

const (
	found     chunkOutcome = iota
	uncovered              // no policy sends it to the source
	pending                // it has not arrived, or the backup is older than the policy
	unchecked              // only a silent store may have it
	released               // it is gone, and a person has given it up or changed its policy
	dead                   // no file uses it any more, or it has moved to a store that the backup lacks
	missing                // it is gone, and should be there
	fates
)

// markKey is where the scratch database has the fate of a chunk that was not found. No table of the
// metadata begins so.
func markKey(id honeyant.ChunkID) []byte { return append([]byte{0xff}, id[:]...) }

// sought is one chunk of the backup.
type sought struct {
	then   *meta.ChunkInfo
	now    *meta.ChunkInfo    // nil: the colony has forgotten it
	listed []honeyant.Replica // objects that the listings of the buckets have shown
	read   bool
	fate   chunkOutcome
}

func (s *sought) inUse() bool { return s.now != nil && s.now.Count > 0 }

func (s *sought) refresh(ctx context.Context, d meta.Doer) error {
	r, err := meta.Do(ctx, d, &meta.GetChunk{Volume: honeyant.MainVolume, Chunk: s.then.ID})
	if s.now = nil; err == nil {
		s.now = &r.Chunk
	} else if !errors.Is(err, honeyant.NotExist) {
		return err
	}
	return nil
}

// pages hands out the chunks that the backup uses.
func (c *check) pages(each func([]meta.ChunkInfo) error) error {
	for op := (&meta.ListChunks{Volume: honeyant.MainVolume, Limit: chunkPage}); ; {
		reply, _, err := meta.Eval(c.then, meta.Env{Level: wire.Newest}, op)
		if err != nil {
			return err
		}
		page := reply.(*meta.ChunksReply)
		if len(page.Chunks) == 0 {
			return nil
		}
		op.After = page.Chunks[len(page.Chunks)-1].ID
		if err := each(slices.DeleteFunc(page.Chunks, func(i meta.ChunkInfo) bool { return i.Count == 0 })); err != nil {
			return err
		}
	}
}

// sample picks sampleSize of so many chunks at even distances, and other ones in each drill.
type sample struct{ total, at uint64 }

func newSample(total uint64) *sample { return &sample{total, rand.N(max(1, total))} }

func (s *sample) next() bool {
	if s.at += min(sampleSize, s.total); s.at < s.total {
		return false
	}
	s.at -= s.total
	return true
}

// findChunks looks for all chunks, and marks those that it does not find.
func (c *check) findChunks(ctx context.Context) error {
	members, _, err := meta.Eval(c.then, meta.Env{Level: wire.Newest}, &meta.ListNodes{})
	if err != nil {
		return err
	}
	c.members = members.(*meta.MapReply).Map
	var total, promised, done uint64
	err = c.pages(func(page []meta.ChunkInfo) error {
		for i := range page {
			if total++; c.promises(&page[i]) {
				promised++
			}
		}
		return c.advance(ctx, "counting the chunks", total, 0)
	})
	if err != nil {
		return err
	}
	pick, lists := newSample(promised), listings{}
	defer lists.close()
	return c.pages(func(page []meta.ChunkInfo) error {
		all := make([]sought, len(page))
		for i := range page {
			all[i] = sought{then: &page[i], read: c.promises(&page[i]) && (pick.next() || c.all)}
		}
		if err := c.findPage(ctx, all, lists); err != nil {
			return err
		}
		done += uint64(len(page))
		return c.advance(ctx, "looking for the chunks", done, total)
	})
}

func (c *check) findPage(ctx context.Context, all []sought, lists listings) error {
	m := c.Map()
	if m == nil {
		return errNotLeader
	}
	var group errgroup.Group
	group.SetLimit(asksAtOnce)
	reading := syncx.New(readsAtOnce)
	for i := range all {
		s := &all[i]
		if err := s.refresh(ctx, c.Applied); err != nil {
			return errors.Join(err, group.Wait())
		}
		if !c.promises(s.then) {
			if s.fate = uncovered; s.inUse() && c.promises(s.now) {
				s.fate = pending
			}
			continue
		}
		for _, r := range c.candidates(m, s) {
			if m.IsBucket(r.Store) {
				s.listed = append(s.listed, c.whole(ctx, lists, r.Store, s.then.ID)...)
				if c.inWholePack(ctx, lists, s.then.ID, r) {
					s.listed = append(s.listed, r)
				}
			}
		}
		group.Go(worker.Guard(ctx, func() (err error) {
			if s.read {
				if err := reading.Take(ctx); err != nil {
					return err
				}
				defer reading.Give()
			}
			s.fate, err = c.find(ctx, s)
			return err
		}))
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return c.mark(all)
}

func (c *check) mark(all []sought) error {
	marks := &kv.Batch{}
	for _, s := range all {
		if c.marked[s.fate]++; s.inUse() {
			c.inUse[s.fate]++
		}
		if s.fate != found {
			marks.Put(markKey(s.then.ID), []byte{byte(s.fate)})
		} else if c.report.ChunksFound++; s.read {
			c.report.ChunksRead++
			c.report.BytesRead += uint64(s.then.Sum.Length)
		}
	}
	if marks.Len() == 0 {
		return nil
	}
	return c.then.Apply(marks)
}

// candidates returns the replicas that a restore could use, those in buckets last: the ones that
// the backup lists, and the ones made since, which a restored colony adopts. It leaves out those
// that are known to be damaged, because a sample would rarely find that out again.
func (c *check) candidates(m *honeyant.Map, s *sought) []honeyant.Replica {
	all := s.then.Replicas
	if s.now != nil {
		all = slices.Concat(all, s.now.Replicas)
	}
	var machines, buckets []honeyant.Replica
	for _, r := range all {
		switch {
		case r.Bad || r.Dropping || !c.has(m, r.Store) || slices.Contains(machines, r.Replica) || slices.Contains(buckets, r.Replica):
		case s.now != nil && slices.ContainsFunc(s.now.Replicas, func(now record.ReplicaInfo) bool { return now.Replica == r.Replica && now.Bad }):
		case m.IsBucket(r.Store):
			buckets = append(buckets, r.Replica)
		default:
			machines = append(machines, r.Replica)
		}
	}
	return append(machines, buckets...)
}

// find looks for one sound copy. The chunk may move or die meanwhile, so it gives up only when the
// leader knows of no copy that it has not tried.
func (c *check) find(ctx context.Context, s *sought) (chunkOutcome, error) {
	var tried []honeyant.Replica
	silent, strayed := false, false
	for round := range maxMoves {
		m := c.Map()
		if m == nil {
			return unchecked, errNotLeader
		}
		left := slices.DeleteFunc(c.candidates(m, s), func(r honeyant.Replica) bool { return slices.Contains(tried, r) })
		if len(left) == 0 && round > 0 {
			return c.absent(s, silent, strayed), nil
		}
		for _, r := range left {
			err := c.probe(ctx, s, r, m.IsBucket(r.Store))
			if _, known := c.members.Store(r.Store); err == nil && known {
				return found, nil
			}
			tried, silent, strayed = append(tried, r), silent || err == errSilent, strayed || err == nil
		}
		if err := s.refresh(ctx, c.Leader); err != nil {
			return unchecked, err
		}
	}
	return unchecked, nil
}

// absent tells why no copy was found. strayed: there is one in a store that is newer than the
// backup.
func (c *check) absent(s *sought, silent, strayed bool) chunkOutcome {
	there := func(r record.ReplicaInfo) bool { return r.Store == c.place.Bucket }
	switch {
	case silent:
		return unchecked
	case s.then.GivenUp(), s.inUse() && (s.now.GivenUp() || !c.promises(s.now)):
		return released
	case c.place.Bucket != 0 && !slices.ContainsFunc(s.then.Replicas, there) && (s.now == nil || !slices.ContainsFunc(s.now.Replicas, there)):
		return pending
	case !s.inUse() || strayed:
		return dead
	}
	return missing
}
