package daemon

import (
	"errors"
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/internal/host/diskspace"
)

func TestAFailedStartNamesTheInodes(t *testing.T) {
	full := &fs.PathError{Op: "open", Path: "/d/meta/000009.log", Err: syscall.ENOSPC}
	none, some := diskspace.Count{Path: "/d", Total: 1000}, diskspace.Count{Path: "/d", Total: 1000, Free: 500}
	if err := blameInodes(full, none); !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "/d has 0 of 1000 inodes left") {
		t.Error(err)
	}
	if blameInodes(full, some) != error(full) || blameInodes(errAlone, none) != errAlone {
		t.Error("the inodes are blamed for something else")
	}
}
