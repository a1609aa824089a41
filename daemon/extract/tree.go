package extract

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/transfer"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/record"
)

const (
	volume      = honeyant.MainVolume
	pageEntries = 64 // few, since each may have large attributes
)

// Tree is a directory of a point, or a single file in its directory. It implements
// transfer.Archive.
type Tree struct {
	Path string // of the directory, from the volume's root

	state  meta.Doer
	chunks Chunks
	label  string
	top    transfer.Entry
	only   string // the name of the single file

	mu    sync.Mutex
	notes []transfer.Note
}

// OpenTree finds a clean, absolute path in the unpacked metadata of a point. It follows no symlink.
func OpenTree(ctx context.Context, state meta.Doer, p *Point, at string) (*Tree, error) {
	t := &Tree{Path: at, state: state, chunks: p.Chunks, label: p.Label(at)}
	way, err := t.walk(ctx, honeyant.RootIno, at)
	if slices.ContainsFunc(way, func(a honeyant.Attr) bool { return meta.ShowsBucket(a.Ino) }) {
		return nil, fmt.Errorf("%s is in a linked bucket, which no backup holds", at)
	}
	if errors.Is(err, honeyant.NotExist) || errors.Is(err, honeyant.NotDir) {
		return nil, fmt.Errorf("the recovery point of %s has no %s. Outside a mount, paths begin at the root of the volume. Symlinks are not followed", p.when(), at)
	}
	if err != nil {
		return nil, err
	}
	if !way[len(way)-1].IsDir() {
		t.Path = path.Dir(at)
		t.only = path.Base(at)
		way = way[:len(way)-1]
	}
	if t.top, err = t.entry(ctx, "", way[len(way)-1]); err != nil {
		return nil, err
	}
	return t, t.guard(ctx, way)
}

// walk returns the directory from, and the inodes on the way from it to a path, as far as it gets.
func (t *Tree) walk(ctx context.Context, from honeyant.Ino, to string) (way []honeyant.Attr, _ error) {
	for name := range strings.SplitSeq("./"+to, "/") {
		if name == "" {
			continue
		}
		r, err := meta.Do(ctx, t.state, &meta.Lookup{Volume: volume, Parent: from, Name: name})
		if err != nil {
			return way, err
		}
		way = append(way, r.Attr)
		from = r.Attr.Ino
	}
	return way, nil
}

// guard closes the top if a directory above it kept users out, since the copy lacks that one.
func (t *Tree) guard(ctx context.Context, way []honeyant.Attr) (err error) {
	var old acl.Gates
	var top acl.Gate
	for _, dir := range way {
		if top, err = meta.GateOf(ctx, t.state, volume, dir.Ino); err != nil {
			return err
		}
		old = old.With(top)
	}
	actor := uint32(os.Geteuid())
	suffices := func() bool { return acl.Gates{}.With(top).Keep(old, actor) }
	if suffices() {
		return nil
	}
	top.Mode &^= 0o077
	if !suffices() {
		t.top.UID = actor
	}
	t.top.Mode = top.Mode
	t.top.Xattrs = slices.DeleteFunc(t.top.Xattrs, func(x transfer.Xattr) bool { return x.Name == record.XattrAccess })
	t.note("", "its copy is closed to other users, because its old place was; open it with chmod or chown")
	return nil
}

func (t *Tree) note(below, text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := transfer.Note{Text: text, Count: 1, First: path.Join(t.Path, below)}
	if !slices.Contains(t.notes, n) {
		t.notes = append(t.notes, n)
	}
}

// Notes tells what was left out or changed on purpose.
func (t *Tree) Notes() []transfer.Note {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.notes)
}

// Label implements transfer.Archive.
func (t *Tree) Label() string { return t.label }

// Stat implements transfer.Archive.
func (t *Tree) Stat(ctx context.Context, at string) (transfer.Entry, error) {
	if at == "" {
		return t.top, nil
	}
	way, err := t.walk(ctx, honeyant.Ino(t.top.Ino), at)
	if err != nil {
		return transfer.Entry{}, err
	}
	return t.entry(ctx, path.Base(at), way[len(way)-1])
}

