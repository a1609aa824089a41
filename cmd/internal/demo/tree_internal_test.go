package demo

import "testing"

func TestSourceIsTheSameEverywhere(t *testing.T) {
	var sums [2][]source
	for i := range sums {
		dir := t.TempDir()
		if err := makeSource(dir); err != nil {
			t.Fatal(err)
		}
		list, total, cut, err := collect(dir)
		if err != nil || cut || len(list) < 500 || total < 20<<20 {
			t.Fatalf("%d files, %d bytes, cut %v, %v", len(list), total, cut, err)
		}
		sums[i] = list
	}
	for i, f := range sums[0] {
		if g := sums[1][i]; f.rel != g.rel || f.sum != g.sum {
			t.Fatalf("%s and %s differ", f.rel, g.rel)
		}
	}
}
