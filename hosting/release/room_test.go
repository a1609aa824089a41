package release

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestAFullQuotaSaysWhyAReleaseNeedsMoreRoom(t *testing.T) {
	for cause, isExplained := range map[error]bool{syscall.EDQUOT: true, syscall.EIO: false} {
		r := newRig(t)
		r.step = func() error { return cause }
		_, err := r.Install(t.Context(), r.keep(r.list(files{"a": "1"})))
		if !errors.Is(err, cause) || strings.Contains(err.Error(), "honeyant quota set") != isExplained {
			t.Errorf("for %v: %v", cause, err)
		}
	}
}

// An Install that fails has already closed the gate, and stopped the program.
func TestASmallReleaseThatDoesNotFitFailsInItsPreparation(t *testing.T) {
	large, longList := files{"a": strings.Repeat("a", 600<<10)}, files{}
	for i := range 500 {
		longList[fmt.Sprintf("%0200d", i)] = ""
	}
	withOneMore := maps.Clone(longList)
	withOneMore["a"] = "b"
	for room, releases := range map[string][2]files{
		"size=1m":      {large, {"a": strings.Repeat("b", 600<<10)}},
		"nr_inodes=12": {large, {"a": "b", "c": "", "d": "", "e": "", "f": "", "g": "", "h": "", "i": "", "j": "", "k": ""}},
		"size=360k":    {longList, withOneMore},   // the file fits, but not both manifests
		"size=384k":    {{"a": "a"}, withOneMore}, // the first state fits, but not the last beside it
	} {
		r := newRig(t)
		r.ok(r.Close())
		dir := r.mount + "/apps/shop"
		if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, room); err != nil {
			t.Skip("needs to mount a tmpfs:", err)
		}
		t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
		var err error
		r.Tree, err = Open(r.mount, "shop", 0)
		r.ok(err)
		r.deploy(releases[0])

		sum := r.keep(r.list(releases[1]))
		needed, err := r.NeedsPreparation(sum)
		r.ok(err)
		if err := r.Prepare(t.Context(), sum); !needed || !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("with %s, it needs a preparation: %t, which ends with %v", room, needed, err)
		}
		if left, _ := os.ReadDir(dir); len(left) != len(releases[0])+1 {
			t.Errorf("with %s, it leaves %d entries", room, len(left))
		}
	}
}
