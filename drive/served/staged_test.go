package served_test

import (
	"testing"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/drive/webdav"
)

// Only then does a mount take its bytes past the page cache.
func TestAnUploadIsOpenForWritingAlone(t *testing.T) {
	view := must(webdav.New(t.TempDir()).Files().View(t.Context(), access.Visitor{}))
	defer view.Close()
	f := must(served.CreateStaged(view, access.TempPrefix+"x", 0o600))
	defer f.Close()
	if flags := must(unix.FcntlInt(f.Fd(), unix.F_GETFL, 0)); flags&unix.O_ACCMODE != unix.O_WRONLY {
		t.Errorf("the flags are %#o", flags)
	}
}
