package history

import (
	"math/rand/v2"
	"testing"
)

func TestASetOfIDsAgreesWithAMap(t *testing.T) {
	rng, s, want := rand.New(rand.NewPCG(1, 0)), idSet{}, Members{}
	for range 50_000 { // the first block gets dense, the others stay sparse
		id, member := rng.Uint64N(1<<(13+rng.IntN(12))), rng.IntN(4) > 0
		if s.has(id) != (want[id/64]>>(id%64)&1 != 0) {
			t.Fatalf("wrong about %d", id)
		}
		s.set(id, member)
		if want[id/64] &^= 1 << (id % 64); member {
			want[id/64] |= 1 << (id % 64)
		}
	}
	got := Members{}
	for p := range s.pages() {
		got.add(p)
	}
	for word, bits := range want {
		if got[word] != bits {
			t.Fatalf("word %d is %x, want %x", word, got[word], bits)
		}
	}
}

func TestTenMillionIDsTakeLittleMemory(t *testing.T) {
	for gap, most := range map[uint64]int{1: 2 << 20, 100: 28 << 20} {
		s, bytes := idSet{}, 0
		for n := range uint64(10_000_000) {
			s.set(n*gap, true)
		}
		for _, b := range s {
			if bytes += 64 + 2*cap(b.list); b.bits != nil {
				bytes += 8 * blockWords
			}
		}
		if t.Logf("every %d. ID: %d bytes", gap, bytes); bytes > most {
			t.Error("that is too much")
		}
	}
}
