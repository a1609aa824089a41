package fuse

import (
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/inotify"
)

// script says how to answer the helper during one step. No answer changes the volume (F14).
type script struct {
	inotify.Step
	thread uint32
	over   chan struct{} // closed when the kernel has processed all replies

	pretends bool        // lookups of Name and To get no true answer
	shown    bool        // Name leads to Ino, which may be phantomIno; To never exists
	isDir    bool        // the phantom's type
	current  func() bool // see inotify.Event; may be nil
	dead     uint32      // the mode of Ino, if it is deleted and Name is its place in limbo

	saw, sawTo atomic.Bool // the kernel has got these answers
	sizing     atomic.Bool // a reply with the size of Ino may be on its way
}

const (
	// phantomNode marks the node IDs of phantoms, which all show phantomIno. No inode has that bit.
	phantomNode = 1 << 63
	phantomIno  = phantomNode
	// limboNode is a phantom directory in the root. Deleted inodes get a last name there, and it is
	// the other end of a move that has only one.
	limboNode = phantomNode
	// echoDeadline bounds a request that the helper makes while it has an inode locked.
	echoDeadline = time.Second

	// The kernel keeps its dentry after these errors, but drops it after ENOENT or EINTR.
	refused  = gofuse.EPERM
	notNow   = gofuse.Status(syscall.ENOMEM) // for LOOKUP, where any other error drops it too
	tryAgain = gofuse.EAGAIN
)

// limboName is too long for a real entry.
var limboName = strings.Repeat("-", honeyant.MaxName+1)

// inLimbo returns a step on a name in limbo.
func inLimbo(name string) inotify.Step {
	return inotify.Step{Dir: limboNode, Path: []byte(limboName), Name: []byte(name)}
}

// scriptFor reports whether a request comes from a helper. Its script is nil between steps, and if
// the helper is an earlier one.
func (e *echoer) scriptFor(h *gofuse.InHeader) (s *script, echo bool) {
	if !e.marks.Has(h.Pid) {
		return nil, false
	}
	if s = e.script.Load(); s == nil || s.thread != h.Pid {
		return nil, true
	}
	return s, true
}

// phantom fills in an entry that expires at once, so that no program is ever led to it.
func (e *echoer) phantom(isDir bool, out *gofuse.EntryOut) {
	*out = gofuse.EntryOut{NodeId: phantomNode | e.phantoms.Add(1)}
	out.Ino, out.Mode, out.Nlink = phantomIno, honeyant.ModeFile, 1
	if isDir {
		out.Mode = honeyant.ModeDir
	}
	out.SetAttrTimeout(time.Minute) // so that the kernel never asks
}

// lookup answers the helper's LOOKUP.
func (e *echoer) lookup(s *script, cancel <-chan struct{}, h *gofuse.InHeader, name string, out *gofuse.EntryOut) gofuse.Status {
	if s == nil {
		return notNow
	}
	isName, isTo := h.NodeId == uint64(s.Dir) && name == string(s.Name), h.NodeId == uint64(s.ToDir) && name == string(s.To)
	switch {
	case name == limboName:
		e.phantom(true, out)
		out.NodeId = limboNode
		return gofuse.OK
	case s.dead != 0 && h.NodeId == limboNode:
		return e.lookupDead(s, cancel, *h, out)
	case !s.pretends || !isName && !isTo:
		st := e.fs.Lookup(cancel, h, name, out)
		if st != gofuse.OK && st != gofuse.ENOENT {
			return notNow
		}
		return st
	case s.current != nil && !s.current(): // exact, since local changes need the directory's lock
		return notNow
	case isTo:
		s.sawTo.Store(true)
		return gofuse.ENOENT
	case s.shown && s.Ino != phantomIno:
		own := *h
		if own.NodeId = uint64(s.Ino); e.fs.Lookup(cancel, &own, ".", out) != gofuse.OK { // no timeouts
			return notNow
		}
		s.saw.Store(true)
		return gofuse.OK
	}
	if s.saw.Store(true); !s.shown {
		return gofuse.ENOENT
	}
	e.phantom(s.isDir, out)
	return gofuse.OK
}

// lookupDead finds a deleted inode. It keeps its true attributes as long as it is open.
func (e *echoer) lookupDead(s *script, cancel <-chan struct{}, h gofuse.InHeader, out *gofuse.EntryOut) gofuse.Status {
	h.NodeId = uint64(s.Ino)
	st, open := e.fs.Lookup(cancel, &h, ".", out), e.fs.cache.IsOpen(s.Ino)
	if !open && (st == gofuse.ENOENT || st == gofuse.Status(syscall.ESTALE)) {
		e.fs.entry(&honeyant.Attr{Ino: s.Ino, Mode: s.dead}, out)
	} else if st != gofuse.OK || out.Nlink != 0 {
		return notNow
	}
	s.saw.Store(true)
	return gofuse.OK
}

// names agrees to a change of names, if the kernel has just looked them up. Otherwise it would
// apply the change to a dentry of a real inode.
func (s *script) names(op inotify.Op, h *gofuse.InHeader, name string) gofuse.Status {
	if s == nil || s.Op != op || h.NodeId != uint64(s.Dir) || name != string(s.Name) || !s.saw.Load() {
		return refused
	}
	return gofuse.OK
}

// make answers the helper's MKNOD or MKDIR.
func (e *echoer) make(s *script, op inotify.Op, h *gofuse.InHeader, name string, out *gofuse.EntryOut) gofuse.Status {
	if s.names(op, h, name) != gofuse.OK || s.shown {
		return refused
	}
	e.phantom(s.isDir, out)
	return gofuse.OK
}

// on reports whether a request is the step's own, on its inode.
func (s *script) on(op inotify.Op, h *gofuse.InHeader) bool {
	return s != nil && s.Op == op && (h.NodeId == uint64(s.Ino) || s.Ino == phantomIno && h.NodeId&phantomNode != 0)
}

// modify answers the helper's SETATTR with the true attributes. The kernel takes their size however
// old it is, and drops the pages beyond it. So no other reply may show a newer size until the step
// is over: the step takes the place of a refresh, for which those replies wait (F13).
func (e *echoer) modify(s *script, cancel <-chan struct{}, in *gofuse.SetAttrIn, out *gofuse.AttrOut) gofuse.Status {
	if !s.on(inotify.Modify, &in.InHeader) {
		return refused
	}
	fs := e.fs
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	defer time.AfterFunc(echoDeadline, c.end).Stop()
	s.sizing.Store(true) // for a first open
	a, err := fs.volume.GetAttr(c.ctx, s.Ino)
	if err != nil || fs.cache.run(c, fs.cache.BeforeForcedAttrs(&a, c.thread, echoDeadline, s.over)) != nil {
		return tryAgain
	}
	fs.fill(&a, &out.Attr)
	out.SetTimeout(0)
	return gofuse.OK
}

// awaitSize holds an open back while the helper's SETATTR may still set the file's size. The file
// counts as open already, so a later SETATTR sees it.
func (e *echoer) awaitSize(c *call, ino honeyant.Ino) {
	if e == nil {
		return
	}
	if s := e.script.Load(); s != nil && s.Ino == ino && s.sizing.Load() {
		select {
		case <-s.over:
		case <-c.Done():
		}
	}
}
