package retention

import (
	"bytes"
	"context"
	"encoding/hex"
	"slices"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
)

// Catalog tells which replicas the kept points need. It has one entry for each, however many points
// share it. Only one goroutine may mark or sweep at a time; any may read it.
type Catalog struct {
	leader meta.Doer
	state  kv.Reader

	mu     sync.Mutex // guards the list as it was last decoded
	raw    []byte
	points Points
}

// NewCatalog returns the catalog in the leader's applied state.
func NewCatalog(leader meta.Doer, state kv.Reader) *Catalog {
	return &Catalog{leader: leader, state: state}
}

// entry says that the points with numbers in [from, until) need a replica.
type entry struct {
	last    uint8 // byte of the chunk's ID
	replica honeyant.Replica
	from    uint32
	until   uint32 // 0: the newest point needs it too
	damaged bool   // see NoteDamage
}

func (e *entry) neededBy(points Points) bool {
	for i := range points {
		p := &points[i]
		if p.Number >= e.from && (e.until == 0 || p.Number < e.until) && slices.Contains(p.Stores, e.replica.Store) {
			return true
		}
	}
	return false
}

// page is one setting. It has the entries of the chunks whose IDs differ only in the last byte.
type page struct {
	first   honeyant.ChunkID
	entries []entry
	raw     []byte // as it was read
}

const (
	pagePrefix = listName + "."
	lastByte   = len(honeyant.ChunkID{}) - 1
)

func pageName(id honeyant.ChunkID) string { return pagePrefix + hex.EncodeToString(id[:lastByte]) }

func (p *page) fields(c *wire.Codec) {
	wire.Slice(c, &p.entries, limit.MaxSetting, func(c *wire.Codec, e *entry) {
		wire.Uint(c, &e.last)
		wire.Replica(c, &e.replica)
		wire.Uint(c, &e.from)
		wire.Uint(c, &e.until)
	})
	if c.Since(feature.CheckedPoints) {
		wire.Extend(c, p.entries, func(c *wire.Codec, e *entry) { c.Bool(&e.damaged) })
	}
}

func (p *page) chunkOf(e entry) honeyant.ChunkID {
	id := p.first
	id[lastByte] = e.last
	return id
}

func (p *page) find(id honeyant.ChunkID, r honeyant.Replica) int {
	return slices.IndexFunc(p.entries, func(e entry) bool { return e.last == id[lastByte] && e.replica == r })
}

// load returns the page of a chunk. An absent one is empty.
func (c *Catalog) load(id honeyant.ChunkID) (*page, error) {
	raw, _, err := c.state.Get(meta.SettingKey(pageName(id)))
	if err != nil {
		return nil, err
	}
	return decodePage(id, raw)
}

func decodePage(id honeyant.ChunkID, raw []byte) (*page, error) {
	id[lastByte] = 0
	p := &page{first: id, raw: raw}
	if len(raw) == 0 {
		return p, nil
	}
	if err := wire.Unmarshal(raw, p.fields); err != nil {
		return nil, honeyant.E("retention.Catalog", honeyant.Corrupt, pageName(id), err)
	}
	return p, nil
}

// next returns the first page whose name follows after, or nil.
func (c *Catalog) next(after string) (*page, error) {
	prefix := meta.SettingKey(pagePrefix)
	var digits string
	err := c.state.Scan(meta.SettingKey(max(after, pagePrefix)+"\x00"), kv.PrefixEnd(prefix), func(key, _ []byte) bool {
		digits = string(key[len(prefix):])
		return false
	})
	if err != nil || digits == "" {
		return nil, err
	}
	id, err := honeyant.ParseChunkID(digits + "00")
	if err != nil {
		return nil, err
	}
	return c.load(id)
}

// save writes a page if it has changed.
func (c *Catalog) save(ctx context.Context, p *page) (err error) {
	var raw []byte
	if len(p.entries) > 0 {
		raw, err = levelFor(slices.ContainsFunc(p.entries, func(e entry) bool { return e.damaged })).Encode(p.fields)
	}
	if err != nil || bytes.Equal(raw, p.raw) {
		return err
	}
	return setting.Update(ctx, c.leader, pageName(p.first), func(old []byte) ([]byte, error) {
		if !bytes.Equal(old, p.raw) { // by the audit, or by a write whose outcome was unknown
			return nil, honeyant.E("retention.Catalog", honeyant.Conflict, pageName(p.first), nil)
		}
		return raw, nil
	})
}

// Points returns the points of all places, without a call. Do not change them.
func (c *Catalog) Points() (Points, error) {
	raw, _, err := c.state.Get(meta.SettingKey(listName))
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !bytes.Equal(raw, c.raw) {
		points, err := decodePoints(raw)
		if err != nil {
			return nil, err
		}
		c.raw, c.points = raw, points
	}
	return c.points, nil
}

// Needs reports whether a kept point needs a replica. It reports true if it cannot tell. A nil
// catalog needs nothing.
func (c *Catalog) Needs(id honeyant.ChunkID, r honeyant.Replica) bool {
	if c == nil {
		return false
	}
	p, err := c.load(id)
	if err != nil {
		return true
	}
	for _, e := range p.entries {
		hit := e.replica == r || r == honeyant.Replica{Store: e.replica.Store} // generation 0 deletes any
		if e.last != id[lastByte] || !hit {
			continue
		}
		if points, err := c.Points(); err != nil || e.neededBy(points) {
			return true
		}
	}
	return false
}

// Replicas returns those of a chunk that a point needs. It works on any machine.
func Replicas(ctx context.Context, d meta.Doer, of Point, id honeyant.ChunkID) ([]honeyant.Replica, error) {
	return ReplicasOf(ctx, d, Points{of}, id)
}

// ReplicasOf is Replicas for any of some points.
func ReplicasOf(ctx context.Context, d meta.Doer, of Points, id honeyant.ChunkID) (replicas []honeyant.Replica, _ error) {
	r, err := meta.Do(ctx, d, &meta.GetSetting{Name: pageName(id)})
	if err != nil {
		return nil, err
	}
	p, err := decodePage(id, r.Value)
	if err != nil {
		return nil, err
	}
	for _, e := range p.entries {
		if e.last == id[lastByte] && e.neededBy(of) {
			replicas = append(replicas, e.replica)
		}
	}
	return replicas, nil
}

// mostCopies of each chunk in a store leave a page far below the size of a setting.
const mostCopies = 3

// Crowded reports whether the past has so many copies of a chunk in a store that it should not be
// moved there again. Each move leaves one more behind.
func (c *Catalog) Crowded(id honeyant.ChunkID, store honeyant.StoreID) bool {
	if c == nil {
		return false
	}
	p, err := c.load(id)
	if err != nil {
		return true
	}
	copies := slices.DeleteFunc(p.entries, func(e entry) bool { return e.last != id[lastByte] || e.replica.Store != store })
	return len(copies) >= mostCopies
}
