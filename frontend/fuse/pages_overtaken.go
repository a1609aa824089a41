package fuse

import (
	"slices"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
)

// write(2) copies into a page, unlocks it, and then sends the WRITE (fuse_fill_write_pages). If the
// page is dropped in between, another thread's READ can overtake that WRITE, and its old bytes stay
// in the cache. The daemon cannot see all drops. So it drops the written range after any READ that
// may have come after the copy (F11). The kernel makes one such write at a time, so earlier READs
// than the previous WRITE do not matter.

// pageReads are the READs into the page cache since the last WRITE from it. openInodes.mu guards
// it.
type pageReads struct {
	recent   []pageRead
	drops    int      // in progress
	dropping *refresh // ends with the last of them
}

type pageRead struct {
	from, to uint64
	thread   uint32 // 0 if several or unknown
	began    instant
}

// mostPageReads bounds pageReads.recent. Further READs widen its last entry.
const mostPageReads = 16

// reading notes a READ into the page cache, before it gets its bytes.
func (o *openInodes) reading(ino honeyant.Ino, in *gofuse.ReadIn) {
	r := pageRead{in.Offset, in.Offset + uint64(in.Size), in.Pid, currentInstant()}
	o.with(ino, func(in *openInode) {
		all := in.reads.recent
		if n := len(all) - 1; len(all) == mostPageReads {
			r.from, r.to, r.began = min(r.from, all[n].from), max(r.to, all[n].to), max(r.began, all[n].began)
			if r.thread != all[n].thread {
				r.thread = 0
			}
			all = all[:n]
		}
		in.reads.recent = append(all, r)
	})
}

// afterPagedWrite drops the range of a write from the page cache if a READ may have overtaken it.
func (o *openInodes) afterPagedWrite(k *kernelCache, ino honeyant.Ino, w *gofuse.WriteIn) {
	from, to := w.Offset, w.Offset+uint64(w.Size)
	overtook := func(r pageRead) bool {
		// A thread copies after its own earlier requests.
		earlier := r.thread != 0 && r.thread == w.Pid || k.threads.askedSince(w.Pid, r.began)
		return r.from < to && from < r.to && !earlier
	}
	var reads *pageReads
	o.with(ino, func(in *openInode) {
		if slices.ContainsFunc(in.reads.recent, overtook) && k.canNotify.Load() {
			reads = &in.reads
			if reads.drops++; reads.drops == 1 {
				reads.dropping = &refresh{done: make(chan struct{}), partial: true}
			}
		}
		in.reads.recent = in.reads.recent[:0]
	})
	if reads == nil {
		return
	}
	done := make(chan struct{})
	go func() { // never on the request's thread; see FS.read
		defer close(done)
		_ = k.expirePages(uint64(ino), int64(from), int64(to-from)) // fails only if the connection has ended
		o.mu.Lock()
		defer o.mu.Unlock()
		if reads.drops--; reads.drops == 0 {
			close(reads.dropping.done)
			reads.dropping = nil
		}
	}()
	// A last page that is written in part may stay locked until the reply. Then the GETATTR of the
	// next read waits in place of the write.
	if to%pageSize == 0 && to-from >= pageSize {
		select {
		case <-done:
		case <-time.After(notifyDeadline): // a read of such a page hangs
		}
	}
}
