package access

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/fileapi"
	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// Site is the file system that Caddy's file server gets for one request. It takes the names that
// the file server makes: the site's root joined with the request's path.
type Site struct {
	Context context.Context
	Root    string
	Files   fs.FS // nil for those of this machine
	Visitor Visitor
	// Denies may refuse a regular file by its path in the site. It may be nil.
	Denies func(path string) bool

	LedOut error // why a symlink was refused
	NotOwn error // why the root was

	view  *View  // of this machine's files
	rules *rules // of others
}

// Close ends the request.
func (s *Site) Close() {
	if s.view != nil {
		s.view.Close()
	}
}

// Open opens what the visitor may see.
func (s *Site) Open(name string) (fs.File, error) {
	if name == "" { // the file server cuts the slash off a root of "/"
		name = "/"
	}
	rest, err := filepath.Rel(s.Root, name)
	if err != nil || !filepath.IsLocal(rest) {
		return nil, fs.ErrNotExist
	}
	s.Visitor.pages = true
	open := s.openLocal
	if s.Files != nil {
		open = s.openOther
	}
	f, err := open(rest)
	if errors.Is(err, ErrLeadsOut) {
		s.LedOut = LeadsOut(s.Context)
	}
	if errors.Is(err, ErrNotOwn) || errors.Is(err, errMoved) {
		s.NotOwn = err
	}
	if errors.Is(err, ErrLeadsOut) || errors.Is(err, errSecret) || errors.Is(err, unix.ELOOP) {
		return nil, fs.ErrNotExist
	}
	return f, err
}

func (s *Site) openLocal(name string) (fs.File, error) {
	if s.view == nil {
		root, err := os.OpenFile(s.Root, unix.O_PATH, 0) // it may be a file
		if err != nil {
			return nil, err
		}
		if s.view, err = Open(s.Context, root, s.Visitor); err != nil {
			root.Close()
			return nil, err
		}
	}
	f, err := s.view.Open(name)
	if name == "." && errors.Is(err, unix.ENOTDIR) {
		f, err = os.Open(proc.Self.FD(s.view.home))
	}
	if errors.Is(err, fs.ErrNotExist) {
		stored := Earlier(s.Context, s.view, name)
		if stored != "" {
			return manifest.OpenStored(stored)
		}
	}
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil || info.IsDir() {
		if err := admitDir(s.view, int(f.Fd()), f.Name()); err != nil {
			return unlessHidden(f, true, err)
		}
		return s.view.Listing(f), nil
	}
	if !info.Mode().IsRegular() {
		return f, nil
	}
	if s.Denies != nil && s.Denies(path.Join("/", name)) {
		return unlessHidden(f, true, nil)
	}
	hidden, err := s.view.hidesFile(name, f.Name(), f)
	if !hidden && err == nil {
		hidden, err = isProgramFile(s.view, s.view.inSite(f.Name()))
	}
	if kind, hides := s.Context.Value(hidePHPKey{}).(SiteKind); hides && !hidden && err == nil {
		hidden, err = isPHP(name, f, kind)
	}
	return unlessHidden(f, hidden, err)
}

func unlessHidden(f fs.File, hidden bool, err error) (fs.File, error) {
	if hidden || err != nil {
		f.Close()
		return nil, cmp.Or(err, fs.ErrNotExist)
	}
	return f, nil
}

// volumePoint stands for the volume's root where it is reached without a mount.
const volumePoint = "/\x00volume"

// openOther judges a name as it is written, and by its real path if the file system tells that.
func (s *Site) openOther(name string) (fs.File, error) {
	if s.rules == nil {
		known, err := protected.current()
		if err != nil {
			return nil, err
		}
		info, err := fs.Stat(s.Files, s.Root)
		if err != nil {
			return nil, err
		}
		top := realPath(info, path.Join("/\x00other", s.Root))
		if known.cover(top) {
			return nil, errSecret
		}
		if s.rules, err = newRules(s.Context, top, top, s.Visitor, known); err != nil {
			return nil, err
		}
	}
	p := join(s.rules.top, name)
	if s.rules.whole(p) < pass {
		return nil, fs.ErrNotExist
	}
	f, err := s.Files.Open(path.Join(s.Root, name))
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err == nil {
		p = realPath(info, p)
	}
	dir, isDir := f.(fs.ReadDirFile)
	switch {
	case err != nil:
	case !within(p, s.rules.top) && !s.rules.Symlinks:
		err = ErrLeadsOut
	case s.rules.whole(p) < pass:
		err = fs.ErrNotExist
	case isDir && info.IsDir():
		return listing{dir, p, s.rules}, nil
	default:
		contents, _ := f.(io.ReaderAt)
		hidden, err := s.rules.hidesFile(name, p, contents)
		return unlessHidden(f, hidden, err)
	}
	f.Close()
	return nil, err
}

func realPath(info fs.FileInfo, otherwise string) string {
	if s, ok := info.Sys().(fileapi.Stat); ok && s.Path != "" {
		return join(volumePoint, strings.TrimPrefix(s.Path, "/"))
	}
	return otherwise
}

// Listing returns a directory that the view has opened, with only what it shows. It outlives the
// view.
func (v *View) Listing(dir *os.File) fs.ReadDirFile { return listing{dir, dir.Name(), v.rules} }

type listing struct {
	fs.ReadDirFile
	path  string
	rules *rules
}

// omits opens nothing, so a file that is secret only by its contents is listed, and gives 404.
func (l listing) omits(e fs.DirEntry) bool {
	p := join(l.path, e.Name())
	if l.rules.step(p, false) < pass {
		return true
	}
	if e.IsDir() || e.Type() == fs.ModeSymlink && path.Ext(p) == "" { // it may lead to a directory
		return false
	}
	hidden, _ := l.rules.hidesFile(l.rules.inSite(p), p, nil) // only a read can fail
	return hidden
}

// ReadDir fills the page, since the file server asks only once.
func (l listing) ReadDir(n int) (shown []fs.DirEntry, err error) {
	for more := true; more; more = err == nil && len(shown) < n {
		var some []fs.DirEntry
		some, err = l.ReadDirFile.ReadDir(max(n-len(shown), 0))
		shown = append(shown, slices.DeleteFunc(some, l.omits)...)
	}
	if len(shown) > 0 && err == io.EOF {
		err = nil
	}
	return shown, err
}
