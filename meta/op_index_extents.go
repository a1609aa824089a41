package meta

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// IndexExtents does one step of indexing what was written before level 4. It first lists all
// extents with their chunks, and then measures all chunks. Only the leader runs it.
type IndexExtents struct {
	Volume honeyant.VolumeID
}

// indexAtOnce extents are listed in one step.
const indexAtOnce = 2048

// Code implements Op.
func (*IndexExtents) Code() Code { return CodeIndexExtents }

func (*IndexExtents) newReply() *MoreReply { return new(MoreReply) }

// Fields implements Op.
func (o *IndexExtents) Fields(c *wire.Codec) { wire.Uint(c, &o.Volume) }

func (o *IndexExtents) eval(tx *Tx) (Reply, error) {
	if !indexed(tx) {
		return nil, honeyant.E("meta.IndexExtents", honeyant.Unsupported, "format level", nil)
	}
	k := SettingKey(fmt.Sprint("indexed.", uint32(o.Volume)))
	last, begun := tx.get(k)
	switch {
	case !begun:
		last = o.list(tx, record.VolumeKey(record.TabExtent, o.Volume, 0))
	case len(last) == 0:
		return &MoreReply{}, nil
	case last[0] == record.TabExtent:
		last = o.list(tx, last)
	default:
		last = o.measure(tx, last)
	}
	tx.put(k, last)
	return &MoreReply{More: len(last) > 0}, tx.err
}

// list enters the extents after a key, and returns the last key done.
func (o *IndexExtents) list(tx *Tx, after []byte) (last []byte) {
	last, seen := record.ChunkKey(record.TabChunk, o.Volume, honeyant.ChunkID{}), 0
	tx.scan(append(after, 0), kv.PrefixEnd(record.VolumeKey(record.TabExtent, o.Volume, 0)), func(k, value []byte) bool {
		p := record.PlacedExtent{Offset: binary.BigEndian.Uint64(k[13:])}
		if err := wire.Unmarshal(value, p.Fields); err != nil {
			tx.fail(honeyant.E("meta.IndexExtents", honeyant.Corrupt, record.KeyString(k), err))
			return false
		}
		listExtent(tx, o.Volume, record.DataID(binary.BigEndian.Uint64(k[5:])), &p)
		if seen++; seen == indexAtOnce {
			last = bytes.Clone(k)
		}
		return seen < indexAtOnce
	})
	return last
}

// measure measures the chunks after a key, and returns the last key done, or nil at the end.
func (o *IndexExtents) measure(tx *Tx, after []byte) (last []byte) {
	var from honeyant.ChunkID
	copy(from[:], after[min(5, len(after)):])
	var ids []honeyant.ChunkID
	tx.chunks(o.Volume).each(record.TabChunk, from, func(id honeyant.ChunkID) bool {
		ids = append(ids, id)
		return len(ids) <= MaxMeasured
	})
	if done := measureChunks(tx, o.Volume, ids, record.UseUnlisted); done < len(ids) {
		return record.ChunkKey(record.TabChunk, o.Volume, ids[done-1])
	}
	return nil
}
