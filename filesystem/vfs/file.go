package vfs

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
)

// File is an open file description. Safe for concurrent use.
type File struct {
	v     *Volume
	in    *inode
	f     OpenFlags
	ahead readaheadWindow
	made  bool        // the Create that opened the file also created it
	eager atomic.Bool // see WithoutFlush
	told  session.LossMark
	guard *fence.Descriptor

	shuts   uint32      // inode.shuts at the open
	refused fence.State // not Clear if it was opened with OrFenced where it may not write

	mu     sync.Mutex // guards closed
	closed bool
}

// Made reports whether the Create that opened the file also created it.
func (f *File) Made() bool { return f.made }

func (f *File) object() string { return f.in.object() }

// Ino returns the inode number.
func (f *File) Ino() honeyant.Ino { return f.in.ino }

// Flags returns the flags that the File was opened with.
func (f *File) Flags() OpenFlags { return f.f }

// Mode returns the inode's cached mode, or 0 if it is unknown.
func (f *File) Mode() uint32 {
	f.in.mu.Lock()
	defer f.in.mu.Unlock()
	return f.in.attr.Mode
}

// report returns the error for a loss since the File was opened, once per File.
func (f *File) report() error { return f.v.losses.Tell(f.in.ino, &f.told) }

// WithoutFlush reports whether the File's descriptors may be closed without Flush. They may if the
// file is new and private: other machines must recall the lease to see it, and the recall commits
// the bytes. After a true result, each write commits before it returns whenever the file is not
// private, or errors must be reported early (see reportsEarly). Each write is also paced like a
// close, which would cut the files of a slow lane into small chunks.
func (f *File) WithoutFlush() bool {
	if !f.made || !f.v.writer.private(f.in) || f.v.writer.laneOf(f.in).line.Slow() {
		return false
	}
	f.eager.Store(true)
	return true
}

// InBulkWork reports whether the calling thread makes many names in a row. WithoutFlush
// then gains the most: any other exclusive create waits for the leader.
func (v *Volume) InBulkWork(ctx context.Context) bool { return v.state.InRun(ctx) }

// Resumed marks the File as taken over from an earlier process. without is what WithoutFlush
// returned there.
func (f *File) Resumed(without bool) { f.eager.Store(without) }

// Locked reports whether this node may hold a lock on the file, through any File.
func (f *File) Locked() bool { return f.in.locked() }
