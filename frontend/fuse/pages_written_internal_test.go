package fuse

import (
	"testing"

	"github.com/honeyant/honeyant"
)

// The kernel may have discarded the reply with the new mtime. It would keep its pages from before
// another machine's write if it got the old mtime again.
func TestLateReplyBringsNoOldMtimeBack(t *testing.T) {
	at := func(sec int64) *honeyant.Attr {
		return &honeyant.Attr{Ino: 2, Size: 1 << 20, Mtime: honeyant.Time{Sec: sec}}
	}
	var w writtenPages
	w.wrote(2, 1<<20)
	w.keep(at(1), 1, 1)
	w.keep(at(2), 2, 2) // another machine has written
	w.shown(at(1))
	w.wrote(2, 1<<20)
	a := at(3)
	if !w.keep(a, 2, 2) || a.Mtime.Sec != 2 {
		t.Errorf("a read gets the mtime %d, want 2", a.Mtime.Sec)
	}
}
