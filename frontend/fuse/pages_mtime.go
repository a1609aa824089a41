package fuse

import (
	"context"
	"syscall"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/fileprobe"
	"github.com/honeyant/honeyant/internal/util/lazy"
)

// Only the reply to a SETATTR gives the kernel a new mtime without costing it the file's pages
// (fuse_do_setattr in fs/fuse/dir.c). So a probe makes the kernel send one, which changes nothing.
// It needs the inode's lock, which a program may hold while it waits for a GETATTR. So no GETATTR
// waits for the probe until its SETATTR shows that it has the lock.

const (
	// probeAfter is how many checks cost about as much as a probe.
	probeAfter = 32
	// probePause follows a probe that failed.
	probePause = time.Second
	// probeDeadline bounds the answer to a probe, during which the file's writers wait.
	probeDeadline = time.Second
)

// mtimeProbe is the state of a file's probes for the mtime.
type mtimeProbe struct {
	running chan struct{} // closed at its end; nil if none runs
	failed  instant

	answer *refresh // from the SETATTR until the kernel has taken its reply
	attr   honeyant.Attr
}

func (p *mtimeProbe) paused() bool { return p.failed.age() < probePause }

// considerProbe starts a probe if the writes have paused, if the pages need one to be guarded, or
// if a lazy mtime needs one to get timeouts. fs.inodes.mu is held.
func (in *openInode) considerProbe(fs *FS) {
	w, p := &in.written, &in.probe
	due := w.checks >= probeAfter || w.cached >= leastGuarded && w.access == access{} || w.seen && fs.options.LazyMtime
	if !due || w.wrote == 0 || p.running != nil || p.paused() || !fs.cache.canNotify.Load() || !in.pagesGood(fs) {
		return
	}
	p.running = make(chan struct{})
	// It names no threads: searching their descriptors may cost more than the checks.
	probe := fileprobe.Probe{Ino: uint64(in.file.Ino()), Minor: fs.minor.Load(), Generation: fs.options.Incarnation, Mtime: true}
	go func() {
		err := fs.cache.runProbe(probe)
		if err != nil {
			fs.options.Log.Debug("fuse: a probe has not brought the mtime", "inode", probe.Ino, "error", err)
		}
		fs.inodes.mu.Lock()
		defer fs.inodes.mu.Unlock()
		if err != nil || p.answer == nil {
			p.failed = currentInstant()
		} else {
			w.mtime, w.access, w.checks = p.attr.Mtime, accessOf(&p.attr), 0
		}
		if p.answer != nil {
			close(p.answer.done)
			in.running, p.answer = nil, nil
		}
		close(p.running)
		p.running = nil
	}()
}

// awaitProbe lets a close wait for the file's probe, which would make an umount fail with EBUSY.
func (o *openInodes) awaitProbe(c *call, ino honeyant.Ino) {
	var running chan struct{}
	if o.with(ino, func(in *openInode) { running = in.probe.running }); running == nil {
		return
	}
	select {
	case <-running:
	case <-c.Done():
	case <-time.After(notifyDeadline):
	}
}

func isMtimeProbe(in *gofuse.SetAttrIn) bool {
	return in.Valid == gofuse.FATTR_ATIME && int64(in.Atime) == fileprobe.MarkSec && in.Atimensec == fileprobe.MarkNsec
}

// answerProbe answers the SETATTR of a probe. The kernel takes the size too, so other replies and
// refreshes wait until it has done so.
func (o *openInodes) answerProbe(fs *FS, c *call, ino honeyant.Ino, out *gofuse.AttrOut) gofuse.Status {
	ctx := lazy.WithTimeoutCause(c.ctx, probeDeadline, context.DeadlineExceeded)
	defer ctx.End()
	a, err := fs.volume.GetAttr(ctx, ino)
	s := gofuse.Status(syscall.ECANCELED) // the kernel then takes nothing
	o.with(ino, func(in *openInode) {
		p := &in.probe
		if err == nil && p.running != nil && in.running == nil && in.pagesGood(fs) && a.Size == in.cached.Size {
			p.answer, p.attr = &refresh{done: make(chan struct{}), partial: true, keeps: true}, a
			in.running, in.written.seen, s = p.answer, false, gofuse.OK
		}
	})
	out.Attr = kernelAttr(&a)
	return s
}
