package fuse

import (
	"time"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/kernelcache"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
)

// dir is an open directory.
type dir struct {
	open   *vfs.Dir
	kept   bool // the kernel may cache the listing
	places dirPositions
}

// OpenDir opens a directory for listing.
func (fs *FS) OpenDir(cancel <-chan struct{}, in *gofuse.OpenIn, out *gofuse.OpenOut) gofuse.Status {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	d, err := fs.volume.OpenDir(c.ctx, honeyant.Ino(in.NodeId))
	if err != nil {
		return status(err)
	}
	kept, keep := fs.cache.OpenDir(d.Ino(), func() time.Duration { return fs.volume.InodeLease(d.Ino()) })
	if c.byStandIn {
		kept, keep = false, false
	}
	if kept {
		out.OpenFlags = gofuse.FOPEN_CACHE_DIR
	}
	if keep {
		out.OpenFlags |= gofuse.FOPEN_KEEP_CACHE
	}
	out.Fh = fs.dirs.add(&dir{open: d, kept: kept})
	fs.noteDir(out.Fh, d.Ino())
	return gofuse.OK
}

// ReleaseDir ends an open directory.
func (fs *FS) ReleaseDir(in *gofuse.ReleaseIn) {
	fs.count(in.Opcode)
	if d, ok := fs.dirs.take(in.Fh); ok {
		d.open.Close()
		fs.forgetDir(in.Fh)
	}
}

// FsyncDir is fsync(2) of a directory.
func (fs *FS) FsyncDir(cancel <-chan struct{}, in *gofuse.FsyncIn) gofuse.Status {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	d, ok := fs.dirs.get(in.Fh)
	if !ok {
		return fs.noHandle()
	}
	return status(d.open.Sync(c.ctx))
}

// ReadDir lists names.
func (fs *FS) ReadDir(cancel <-chan struct{}, in *gofuse.ReadIn, out *gofuse.DirEntryList) gofuse.Status {
	_, status := fs.list(cancel, in, func(e gofuse.DirEntry) bool { return out.AddDirEntry(e) })
	return status
}

// ReadDirPlus lists names together with their cached attributes, so that the kernel need not look
// them up.
func (fs *FS) ReadDirPlus(cancel <-chan struct{}, in *gofuse.ReadIn, out *gofuse.DirEntryList) gofuse.Status {
	var all []listed
	rich := fs.cache.CachesNames() && in.NodeId&standIn == 0
	d, status := fs.list(cancel, in, func(e gofuse.DirEntry) bool {
		entry := out.AddDirLookupEntry(e) // node ID 0: "look it up yourself"
		if entry != nil && e.Off > afterDotDot && rich {
			all = append(all, listed{e.Name, honeyant.Ino(e.Ino), entry})
		}
		return entry != nil
	})
	if status == gofuse.OK && len(all) > 0 {
		fs.enrich(d.open.Ino(), in, all)
	}
	return status
}

// listed is an entry in a READDIRPLUS reply.
type listed struct {
	name string
	ino  honeyant.Ino
	out  *gofuse.EntryOut
}

// enrich adds attributes and timeouts to the entries that are cached under a lease.
func (fs *FS) enrich(dir honeyant.Ino, in *gofuse.ReadIn, all []listed) {
	from := kernelcache.Request{Since: fs.cache.Generation(), Thread: in.Pid, Finds: true}
	var last time.Duration
	for _, e := range all {
		a, left := fs.volume.EntryLease(dir, e.name, e.ino)
		lease := func() time.Duration { return left }
		name := fs.cache.NameTimeout(kernelcache.Name{Dir: dir, Name: e.name}, e.ino, from, lease)
		if name == 0 {
			continue
		}
		if attrs := fs.cache.AttrTimeout(e.ino, from, lease); attrs > 0 {
			fs.names.found(e.ino, dir, e.name)
			fs.entry(&a, e.out)
			e.out.SetEntryTimeout(name)
			e.out.SetAttrTimeout(attrs)
			last = name
		}
	}
	if last > 0 {
		fs.cache.ListedNames(dir, last)
	}
}

// list passes the entries after in.Offset to add, until add returns false.
func (fs *FS) list(cancel <-chan struct{}, in *gofuse.ReadIn, add func(gofuse.DirEntry) bool) (*dir, gofuse.Status) {
	c := fs.begin(cancel, &in.InHeader)
	defer c.done()
	d, ok := fs.dirs.get(in.Fh)
	if !ok {
		return nil, fs.noHandle()
	}
	if ino := d.open.Ino(); d.kept {
		listed := func() {
			fs.cache.carry(fs.cache.Listed(ino, func() time.Duration { return fs.volume.InodeLease(ino) }))
		}
		listed()
		defer listed()
	}
	if in.Offset < afterDot && !add(gofuse.DirEntry{Name: ".", Mode: honeyant.ModeDir, Ino: uint64(d.open.Ino()), Off: afterDot}) {
		return d, gofuse.OK
	}
	if in.Offset < afterDotDot {
		// The parent's inode number would cost a request, and programs do not use it.
		if !add(gofuse.DirEntry{Name: "..", Mode: honeyant.ModeDir, Ino: gofuse.FUSE_UNKNOWN_INO, Off: afterDotDot}) {
			return d, gofuse.OK
		}
	}
	at, cookie, skip := d.places.from(in.Offset)
	err := d.open.Read(c.ctx, cookie, false, func(e meta.DirEntry) bool {
		if skip > 0 && groupOf(e.Cookie) == at.group() {
			skip--
			at.cookie = e.Cookie
			return true
		}
		skip = 0
		next := at.next(e.Cookie)
		if next.group() == at.group() {
			d.places.tie(at, next)
		}
		if !add(gofuse.DirEntry{Name: e.Name, Mode: e.Type, Ino: uint64(e.Ino), Off: next.offset}) {
			return false
		}
		at = next
		return true
	})
	d.places.told(at)
	return d, status(err)
}
