// A mark must not depend on the order of the sites, and is written only once.

package server

import (
	"errors"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/spec"
)

func TestASharedDirectoryKeepsOneMark(t *testing.T) {
	dir := t.TempDir()
	php, drive := spec.Claim{Dir: dir, Use: spec.ForPHP}, spec.Claim{Dir: dir, Use: spec.ForDrive}
	var before, first, second unix.Stat_t
	err := errors.Join(os.Chtimes(dir, time.Time{}, time.Unix(7, 0)), unix.Stat(dir, &before))
	err = errors.Join(err, markAll(t.Context(), []spec.Claim{php, drive}), unix.Stat(dir, &first))
	time.Sleep(20 * time.Millisecond) // the kernel's clock is coarse
	err = errors.Join(err, markAll(t.Context(), []spec.Claim{drive, php}), unix.Stat(dir, &second))
	use, unread := spec.ReadMark(dir)
	if err != nil || unread != nil || use != spec.ForDrive {
		t.Fatalf("the mark is that of %s: %v, %v", use, err, unread)
	}
	if second.Mtim != before.Mtim || second.Ctim != first.Ctim {
		t.Errorf("the times were %v and %v, and are %v and %v", before.Mtim, first.Ctim, second.Mtim, second.Ctim)
	}
}
