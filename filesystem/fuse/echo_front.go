package fuse

import (
	"syscall"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/inotify"
)

// front stands between the kernel and an FS that raises inotify events. It has every request that
// can change something. Those of a helper never reach the FS (F14), and the tracker hears of the
// others.
type front struct {
	*FS
	e *echoer
	t *inotify.Tracker
}

// served returns what a transport must serve for fs.
func served(fs *FS) gofuse.RawFileSystem {
	if fs.echo == nil {
		return fs
	}
	return front{fs, fs.echo, fs.echo.tracker}
}

// inode runs a program's request that changes an inode.
func (f front) inode(h *gofuse.InHeader, node uint64, do func() gofuse.Status) (st gofuse.Status) {
	if f.e.marks.Has(h.Pid) {
		return refused
	}
	c := f.t.ChangeInode(honeyant.Ino(node))
	defer func() { c.End(st.Ok()) }()
	return do()
}

// name runs a program's request that changes a name. made is the reply if it creates one.
func (f front) name(h *gofuse.InHeader, dir uint64, name string, made *gofuse.EntryOut, do func() gofuse.Status) (st gofuse.Status) {
	if f.e.marks.Has(h.Pid) {
		return refused
	}
	c := f.t.ChangeName(honeyant.Ino(dir), name)
	defer func() { c.End(st.Ok()) }()
	if st = do(); st.Ok() && made != nil {
		f.t.Touch(honeyant.Ino(made.NodeId))
	}
	return st
}

func (f front) Lookup(cancel <-chan struct{}, h *gofuse.InHeader, name string, out *gofuse.EntryOut) gofuse.Status {
	if s, echo := f.e.scriptFor(h); echo {
		return f.e.lookup(s, cancel, h, name, out)
	}
	defer f.t.Used()
	moved := f.FS.names.movedDirs.Load()
	st := f.FS.Lookup(cancel, h, name, out)
	if isDir(out.Mode) && f.FS.names.movedDirs.Load() != moved {
		f.e.yield()
	}
	if f.e.uncached.Load() == h.NodeId {
		out.SetEntryTimeout(0)
	}
	return st
}

func (f front) GetAttr(cancel <-chan struct{}, in *gofuse.GetAttrIn, out *gofuse.AttrOut) gofuse.Status {
	defer f.t.Used()
	return f.FS.GetAttr(cancel, in, out)
}

func (f front) ReadDirPlus(cancel <-chan struct{}, in *gofuse.ReadIn, out *gofuse.DirEntryList) gofuse.Status {
	defer f.t.Used()
	return f.FS.ReadDirPlus(cancel, in, out)
}

func (f front) GetXAttr(cancel <-chan struct{}, h *gofuse.InHeader, name string, dest []byte) (uint32, gofuse.Status) {
	if s, echo := f.e.scriptFor(h); echo && (name == inotify.Xattr || h.NodeId&phantomNode != 0) {
		if s != nil && s.Op == inotify.Greet {
			s.saw.Store(true)
		}
		return 0, gofuse.ENODATA
	}
	return f.FS.GetXAttr(cancel, h, name, dest)
}

func (f front) Mknod(cancel <-chan struct{}, in *gofuse.MknodIn, name string, out *gofuse.EntryOut) gofuse.Status {
	if s, echo := f.e.scriptFor(&in.InHeader); echo {
		return f.e.make(s, inotify.Mknod, &in.InHeader, name, out)
	}
	return f.name(&in.InHeader, in.NodeId, name, out, func() gofuse.Status { return f.FS.Mknod(cancel, in, name, out) })
}

func (f front) Mkdir(cancel <-chan struct{}, in *gofuse.MkdirIn, name string, out *gofuse.EntryOut) gofuse.Status {
	if s, echo := f.e.scriptFor(&in.InHeader); echo {
		return f.e.make(s, inotify.Mkdir, &in.InHeader, name, out)
	}
	return f.name(&in.InHeader, in.NodeId, name, out, func() gofuse.Status { return f.FS.Mkdir(cancel, in, name, out) })
}

func (f front) Symlink(cancel <-chan struct{}, h *gofuse.InHeader, target, name string, out *gofuse.EntryOut) gofuse.Status {
	return f.name(h, h.NodeId, name, out, func() gofuse.Status { return f.FS.Symlink(cancel, h, target, name, out) })
}

func (f front) Link(cancel <-chan struct{}, in *gofuse.LinkIn, name string, out *gofuse.EntryOut) gofuse.Status {
	return f.inode(&in.InHeader, in.Oldnodeid, func() gofuse.Status {
		return f.name(&in.InHeader, in.NodeId, name, out, func() gofuse.Status { return f.FS.Link(cancel, in, name, out) })
	})
}

func (f front) Create(cancel <-chan struct{}, in *gofuse.CreateIn, name string, out *gofuse.CreateOut) gofuse.Status {
	return f.name(&in.InHeader, in.NodeId, name, &out.EntryOut, func() gofuse.Status { return f.FS.Create(cancel, in, name, out) })
}

