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
		if !errors.Is(err, cause) || strings.Contains(err.Error(), "honeyant quota ls") != isExplained {
			t.Errorf("for %v: %v", cause, err)
		}
	}
}
