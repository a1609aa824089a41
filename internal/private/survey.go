// This file lists the files that a site hides. It does a bounded amount of work, upper directories
// first.

package private

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	maxEntries = 20_000
	// maxOfOne keeps one large directory from using up maxEntries.
	maxOfOne = 5_000
	// maxOpens bounds the files whose first bytes are read, and also the directories.
	maxOpens = 500

	surveyDeadline = 3 * time.Second
	// mostNamed is how many paths a message lists.
	mostNamed = 8
)

// unsurprising has the names that nobody expects to be served, and the folders of libraries.
var unsurprising = set(".htaccess .gitignore .gitattributes .gitkeep .honeyant .honeyantignore .release .release.new .release.next .releases .service .snapshots node_modules vendor")

type scan struct {
	files          fs.FS
	rule           Rule
	program        map[string]bool
	found, dirs    []string
	entries, opens int
	whole          bool
}

// SurveyDir is Survey for a directory of this machine, with a deadline.
func SurveyDir(ctx context.Context, dir string, r Rule) (found []string, whole bool) {
	top, err := os.OpenRoot(dir)
	if err != nil {
		return nil, false
	}
	defer top.Close()
	ctx, cancel := context.WithTimeout(ctx, surveyDeadline)
	defer cancel()
	return Survey(ctx, top.FS(), r)
}

// Some lists the first paths of a survey for a message.
func Some(found []string, whole bool) string {
	names := strings.Join(found[:min(len(found), mostNamed)], ", ")
	if more := len(found) - mostNamed; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	if !whole {
		names += " (only a part of the site was searched)"
	}
	return names
}

// Note returns what a command says of a survey, or "".
func Note(found []string, whole bool) string {
	if len(found) == 0 {
		return ""
	}
	return "Hidden from visitors: " + Some(found, whole) + ". To serve a file or a directory, add --publish PATH. " +
		"See: honeyant help site-options#what-a-site-serves"
}

// Survey returns the paths that --publish would open, those with a dot last. A directory ends with
// a slash. It follows no symlink. whole is false if a limit, ctx or an error has ended it.
func Survey(ctx context.Context, files fs.FS, r Rule) (found []string, whole bool) {
	s := &scan{files: files, rule: r, dirs: []string{"."}, whole: true}
	if !r.RunsPHP {
		var err error
		s.program, err = ProgramFiles(files)
		s.whole = err == nil
	}
	for i := 0; i < len(s.dirs); i++ {
		if i == maxOpens || s.entries >= maxEntries || ctx.Err() != nil {
			s.whole = false
			break
		}
		for _, e := range s.list(s.dirs[i]) {
			s.judge(ctx, path.Join(s.dirs[i], e.Name()), e.Type())
		}
	}
	dotted := slices.DeleteFunc(slices.Clone(s.found), func(p string) bool { return !HasDot(p) })
	return append(slices.DeleteFunc(s.found, HasDot), dotted...), s.whole
}

func (s *scan) list(dir string) []fs.DirEntry {
	f, err := s.files.Open(dir)
	if err != nil {
		s.whole = false
		return nil
	}
	f = withoutRoot(f)
	defer f.Close()
	d, ok := f.(fs.ReadDirFile)
	if !ok {
		return nil
	}
	entries, err := d.ReadDir(maxOfOne)
	if len(entries) == maxOfOne || err != nil && err != io.EOF {
		s.whole = false
	}
	s.entries += len(entries)
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return entries
}

// withoutRoot takes a directory out of its os.Root, in which ReadDir would lstat each entry. On a
// mount that is a request for each file, and the listing has the types anyway.
func withoutRoot(dir fs.File) fs.File {
	f, isFile := dir.(*os.File)
	if !isFile {
		return dir
	}
	fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return dir
	}
	_ = f.Close() // it was only opened
	return os.NewFile(uintptr(fd), f.Name())
}

func (s *scan) judge(ctx context.Context, p string, kind fs.FileMode) {
	name := path.Base(p)
	switch {
	case unsurprising[name], IsAlwaysHidden(name), s.rule.Publishes(p), s.rule.RunsPHP && HasDot(name):
	case kind.IsDir() && s.rule.HidesName(p):
		s.found = append(s.found, p+"/")
	case kind.IsDir():
		s.dirs = append(s.dirs, p)
	case s.program[p] && MayBeProgram(p):
		s.found = append(s.found, p)
	case !kind.IsRegular(), IsPHPName(name), isAsset(p) && !HasDot(p): // source has a rule of its own
	default:
		contents := &lazyFile{scan: s, name: p, mayOpen: s.opens < maxOpens && ctx.Err() == nil}
		hidden, err := s.rule.Hides(p, contents)
		contents.close()
		s.whole = s.whole && err == nil
		if hidden && err == nil {
			s.found = append(s.found, p)
		}
	}
}

// lazyFile is opened only if the name cannot tell.
type lazyFile struct {
	*scan
	name    string
	mayOpen bool
	file    fs.File
}

// ReadAt implements io.ReaderAt.
func (l *lazyFile) ReadAt(p []byte, at int64) (_ int, err error) {
	if l.file == nil && l.mayOpen {
		l.opens++
		l.file, err = l.files.Open(l.name)
	}
	contents, readable := l.file.(io.ReaderAt)
	if err != nil || !readable {
		return 0, fs.ErrInvalid
	}
	return contents.ReadAt(p, at)
}

func (l *lazyFile) close() {
	if l.file != nil {
		l.file.Close()
	}
}
