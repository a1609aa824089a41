package fuse

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/fileprobe"
	"github.com/honeyant/honeyant/internal/util/wait"
)

// No notification lowers a file's size, and a reply must not. The kernel would zero the rest of the
// last page without the inode's lock (fuse_change_attributes), even while that page carries another
// thread's write to the daemon. A short READ lowers the size and zeroes nothing. So a probe reads
// at the new end, and replies with attributes wait for it (F13).

// shownSize is the largest size that the kernel may have for an inode that is not open.
type shownSize struct {
	ino  honeyant.Ino
	size uint64
}

// largest returns where the largest size that the kernel may have for an inode is kept. Of inodes
// that are not open, only the latest in each slot is remembered. o.mu is held.
func (o *openInodes) largest(ino honeyant.Ino) *uint64 {
	if in := o.of[ino]; in != nil {
		return &in.largest
	}
	slot := &o.closed[cacheSlot(ino)]
	if slot.ino != ino {
		*slot = shownSize{ino: ino}
	}
	return &slot.size
}

// shown notes a size that the kernel may take from a reply.
func (o *openInodes) shown(ino honeyant.Ino, size uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	largest := o.largest(ino)
	*largest = max(*largest, size)
}

// cut notes a truncation that this kernel requested. It takes that size in any case, but a running
// refresh may raise it again.
func (o *openInodes) cut(ino honeyant.Ino, size uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if in := o.of[ino]; in == nil || in.running == nil {
		*o.largest(ino) = size
	}
}

// oversized reports whether a reply with this size may shorten a file whose pages are in use.
func (in *openInode) oversized(size uint64) bool { return in.paged > 0 && size < in.largest }

// errProbe is the result of a refresh for the probe's own requests, which cannot wait for it.
var errProbe = errors.New("the size is being lowered")

// lowering reports whether a probe of the inode is running.
func (o *openInodes) lowering(ino honeyant.Ino) (yes bool) {
	o.with(ino, func(in *openInode) { yes = in.running != nil && in.running.lowers })
	return yes
}

// threadOfProcess reports whether a thread belongs to a process.
func threadOfProcess(thread uint32, pid int) bool {
	return thread != 0 && pid != 0 && unix.Tgkill(pid, int(thread), 0) == nil
}

func ownThread(thread uint32) bool { return threadOfProcess(thread, os.Getpid()) }

// startLowering probes in the background until the kernel has the file's size. The kernel ignores a
// READ that a write has overtaken, so it may take several probes. If none succeeds, the next reply
// lowers the size. fs.inodes.mu is held.
func (in *openInode) startLowering(fs *FS, caller uint32) *refresh {
	r := &refresh{done: make(chan struct{}), partial: true, lowers: true}
	p := fileprobe.Probe{
		Ino: uint64(in.file.Ino()), Minor: fs.minor.Load(), Generation: fs.options.Incarnation,
		Threads: [2]uint32{caller, in.opener},
	}
	in.running = r
	go func() {
		began, err := currentInstant(), error(fileprobe.ErrLarger)
		for pause := time.Duration(0); err == fileprobe.ErrLarger && began.age() < notifyDeadline; pause = wait.Next(pause, threadPoll, replyRetry) {
			time.Sleep(pause)
			fs.inodes.mu.Lock()
			in.largest = in.file.Content(fs).Size
			p.Size = in.largest
			fs.inodes.mu.Unlock()
			err = fs.cache.runProbe(p)
		}
		if err != nil {
			fs.options.Log.Log(context.Background(), fs.inodes.levelOfFailedProbe(in), probeFailed, "inode", p.Ino, "error", err)
		}
		fs.inodes.mu.Lock()
		defer fs.inodes.mu.Unlock()
		in.running = nil
		close(r.done)
	}()
	return r
}

const (
	probeFailed = "fuse: cannot lower the kernel's size of a file that another machine shortened, so a stat can damage " +
		"another thread's write; check that the daemon has CAP_DAC_READ_SEARCH"
	// warnOfProbesEvery bounds the warnings of a daemon whose probes all fail.
	warnOfProbesEvery = time.Hour
)

// levelOfFailedProbe returns how to log a failure. That of a file which was closed meanwhile does
// no harm.
func (o *openInodes) levelOfFailedProbe(in *openInode) slog.Level {
	o.mu.Lock()
	defer o.mu.Unlock()
	if in.paged == 0 || o.warned.age() < warnOfProbesEvery {
		return slog.LevelDebug
	}
	o.warned = currentInstant()
	return slog.LevelWarn
}
