package backup

import (
	"errors"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/chunk"
)

// undeletable is a store that has kept every backup and label.
type undeletable struct {
	chunks map[honeyant.ChunkID][]byte
	reads  int
}

func (s *undeletable) Bucket(n int) (all []chunk.Info) {
	if n > 0 {
		return nil
	}
	for id, data := range s.chunks {
		all = append(all, chunk.Info{ID: id, Sum: chunk.SumOf(id, data)})
	}
	return all
}

func (s *undeletable) ReadAt(id honeyant.ChunkID, _ honeyant.Generation, p []byte, off uint32) (int, error) {
	s.reads++
	return copy(p, s.chunks[id][off:]), nil
}

func TestATimeChoosesOnlyKeptPoints(t *testing.T) {
	s := &undeletable{chunks: map[honeyant.ChunkID][]byte{}}
	labels := map[uint32][]uint32{10: {10}, 20: {10, 20}, 30: {10, 30}}
	for n := uint32(1); n <= 3000; n++ {
		part := chunkID(1, n, 1)
		m := Manifest{Number: n, Base: min(n-1, 1), Made: time.Unix(int64(n), 0), Parts: []honeyant.ChunkSum{chunk.SumOf(part, []byte("x"))}}
		m.Holds.Incarnation = 1
		s.chunks[chunkID(1, n, 0)], s.chunks[part] = m.encode(), []byte("x")
		if labels[n] != nil {
			id, data := (&Point{Kept: Kept{Number: n, Holds: m.Holds}}).Label(labels[n])
			s.chunks[id] = data
		}
	}
	found := Find([]Store{s})
	if s.reads > mostFound+4 {
		t.Errorf("%d reads", s.reads)
	}
	for at, want := range map[int64]uint32{10: 10, 29: 10, 2999: 30, 3000: 3000} {
		if fit, err := AsOf(found, time.Unix(at, 0)); err != nil || fit[0].Number != want || fit[0].Missing > 0 {
			t.Errorf("at %d: not %d: %v", at, want, err)
		}
	}
	if _, err := AsOf(found, time.Unix(9, 0)); !errors.Is(err, honeyant.NotExist) {
		t.Errorf("a bare base: %v", err)
	}
}
