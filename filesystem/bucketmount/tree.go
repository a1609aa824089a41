// Package bucketmount shows existing buckets as read-only directories. It answers a volume's
// metadata operations and chunk reads for them, so all front ends and the read-ahead work
// unchanged.
//
// Only a link's root directory is in the colony's metadata. What lies below is fetched when a
// program looks at it, and noted in a catalog on this node's disk. Each version of an object is an
// inode of its own, so no cache can mix two versions. doc/format/linked.md has the details.
package bucketmount

import (
	"context"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/bucket"
)

// Link is the bucket behind a root directory.
type Link struct {
	Client  *bucket.Client
	Refresh time.Duration // how long names and attributes are trusted
}

// ReadFunc fills p from offset off of a chunk.
type ReadFunc = func(ctx context.Context, p []byte, off uint32) error

// Tree is all linked buckets of a volume. It is safe for concurrent use.
type Tree struct {
	Catalog *Catalog
	// Resolve returns the link at a root directory. Kinds: Stale if there is none.
	Resolve func(ctx context.Context, root honeyant.Ino) (Link, error)
	// Cached reads through the disk cache. The ref is the same on all nodes.
	Cached func(ctx context.Context, ref honeyant.ChunkRef, origin ReadFunc, p []byte, off uint32) error
}

const op = "linked.Tree"

// Answers reports whether o concerns a linked bucket, and so must go to Do.
func (*Tree) Answers(o meta.Op) bool { return target(o) != 0 }

// target returns the inode of a linked bucket that o concerns, or 0. The root's own attributes are
// changed like those of any directory.
func target(o meta.Op) honeyant.Ino {
	var ino, dir honeyant.Ino
	switch o := o.(type) {
	case *meta.Lookup:
		dir = o.Parent
	case *meta.ReadDir:
		dir = o.Dir
	case *meta.GetAttr:
		dir = o.Ino
	case *meta.Make:
		dir = o.Parent
	case *meta.Unlink:
		dir = o.Parent
	case *meta.Rmdir:
		dir = o.Parent
	case *meta.Link:
		ino, dir = o.Ino, o.Parent
	case *meta.Rename:
		dir = max(o.OldParent, o.NewParent) // a linked number is the greater one
	case *meta.Extents:
		ino = o.Ino
	case *meta.Seek:
		ino = o.Ino
	case *meta.SetAttr:
		ino = o.Ino
	case *meta.GetXattr:
		ino = o.Ino
	case *meta.ListXattr:
		ino = o.Ino
	case *meta.SetXattr:
		ino = o.Ino
	case *meta.RemoveXattr:
		ino = o.Ino
	}
	switch {
	case meta.IsLinked(ino):
		return ino
	case meta.ShowsBucket(dir):
		return dir
	}
	return 0
}

// view is one link for the time of an operation.
type view struct {
	Link
	catalog *Catalog
	root    honeyant.Attr
}

// Do answers an operation for which Answers holds. It asks colony only about root directories.
func (t *Tree) Do(ctx context.Context, colony meta.Doer, o meta.Op) (meta.Reply, error) {
	if !meta.ReadOnly(o) {
		return nil, honeyant.E(op, honeyant.ReadOnly, "", errors.New("a linked bucket is read-only"))
	}
	in, err := t.Catalog.inode(target(o))
	if err != nil {
		return nil, err
	}
	root, err := meta.Do(ctx, colony, &meta.GetAttr{Volume: honeyant.MainVolume, Ino: in.Root})
	if err != nil {
		return nil, err
	}
	v := &view{catalog: t.Catalog, root: root.Attr}
	v.Link, err = t.Resolve(ctx, in.Root)
	if _, stat := o.(*meta.GetAttr); err != nil && !stat { // the parent of a broken link can be listed
		return nil, err
	}
	switch o := o.(type) {
	case *meta.GetAttr:
		return &meta.AttrReply{Attr: v.attr(in)}, nil
	case *meta.Lookup:
		if o.Name == ".." && in.Ino == in.Root {
			return colony.Do(ctx, o)
		}
		if in, err = v.lookup(ctx, in, o.Name); err != nil {
			return nil, err
		}
		return &meta.EntryReply{Attr: v.attr(in)}, nil
	case *meta.ReadDir:
		return v.readDir(ctx, in, o)
	case *meta.Extents:
		return v.extents(in, o)
	case *meta.Seek:
		return seek(in, o)
	case *meta.ListXattr:
		return &meta.XattrListReply{}, nil
	}
	return nil, honeyant.E(op, honeyant.NoAttr, in.Key, nil) // only GetXattr is left
}

// attr returns an inode's attributes. Owner and permissions are those of the root.
func (v *view) attr(in inode) honeyant.Attr {
	a := v.root
	a.Ino, a.Nlink = in.Ino, 1 // for a directory, 1 tells find(1) that the count is unknown
	if in.isDir() {
		// NFS clients keep a directory's names until its version changes.
		a.Version += uint64(time.Now().UnixNano() / int64(max(v.Refresh, time.Second)))
		return a
	}
	a.Mode = honeyant.ModeFile | a.Mode&0o666
	a.Size, a.Blocks = in.Size, (in.Size+511)/512
	a.Mtime = honeyant.Time{Sec: in.Modified}
	a.Atime, a.Ctime = a.Mtime, a.Mtime
	return a
}

// fresh reports whether an answer that was asked for at that time is still trusted.
func (v *view) fresh(asked int64) bool {
	age := time.Since(time.Unix(0, asked))
	return age >= 0 && age < v.Refresh
}

// bucketError keeps a missing bucket from looking like a program's wrong argument.
func bucketError(err error) error {
	if honeyant.KindOf(err) == honeyant.Invalid {
		return honeyant.E(op, honeyant.Internal, "", err)
	}
	return err
}
