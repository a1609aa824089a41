package seedtest

import (
	"io/fs"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestPathsAreValidAndOfTheirSize(t *testing.T) {
	chance := rand.New(rand.NewPCG(1, 2))
	for size := 1; size < 1100; size++ {
		path := OddText.Path(chance, size)
		if len(path) != size || !fs.ValidPath(path) {
			t.Fatalf("%d bytes: %q", size, path)
		}
		for name := range strings.SplitSeq(path, "/") {
			if len(name) > maxName {
				t.Fatalf("%d bytes: a name has %d", size, len(name))
			}
		}
	}
}
