package release

import (
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestAFullQuotaSaysWhyAReleaseNeedsMoreRoom(t *testing.T) {
	r := aged(t)
	for cause, isExplained := range map[error]bool{syscall.EDQUOT: true, syscall.EIO: false} {
		r.ok(r.Dir.RemoveAll(stagingDir))
		err := r.stage(t.Context(), stagingDir, notesOf(nil), nil, func(*os.Root) error { return cause })
		if !errors.Is(err, cause) || strings.Contains(err.Error(), "honeyant quota set") != isExplained {
			t.Errorf("for %v: %v", cause, err)
		}
	}
}

// An Install that fails has already closed the gate, and stopped the program.
func TestASmallReleaseThatDoesNotFitFailsInItsPreparation(t *testing.T) {
	for room, next := range map[string]files{
		"size=1m":      {"a": strings.Repeat("b", 600<<10)},
		"nr_inodes=12": {"a": "b", "c": "", "d": "", "e": "", "f": "", "g": "", "h": "", "i": "", "j": "", "k": ""},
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
		r.deploy(files{"a": strings.Repeat("a", 600<<10)})

		sum := r.keep(r.list(next))
		needed, err := r.NeedsPreparation(sum)
		r.ok(err)
		if err := r.Prepare(t.Context(), sum); !needed || !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("with %s, it needs a preparation: %t, which ends with %v", room, needed, err)
		}
		if left, _ := os.ReadDir(dir); len(left) != 2 {
			t.Errorf("with %s, it leaves %v", room, left)
		}
	}
}
