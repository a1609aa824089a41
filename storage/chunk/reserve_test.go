package chunk_test

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/disk"
)

func TestOneLargeChunkReservesLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := disk.NewMemory(0)
		s := upgraded(t, fs, chunk.Options{})
		if populate(t, s, 1, func(int) int { return 300_000 }); fs.Used() > 400_000 {
			t.Errorf("the store holds %d bytes", fs.Used())
		}
		must(t, s.Close())
	})
}

// A start cuts off what was reserved ahead, and then lists the segment as sealed.
func TestReservedRoomStaysFreeAfterASecondCrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, random := disk.NewMemory(0), rand.New(rand.NewPCG(1, 2))
		first := upgraded(t, fs, chunk.Options{})
		p := populate(t, first, 1, func(int) int { return 5000 })
		fs = fs.Crash(random)
		_ = first.Close() // its disk is gone
		must(t, open(t, fs, chunk.Options{}).Close())
		fs = fs.Crash(random)
		s := open(t, fs, chunk.Options{})
		if p.check(s); fs.Used() > 100_000 {
			t.Errorf("the store holds %d bytes", fs.Used())
		}
		must(t, s.Close())
	})
}
