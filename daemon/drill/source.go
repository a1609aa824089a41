package drill

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/chunk"
)

// source is a place to restore from.
type source struct {
	place  honeyant.FarPlace // also of a bucket that is not far; zero: the colony's own stores
	report api.VerifySource
}

// sources lists the colony, each zone that a policy names as far, and each bucket.
func (d *Drill) sources(ctx context.Context) ([]source, error) {
	all := []source{{report: api.VerifySource{Kind: "colony"}}}
	policies, err := meta.Policies(d.o.View(), honeyant.MainVolume)
	if err != nil {
		return nil, err
	}
	for _, p := range policies {
		far := p.Policy.Far
		if far.Zone != "" && !slices.ContainsFunc(all, func(s source) bool { return s.place == far }) {
			all = append(all, source{far, api.VerifySource{Kind: "zone", Name: far.Zone}})
		}
	}
	configs, err := buckets.Load(ctx, d.o.Leader)
	for _, b := range configs {
		if !b.Guest() { // that holds the backups of another colony
			all = append(all, source{honeyant.FarPlace{Bucket: b.Store}, api.VerifySource{Kind: "bucket", Name: b.Name}})
		}
	}
	return all, err
}

// has reports whether a restore from the source can count on a store.
func (s *source) has(m *honeyant.Map, id honeyant.StoreID) bool {
	st, known := m.Store(id)
	if !known || st.State == honeyant.StoreRemoved || st.Missing() {
		return false
	}
	return s.place.IsZero() || id == s.place.Bucket || m.FarPlaceOf(id) == s.place
}

// promises reports whether a policy sends a chunk to the source.
func (s *source) promises(c *meta.ChunkInfo) bool {
	sends := func(p honeyant.Policy) bool {
		b := s.place.Bucket
		if p = c.Apply(p); p.Far == s.place || b != 0 && p.Bucket == b {
			return true
		}
		// Of several pinned stores, any may get the copies.
		return p.Placement == honeyant.PlacePinned && slices.Contains(p.Pinned, b) &&
			(len(p.Pinned) <= p.Asked() || slices.ContainsFunc(c.Replicas, func(r record.ReplicaInfo) bool { return r.Store == b && !r.Dropping }))
	}
	return s.place.IsZero() || sends(c.Policy) || slices.ContainsFunc(c.Also, sends)
}

// unpackDeadline ends the hold of a job that was paused, before the inventory takes the replaced
// backups for garbage.
const unpackDeadline = 12 * time.Hour

// unpack reads the source's newest backup into c.then.
func (c *check) unpack(ctx context.Context) error {
	maker, ok := c.Backups()
	m := c.Map()
	if !ok || m == nil {
		return errNotLeader
	}
	ctx, cancel := context.WithTimeout(ctx, unpackDeadline)
	defer cancel()
	if err := c.advance(ctx, "looking for the backup", 0, 0); err != nil {
		return err
	}
	return maker.Hold(ctx, func(list *backup.List) (err error) {
		want := list.NewestAt(c.place)
		// The list in restored metadata names backups that have been deleted since.
		if want == nil || want.Holds.Incarnation != m.Incarnation {
			return c.noBackup(m)
		}
		var own error // no fault of the backup
		read := func(f *backup.Found) (damage error) {
			damage, own = c.fill(ctx, f)
			return damage
		}
		if c.place.Bucket != 0 {
			err = c.Buckets.Rehearse(ctx, c.Leader, c.place.Bucket, want, read)
		} else {
			err = c.search(ctx, m, list.Chain(want.Number), read)
		}
		if err == nil || ctx.Err() != nil || errors.Is(err, honeyant.Unavailable) || errors.Is(err, honeyant.NotLeader) {
			return cmp.Or(err, own)
		}
		return unrestorable{err}
	})
}

func (c *check) noBackup(m *honeyant.Map) error {
	text := "there is no backup yet"
	if m.Incarnation > 1 {
		text = "no backup has arrived since the last restore or promotion"
	}
	if c.place.Zone != "" || slices.Contains(m.FarPlaces(), c.place) {
		return errors.New(text + "; honeyant status shows how far the copy is")
	}
	return errors.New(text + "; run honeyant backup now")
}

// tellEvery is after how many bytes of metadata the progress is told.
const tellEvery = 4 << 20

