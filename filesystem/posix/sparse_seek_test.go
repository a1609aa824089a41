package posix

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
)

// bitmap tells for each byte of a file whether it is data.
type bitmap []bool

func (b bitmap) Seek(_ context.Context, off int64, hole bool) (int64, error) {
	if off >= int64(len(b)) {
		return 0, honeyant.NoDevice
	}
	n := slices.Index(b[off:], !hole)
	switch {
	case n >= 0:
		return off + int64(n), nil
	case hole:
		return int64(len(b)), nil
	}
	return 0, honeyant.NoDevice
}

func TestABlockWithAnyDataIsData(t *testing.T) {
	chance := rand.New(rand.NewPCG(1, 1))
	near := func(size int) int { return max(0, chance.IntN(size/block+2)*block+chance.IntN(5)-2) }
	for range 300 {
		size := 1 + near(8*block)
		exact, rounded := make(bitmap, size), make(bitmap, size)
		for range chance.IntN(5) {
			from := near(size)
			to := min(size, from+1+near(block))
			for i := from; i < to; i++ {
				exact[i] = true
			}
		}
		for i := 0; i < size; i += block {
			end := min(size, i+block)
			copy(rounded[i:end], slices.Repeat(bitmap{slices.Contains(exact[i:end], true)}, block))
		}
		for range 20 {
			off, hole := int64(near(size)), chance.IntN(2) == 0
			want, wantErr := rounded.Seek(t.Context(), off, hole)
			got, err := SeekSparse(t.Context(), exact, int64(size), off, hole)
			if !errors.Is(err, wantErr) || err == nil && got != want {
				t.Fatalf("size %d, from %d, hole %v: got %d, %v; want %d, %v", size, off, hole, got, err, want, wantErr)
			}
		}
	}
}
