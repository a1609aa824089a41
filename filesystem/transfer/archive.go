package transfer

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/host/diskspace"
)

// Archive is a tree that is in no file system and never changes. Paths lie below its top, which is
// the directory "". It must be safe for concurrent use. An error of kind Unavailable ends the copy;
// others fail one name.
type Archive interface {
	// Label tells this archive from all others, in words for people.
	Label() string
	// Stat describes a name.
	Stat(ctx context.Context, path string) (Entry, error)
	// List returns a page of a directory and the cursor of the next one. The cursor is "" before
	// the first page and after the last.
	List(ctx context.Context, dir, cursor string) (entries []Entry, next string, err error)
	// NextData returns the first offset from off on that is in no hole, or the file's size.
	NextData(ctx context.Context, file *Entry, off int64) (int64, error)
	// ReadAt fills p, which holds zeros and ends within the file.
	ReadAt(ctx context.Context, file *Entry, p []byte, off int64) error
}

// unpackMark holds the archive's label, in a target that is not complete.
const unpackMark = ourNames + "unpacking"

// Unpack is Run for an archive, which the only source names. The target is a directory of this
// machine that is new, empty, or left by an interrupted Unpack of the same archive. No name in it
// is replaced. failed hears of every name that is not copied.
func (c *Copier) Unpack(ctx context.Context, a Archive, failed func(Fault)) (*Report, error) {
	c.tally.failed = failed
	return c.reporting(ctx, func(ctx context.Context) error { return c.unpack(ctx, a) })
}

func (c *Copier) unpack(ctx context.Context, a Archive) error {
	if c.o.DryRun || len(c.o.Sources) > 1 {
		return refusal("an archive is one source, and has no dry run")
	}
	top, err := a.Stat(ctx, "")
	if err != nil {
		return err
	}
	dst, err := c.claim(ctx, a.Label())
	if err != nil {
		return err
	}
	j := c.newJob(Location{Path: c.o.Sources[0]}, archiveSource{a}, top)
	j.to = Location{Path: c.o.Target}
	j.dst = dst
	j.final = true
	defer j.close()
	if err := j.survey(ctx); err != nil {
		return err
	}
	c.tally.copying.Store(time.Now().UnixNano())
	root := &dirNode{entry: top, pending: 2} // it waits for the removal of the mark too
	if err := j.copyTree(ctx, root); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err // some directories may lack their metadata
	}
	if err := dst.unmark(ctx, unpackMark); err != nil {
		return err
	}
	j.done(context.WithoutCancel(ctx), root)
	return syncParent(c.o.Target)
}

// CanUnpack refuses a target that Unpack would refuse for an archive with that label. It changes
// nothing. Errors: Invalid.
func CanUnpack(target, label string) error {
	if err := diskspace.RefuseEphemeral(target); err != nil {
		return &refused{err}
	}
	dir, err := os.Open(target + "/")
	if errors.Is(err, fs.ErrNotExist) {
		if _, err = os.Stat(filepath.Dir(filepath.Clean(target))); err == nil {
			return nil
		}
	}
	if err != nil {
		return refusal("%w", err)
	}
	defer dir.Close()
	if mark, err := os.ReadFile(filepath.Join(target, unpackMark)); err == nil && len(mark) > 0 {
		if string(mark) == label {
			return nil
		}
		return refusal("%s holds a part of %q; resume that copy, or name a new directory", target, mark)
	}
	harmless := []string{".snapshots", ".trash", unpackMark} // the root of an empty colony has two
	names, err := dir.Readdirnames(len(harmless) + 1)
	if err != nil && err != io.EOF {
		return refusal("%w", err)
	}
	for _, name := range names {
		if !slices.Contains(harmless, name) {
			return refusal("%s is not empty, and nothing is overwritten; name a new directory", target)
		}
	}
	return nil
}

// claim makes and marks the target. Like each directory, it is closed to other users until it is
// complete.
func (c *Copier) claim(ctx context.Context, label string) (*localTarget, error) {
	path := c.o.Target
	if err := CanUnpack(path, label); err != nil {
		return nil, err
	}
	if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, fault("make", path, err)
	}
	t, err := openTree(path, "", path)
	if err != nil {
		return nil, err
	}
	dst := newLocalTarget(t, !c.o.Unchecked, c.o.Log)
	dst.spare = true
	err = fault0("take over", path, t.dir.Chown(os.Geteuid(), -1))
	if err == nil {
		err = fault0("set the mode of", path, t.dir.Chmod(0o700))
	}
	if err == nil {
		err = dst.mark(ctx, unpackMark, label)
	}
	if err == nil {
		_, err = dst.seal(ctx, unpackMark, nil)
	}
	if err != nil {
		return nil, errors.Join(err, dst.close())
	}
	return dst, nil
}

func syncParent(path string) error {
	parent := filepath.Dir(filepath.Clean(path))
	return fault0("sync", parent, fsutil.Sync(os.Open(parent)))
}

// archiveSource presents an Archive as a source.
type archiveSource struct{ Archive }

func (archiveSource) close() error { return nil }

func (s archiveSource) list(ctx context.Context, dir, after string, _ bool) ([]Entry, string, error) {
	return s.List(ctx, dir, after)
}

func (s archiveSource) whole(ctx context.Context, path string) (Entry, part, error) {
	e, err := s.Stat(ctx, path)
	if err != nil {
		return e, part{}, err
	}
	r := archiveReader{archive: s.Archive, file: e}
	p, err := r.read(ctx, 0)
	return e, p, err
}

func (s archiveSource) open(ctx context.Context, path string) (reader, error) {
	e, err := s.Stat(ctx, path)
	if err != nil {
		return nil, err
	}
	r := &archiveReader{archive: s.Archive, file: e}
	if !e.sparse() {
		r.data = []span{{0, e.Size}}
		return r, nil
	}
	for at := int64(0); ; {
		from, err := s.NextData(ctx, &e, at)
		if err != nil || from >= e.Size {
			return r, err
		}
		at = from + min(partSize-from%partSize, e.Size-from)
		r.data = append(r.data, span{from, at})
	}
}

type archiveReader struct {
	archive Archive
	file    Entry
	data    []span
}

func (r *archiveReader) ranges() []span { return r.data }

func (r *archiveReader) read(ctx context.Context, i int64) (part, error) {
	data := make([]byte, partLen(r.file.Size, i))
	if err := r.archive.ReadAt(ctx, &r.file, data, i*partSize); err != nil {
		return part{}, err
	}
	return newPart(data), nil
}

func (r *archiveReader) close(context.Context) (Entry, error) { return r.file, nil }
