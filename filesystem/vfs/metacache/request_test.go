package metacache

import (
	"context"
	"testing"

	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/meta"
)

func TestRequestsOutliveTheProcess(t *testing.T) {
	l, err := handover.NewLedger()
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	call := func(n uint64) context.Context { return context.WithValue(t.Context(), RequestKey{}, n) }
	var old, next requests
	old.resume(l, handover.LoadRequests(l))
	for n := range uint64(2) {
		old.trackChange(call(1+n), mkfile("a"), new(meta.Want))(&meta.EntryReply{Attr: fileAttr(7, 1)}, nil)
	}
	old.undo(2)
	old.Appending(call(3), 100)

	next.resume(l, handover.LoadRequests(l))
	if ino, done := next.Done(1); !done || ino != 7 {
		t.Errorf("the answered call: done %v, inode %d", done, ino)
	}
	if _, done := next.Done(2); done {
		t.Error("the call whose change was lost would not run again")
	}
	if off, begun := next.AppendedAt(3); !begun || off != 100 {
		t.Errorf("the append: begun %v, at %d", begun, off)
	}
}
