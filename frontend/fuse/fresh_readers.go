package fuse

import (
	"maps"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/util/wait"
)

// read(2) takes a page, then checks the size, then copies (filemap_read in mm/filemap.c). If a
// thread is preempted while it holds the last page and the size rises, it copies the zeros at the
// end of that page, even though the page was dropped. The thread never sleeps in that window. So
// after the drop, the size is raised only when each thread that may be reading has slept or run.

// tailReaders are the threads that may hold the last page of a file. openInodes.mu guards it.
type tailReaders struct {
	threads map[uint32]struct{} // opened the file, or sent a GETATTR before a read
	unseen  bool                // under a timeout, other threads may have read without a request
	tails   uint64              // counts the times that the kernel got a last page
	gone    uint64              // how many of them were dropped and waited for

	waiting sync.Mutex // held during a wait, so that a second wait cannot end before the first
}

const (
	mostTailReaders = 1024
	threadPoll      = 50 * time.Microsecond
)

// noteReader notes a thread that may go on to read an open file from the kernel's pages.
func (fs *FS) noteReader(h *handle, thread uint32) {
	if thread == 0 || h.direct || !h.Flags().Read {
		return
	}
	fs.inodes.with(h.Ino(), func(in *openInode) {
		if in.readers.threads == nil || len(in.readers.threads) >= mostTailReaders {
			in.readers.threads, in.readers.unseen = map[uint32]struct{}{}, true
		}
		in.readers.threads[thread] = struct{}{}
	})
}

// dropBefore drops pages of an open file. A length of 0 means to the end. If the size is about to
// rise, it also waits until no thread holds the last page. It does not wait for the thread caller,
// which is waiting for a reply.
func (fs *FS) dropBefore(rise bool, ino honeyant.Ino, off, length int64, caller uint32) error {
	var r *tailReaders
	var dropped uint64
	fs.inodes.with(ino, func(in *openInode) { r, dropped = &in.readers, in.readers.tails })
	if err := fs.cache.expirePages(uint64(ino), off, length); err != nil || !rise || r == nil {
		return err
	}
	r.waiting.Lock()
	defer r.waiting.Unlock()
	var threads map[uint32]struct{}
	var unseen bool
	fs.inodes.with(ino, func(in *openInode) {
		if r.tails != r.gone && len(r.threads) > 0 {
			in.stir()
			threads, unseen = maps.Clone(r.threads), r.unseen
			r.gone, r.unseen = max(r.gone, dropped), false
		}
	})
	if unseen {
		threads = withSiblings(threads)
	}
	delete(threads, caller)
	fs.awaitThreads(threads)
	return nil
}

// withSiblings returns all threads of the processes of threads.
func withSiblings(threads map[uint32]struct{}) map[uint32]struct{} {
	all := map[uint32]struct{}{}
	for thread := range threads {
		if _, listed := all[thread]; listed {
			continue
		}
		for _, id := range proc.Of(thread).Threads() {
			all[uint32(id)] = struct{}{}
		}
	}
	return all
}

// awaitThreads returns when each thread has slept, run or ended, or after notifyDeadline.
func (fs *FS) awaitThreads(threads map[uint32]struct{}) {
	began := currentInstant()
	ran := map[uint32]string{}
	for thread := range threads {
		if runtime, runnable := fs.lookAtThread(thread); runnable {
			ran[thread] = runtime
		}
	}
	for pause := threadPoll; len(ran) > 0 && began.age() < notifyDeadline; pause = wait.Next(pause, 0, replyRetry) {
		time.Sleep(pause)
		maps.DeleteFunc(ran, func(thread uint32, before string) bool {
			if fs.cache.threads.askedSince(thread, began) {
				return true
			}
			runtime, runnable := fs.lookAtThread(thread)
			return !runnable || runtime != before
		})
	}
}
