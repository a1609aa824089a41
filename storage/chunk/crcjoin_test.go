package chunk_test

import (
	"hash/crc32"
	"math/rand/v2"
	"testing"

	"github.com/honeyant/honeyant/storage/chunk"
)

func TestJoinEqualsTheCRCOfTheWhole(t *testing.T) {
	sum := func(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }
	whole := make([]byte, 70_000)
	rand.NewChaCha8([32]byte{}).Read(whole)
	for _, n := range []int{0, 1, 2, 3, 255, 4096, 65_535, 65_536, len(whole)} {
		a, b := whole[:len(whole)-n], whole[len(whole)-n:]
		if got := chunk.JoinCRC(sum(a), sum(b), n); got != sum(whole) {
			t.Errorf("with %d bytes at the end: %08x, want %08x", n, got, sum(whole))
		}
	}
}
