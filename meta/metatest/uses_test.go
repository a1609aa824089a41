package metatest_test

import (
	"encoding/binary"
	"maps"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
	"github.com/honeyant/honeyant/meta/record"
)

func (w *tree) each(table byte, fn func(key, value []byte)) {
	w.DB.Scan([]byte{table}, []byte{table + 1}, func(key, value []byte) bool {
		fn(key, value)
		return true
	})
}

// measure does what the leader does for the chunks that have changed.
func (w *tree) measure() {
	var ids []honeyant.ChunkID
	for _, c := range own(w, &meta.ListChunks{Volume: vol, Sparse: true, Limit: 8192}).Chunks {
		ids = append(ids, c.ID)
	}
	for len(ids) > 0 {
		ids = ids[own(w, &meta.MeasureChunks{Volume: vol, Chunks: ids[:min(len(ids), meta.MaxMeasured)]}).Done:]
	}
}

// checkUses compares the chunks' lists with the extents, and the space with a count of each byte.
func (w *tree) checkUses() {
	w.t.Helper()
	w.measure()
	const bySnapshot, byFile = 1, 2
	var want record.Space
	needed := map[honeyant.ChunkID][]byte{}
	w.each(record.TabChunk, func(key, value []byte) {
		var r record.Chunk
		if err := wire.Unmarshal(value, r.Fields); err != nil || r.Count > 0 && r.Use == record.UseUnlisted {
			w.t.Fatalf("%s: %+v: %v", record.KeyString(key), r, err)
		}
		if r.Count > 0 {
			needed[honeyant.ChunkID(key[5:])] = make([]byte, r.Sum.Length)
		} else if r.Use != record.UseUnlisted {
			want.Dead += uint64(r.Sum.Length)
		}
	})
	uses, listed := map[string]string{}, map[string]string{}
	w.each(record.TabExtent, func(key, value []byte) {
		var e record.Extent
		if wire.Unmarshal(value, e.Fields) != nil || e.Inline != nil {
			return
		}
		data, by := record.DataID(binary.BigEndian.Uint64(key[5:])), byte(byFile)
		if data&record.SavedData != 0 {
			by = bySnapshot
		}
		uses[string(record.UseKey(vol, e.Chunk, data, binary.BigEndian.Uint64(key[13:])))] = string(wire.Marshal((&record.Part{Offset: e.ChunkOffset, Length: e.Length}).Fields))
		part := needed[e.Chunk][e.ChunkOffset:][:e.Length]
		for i := range part {
			part[i] = max(part[i], by)
		}
	})
	w.each(record.TabUses, func(key, value []byte) { listed[string(key)] = string(value) })
	if !maps.Equal(uses, listed) {
		w.t.Fatalf("%d extents, and the chunks list %d, or others", len(uses), len(listed))
	}
	for _, bytes := range needed {
		var count [3]uint64
		for _, by := range bytes {
			count[by]++
		}
		want.Waste, want.Saved = want.Waste+count[0], want.Saved+count[bySnapshot]
	}
	if got := own(w, &meta.GetSpace{Volume: vol}).Space; got != want {
		w.t.Fatalf("space %+v, counted %+v", got, want)
	}
}

// A history begins at level 3. The level rises in its middle, and it goes on while the old extents
// are indexed.
func TestOldExtentsAreIndexed(t *testing.T) {
	for seed := range uint64(6) {
		w := newTree(t, seed)
		w.Env.Level = wire.Third
		target, changes, more := w.Target(), 0, true
		target.Do = func(op meta.Op) (meta.Reply, error) {
			if !meta.ReadOnly(op) {
				switch changes++; {
				case changes == 100:
					w.each(record.TabUses, func(key, _ []byte) { t.Fatalf("%s at level 3", record.KeyString(key)) })
					w.Env.Level = wire.Fourth
				case changes > 100 && changes%10 == 0:
					more = own(w, &meta.IndexExtents{Volume: vol}).More
					w.measure()
				}
			}
			return w.Do(op)
		}
		metatest.Run(t, seed, target, metatest.Options{Ops: 600, Every: 300})
		if more {
			t.Fatalf("not indexed after %d changes", changes)
		}
		w.checkUses()
		w.sound()
	}
}