// fill reads all of a backup. It tells damage from the errors that are the drill's own.
func (c *check) fill(ctx context.Context, f *backup.Found) (damage, own error) {
	c.then, own = c.Unpack(func(put func(key, value []byte) error) error {
		var done, told uint64
		var refused error
		err := f.Read(func(key, value []byte) error {
			if done += uint64(len(key) + len(value)); done-told >= tellEvery {
				told, refused = done, c.advance(ctx, "reading the metadata", done, f.Holds.Bytes)
			}
			if refused == nil && needed(key, value) {
				refused = put(key, value)
			}
			return refused
		})
		if refused == nil {
			damage = err
		}
		return err
	})
	if own == nil {
		c.report.Backup, c.report.Made, c.report.Inodes = f.Number, f.Made, f.Holds.Inodes
	}
	return damage, own
}

// needed leaves the bulk out of the scratch database that leads from no path to a chunk.
func needed(key, value []byte) bool {
	switch key[0] {
	case record.TabXattr, record.TabUses, record.TabDeleted, record.TabTrashIndex:
		return false
	case record.TabExtent: // a snapshot insists on the ones that it has saved
		var e record.Extent
		return len(key) < 13 || binary.BigEndian.Uint64(key[5:])&record.SavedData != 0 || wire.Unmarshal(value, e.Fields) != nil || e.Inline == nil
	}
	return true
}

// search finds a chain of backups on the machines of the source, and passes its last link to read.
// A restore scans the stores for the chunks; this asks only for those that should be there.
func (c *check) search(ctx context.Context, m *honeyant.Map, chain []backup.Kept, read func(*backup.Found) error) error {
	stores := map[honeyant.StoreID]*remoteStore{}
	var from []backup.Store
	for _, k := range chain {
		for _, ref := range k.Refs {
			for _, r := range ref.Replicas {
				if !c.has(m, r.Store) || m.IsBucket(r.Store) {
					continue
				}
				if stores[r.Store] == nil {
					stores[r.Store] = &remoteStore{ctx: ctx, c: c, id: r.Store, sums: map[honeyant.ChunkID]honeyant.ChunkSum{}}
					from = append(from, stores[r.Store])
				}
				stores[r.Store].note(ref.ID, r.Generation)
			}
		}
	}
	if len(from) == 0 && c.place.IsZero() && len(m.Buckets()) > 0 {
		return honeyant.E("", honeyant.Unavailable, "", errors.New("only buckets hold the newest backup"))
	}
	err := errors.New("parts of it are missing")
	if found := backup.Find(from); len(found) > 0 && found[0].Number == chain[len(chain)-1].Number && found[0].Missing == 0 {
		err = read(found[0])
	}
	switch silent := c.silent.names(m); {
	case err == nil:
		return nil
	case len(silent) > 0:
		return honeyant.E("", honeyant.Unavailable, "", fmt.Errorf("its backup cannot be read while %s does not answer", silent[0]))
	}
	return fmt.Errorf("its newest backup cannot be read (%s); run honeyant backup now", honeyant.Plain(err))
}

// remoteStore presents the chunks of a backup on one machine as a backup.Store.
type remoteStore struct {
	ctx    context.Context
	c      *check
	id     honeyant.StoreID
	chunks []chunk.Info
	sums   map[honeyant.ChunkID]honeyant.ChunkSum
}

// note adds a chunk if the store has it.
func (s *remoteStore) note(id honeyant.ChunkID, gen honeyant.Generation) {
	_ = s.c.ask(s.ctx, s.id, func() error { // the search tells whether that matters
		info, err := s.c.Chunks.Stat(s.ctx, s.id, id, gen)
		if err == nil {
			s.chunks, s.sums[id] = append(s.chunks, info), info.Sum
		}
		return err
	})
}

// Bucket implements backup.Store.
func (s *remoteStore) Bucket(n int) []chunk.Info {
	if n > 0 {
		return nil
	}
	return s.chunks
}

// ReadAt implements backup.Store.
func (s *remoteStore) ReadAt(id honeyant.ChunkID, gen honeyant.Generation, p []byte, off uint32) (int, error) {
	ref := honeyant.ChunkRef{ID: id, Sum: s.sums[id], Replicas: []honeyant.Replica{{Store: s.id, Generation: gen}}}
	if err := s.c.ask(s.ctx, s.id, func() error { return s.c.Chunks.Read(s.ctx, ref, p, off) }); err != nil {
		return 0, err
	}
	return len(p), nil
}
