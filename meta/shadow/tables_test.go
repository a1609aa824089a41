package shadow

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/honeyant/honeyant/internal/kv"
)

func TestTablesKeepKeyOrder(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	key := func(table byte) []byte { // mostly zeros, which look like the padding
		k := append([]byte{table, 0, 0, 0, 1}, make([]byte, random.IntN(20))...)
		if len(k) > tablePrefix {
			k[tablePrefix+random.IntN(len(k)-tablePrefix)] = byte(random.IntN(3))
		}
		return k
	}
	all, model := tables{}, map[string][]byte{}
	for step := range 2000 {
		table := byte(random.IntN(2))
		k := key(table)
		want, there := model[string(k)]
		if got, ok := all.get(k); ok != there || !bytes.Equal(got, want) {
			t.Fatalf("get(%x) = %x, %v; want %x, %v", k, got, ok, want, there)
		}
		if step%3 == 0 {
			all.delete(k)
			delete(model, string(k))
		} else {
			model[string(k)] = []byte{byte(step)}
			all.set(k, model[string(k)])
		}
		lower, upper := key(table), key(table)
		if step%5 == 0 {
			upper = kv.PrefixEnd(lower[:tablePrefix])
		}
		var up, down []string
		all.scan(lower, upper, func(k, _ []byte) bool { up = append(up, string(k)); return true })
		all.scanReverse(lower, upper, func(k, _ []byte) bool { down = append(down, string(k)); return true })
		slices.Reverse(down)
		keys := slices.DeleteFunc(slices.Sorted(maps.Keys(model)), func(k string) bool { return k < string(lower) || k >= string(upper) })
		if !slices.Equal(up, keys) || !slices.Equal(down, keys) {
			t.Fatalf("[%x, %x): %d keys up and %d down, want %d", lower, upper, len(up), len(down), len(keys))
		}
	}
}
