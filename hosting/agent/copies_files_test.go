package agent

import (
	"os"
	"testing"
)

func TestADiscardedReleaseIsGoneBeforeItsFilesAre(t *testing.T) {
	dir := t.TempDir()
	for _, number := range []int{9, 10, 11} {
		if err := os.MkdirAll(LocalRelease(dir, numbered(number)).Dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	remove := Discard(LocalRelease(dir, numbered(11)).Dir)
	defer remove()
	left := LocalReleases(dir, "shop")
	if len(left) != 2 || left[0].Number != 9 || left[1].Unpacked != LocalRelease(dir, numbered(10)) {
		t.Errorf("the machine has %v", left)
	}
}