// List implements transfer.Archive. A cursor is the cookie and the name of the last entry.
func (t *Tree) List(ctx context.Context, at, cursor string) (entries []transfer.Entry, next string, _ error) {
	if t.only != "" {
		e, err := t.Stat(ctx, t.only)
		return []transfer.Entry{e}, "", err
	}
	dir, err := t.Stat(ctx, at)
	if err != nil {
		return nil, "", err
	}
	cookie, after, _ := strings.Cut(cursor, "/")
	op := &meta.ReadDir{Volume: volume, Dir: honeyant.Ino(dir.Ino), After: after, Plus: true, Limit: pageEntries}
	op.Cookie, _ = strconv.ParseUint(cookie, 10, 64) // 0 at first
	page, err := meta.Do(ctx, t.state, op)
	if err != nil {
		return nil, "", err
	}
	for _, d := range page.Entries {
		switch {
		case d.Name == "" || d.Name == "." || d.Name == ".." || strings.Contains(d.Name, "/"):
			// After a break-in, the point may be forged. Such a name would lead out of the target.
			return nil, "", fmt.Errorf("the recovery point has the impossible name %q", d.Name)
		case meta.ShowsBucket(d.Ino):
			t.note(path.Join(at, d.Name), "left out: it is a linked bucket")
		case d.Ino.InSnapshot() && !op.Dir.InSnapshot(): // .snapshots and .trash
		default:
			e, err := t.entry(ctx, d.Name, d.Attr)
			if err != nil {
				return nil, "", err
			}
			entries = append(entries, e)
		}
	}
	if !page.EOF {
		last := page.Entries[len(page.Entries)-1]
		next = fmt.Sprintf("%d/%s", last.Cookie, last.Name)
	}
	return entries, next, nil
}

var kinds = map[uint32]transfer.Kind{
	honeyant.ModeFile: transfer.File, honeyant.ModeDir: transfer.Dir, honeyant.ModeSymlink: transfer.Symlink,
	honeyant.ModeFifo: transfer.Fifo, honeyant.ModeSocket: transfer.Socket,
	honeyant.ModeChar: transfer.CharDevice, honeyant.ModeBlock: transfer.BlockDevice,
}

func (t *Tree) entry(ctx context.Context, name string, a honeyant.Attr) (e transfer.Entry, err error) {
	e = transfer.Entry{
		Name: name, Kind: kinds[a.Mode&honeyant.ModeType], Mode: a.Mode &^ honeyant.ModeType, UID: a.UID, GID: a.GID,
		Size: int64(a.Size), Blocks: int64(a.Blocks), Ino: uint64(a.Ino), Links: a.Nlink, Rdev: uint64(a.Rdev),
		Atime: nanos(a.Atime), Mtime: nanos(a.Mtime), Ctime: nanos(a.Ctime),
	}
	if a.IsSymlink() {
		link, err := meta.Do(ctx, t.state, &meta.ReadLink{Volume: volume, Ino: a.Ino})
		if err != nil {
			return e, err
		}
		e.Target = link.Target
	}
	e.Xattrs, err = t.xattrs(ctx, a.Ino)
	return e, err
}

// nanos stops at the years 1677 and 2262, where UnixNano would overflow.
func nanos(t honeyant.Time) int64 { return int64(t.Std().Sub(time.Unix(0, 0))) }

// xattrs returns the attributes that a mount lists. That leaves out the settings of S3 buckets,
// which would expire or publish the copy.
func (t *Tree) xattrs(ctx context.Context, ino honeyant.Ino) (all []transfer.Xattr, _ error) {
	list, err := meta.Do(ctx, t.state, &meta.ListXattr{Volume: volume, Ino: ino})
	if err != nil {
		return nil, err
	}
	for _, name := range list.Names {
		if !record.ListedXattr(name) {
			continue
		}
		x, err := meta.Do(ctx, t.state, &meta.GetXattr{Volume: volume, Ino: ino, Name: name})
		if err != nil {
			return nil, err
		}
		all = append(all, transfer.Xattr{Name: name, Value: x.Value})
	}
	return all, nil
}