func (f front) Tmpfile(cancel <-chan struct{}, in *gofuse.CreateIn, out *gofuse.CreateOut) gofuse.Status {
	return f.inode(&in.InHeader, 0, func() gofuse.Status { return f.FS.Tmpfile(cancel, in, out) })
}

func (f front) Unlink(cancel <-chan struct{}, h *gofuse.InHeader, name string) gofuse.Status {
	if s, echo := f.e.scriptFor(h); echo {
		return s.names(inotify.Unlink, h, name)
	}
	return f.name(h, h.NodeId, name, nil, func() gofuse.Status { return f.FS.Unlink(cancel, h, name) })
}

func (f front) Rmdir(cancel <-chan struct{}, h *gofuse.InHeader, name string) gofuse.Status {
	if s, echo := f.e.scriptFor(h); echo {
		return s.names(inotify.Rmdir, h, name)
	}
	return f.name(h, h.NodeId, name, nil, func() gofuse.Status { return f.FS.Rmdir(cancel, h, name) })
}

func (f front) Rename(cancel <-chan struct{}, in *gofuse.RenameIn, oldName, newName string) gofuse.Status {
	h := &in.InHeader
	if s, echo := f.e.scriptFor(h); echo {
		if s == nil || !s.sawTo.Load() {
			return refused
		}
		moved := f.FS.moveName(in, oldName, newName)
		st := s.names(inotify.Rename, h, oldName)
		moved(st.Ok())
		if st == gofuse.OK && s.Ino != phantomIno { // or its next lookup may get a stand-in
			f.FS.names.tell(s.Ino, s.ToDir, newName)
		}
		return st
	}
	// The new name ends first, so the tracker never loses the file.
	return f.name(h, in.NodeId, oldName, nil, func() gofuse.Status {
		return f.name(h, in.Newdir, newName, nil, func() gofuse.Status { return f.FS.Rename(cancel, in, oldName, newName) })
	})
}

func (f front) SetAttr(cancel <-chan struct{}, in *gofuse.SetAttrIn, out *gofuse.AttrOut) gofuse.Status {
	if s, echo := f.e.scriptFor(&in.InHeader); echo {
		return f.e.modify(s, cancel, in, out)
	}
	return f.inode(&in.InHeader, in.NodeId, func() gofuse.Status { return f.FS.SetAttr(cancel, in, out) })
}

func (f front) SetXAttr(cancel <-chan struct{}, in *gofuse.SetXAttrIn, name string, value []byte) gofuse.Status {
	return f.inode(&in.InHeader, in.NodeId, func() gofuse.Status { return f.FS.SetXAttr(cancel, in, name, value) })
}

func (f front) RemoveXAttr(cancel <-chan struct{}, h *gofuse.InHeader, name string) gofuse.Status {
	if s, _ := f.e.scriptFor(h); s.on(inotify.Attrib, h) {
		return gofuse.OK
	}
	return f.inode(h, h.NodeId, func() gofuse.Status { return f.FS.RemoveXAttr(cancel, h, name) })
}

// Open gives the helper the handle 0, which no open file has.
func (f front) Open(cancel <-chan struct{}, in *gofuse.OpenIn, out *gofuse.OpenOut) gofuse.Status {
	s, echo := f.e.scriptFor(&in.InHeader)
	if s.on(inotify.Close, &in.InHeader) {
		*out = gofuse.OpenOut{OpenFlags: gofuse.FOPEN_KEEP_CACHE | gofuse.FOPEN_NOFLUSH}
		return gofuse.OK
	}
	if !echo && in.Flags&(syscall.O_ACCMODE|syscall.O_TRUNC) == syscall.O_RDONLY {
		return f.FS.Open(cancel, in, out)
	}
	return f.inode(&in.InHeader, in.NodeId, func() gofuse.Status { return f.FS.Open(cancel, in, out) })
}

// Flush comes for the helper's handle before Linux 5.16.
func (f front) Flush(cancel <-chan struct{}, in *gofuse.FlushIn) gofuse.Status {
	if in.Fh == 0 {
		return gofuse.OK
	}
	return f.FS.Flush(cancel, in)
}

func (f front) Release(cancel <-chan struct{}, in *gofuse.ReleaseIn) {
	if h, ok := f.files.get(in.Fh); ok && h.Flags().Write {
		defer f.t.ChangeInode(h.Ino()).End(true)
	}
	f.FS.Release(cancel, in)
}

// Write needs an open file, as do Fallocate and CopyFileRange. A helper has none.
func (f front) Write(cancel <-chan struct{}, in *gofuse.WriteIn, data []byte) (uint32, gofuse.Status) {
	defer f.t.Touch(honeyant.Ino(in.NodeId))
	return f.FS.Write(cancel, in, data)
}

func (f front) Fallocate(cancel <-chan struct{}, in *gofuse.FallocateIn) gofuse.Status {
	return f.inode(&in.InHeader, in.NodeId, func() gofuse.Status { return f.FS.Fallocate(cancel, in) })
}

func (f front) CopyFileRange(cancel <-chan struct{}, in *gofuse.CopyFileRangeIn) (n uint32, st gofuse.Status) {
	defer f.t.ChangeInode(honeyant.Ino(in.NodeIdOut)).End(true)
	return f.FS.CopyFileRange(cancel, in)
}
