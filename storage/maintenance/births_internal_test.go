package maintenance

import (
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// With more new chunks than it can remember, it calls rather too many new than too few.
func TestBirthsBeyondTheirRoom(t *testing.T) {
	const chunks = birthsKept + 10
	b, ks := newBirths(), newKinds(&honeyant.Map{})
	b.restart(0)
	for i := range uint64(chunks) {
		b.tell(ks, nil, &meta.ChunkInfo{ID: honeyant.NewChunkID(1, 1, i+1), Count: 1, Sum: honeyant.ChunkSum{Length: 1}}, true, i)
	}
	for _, c := range []struct {
		changes uint64
		want    int64
	}{{0, chunks}, {100, chunks - 100}, {chunks - 1, 10}, {chunks, 0}} {
		b.forget(c.changes)
		bytes, got := b.after(c.changes)
		for _, n := range bytes {
			got += n
		}
		if got != c.want || len(b.of) > min(birthsKept, int(c.want)) {
			t.Errorf("after %d changes: %d bytes, want %d; %d remembered", c.changes, got, c.want, len(b.of))
		}
	}
}
