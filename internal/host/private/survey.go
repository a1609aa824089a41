// A person must learn which files of a site are private, and a site may have a million files.
//
// Invariant: a survey does a bounded amount of work, and spends it on the upper directories first.

package private

import (
	"context"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
)

const (
	maxEntries = 20_000
	// maxOfOne keeps one large directory from using up maxEntries.
	maxOfOne = 5_000
	// maxOpens bounds the files whose first bytes are read, and also the directories.
	maxOpens = 500
)

type survey struct {
	files          fs.FS
	found, dirs    []string
	entries, opens int
	whole          bool
}

// Survey returns private paths of a site, those with a dot last. A directory ends with a slash.
// It follows no symlink to a directory. whole is false if a limit, ctx or an error has ended it.
func Survey(ctx context.Context, files fs.FS) (found []string, whole bool) {
	s := &survey{files: files, dirs: []string{"."}, whole: true}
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

func (s *survey) list(dir string) []fs.DirEntry {
	f, err := s.files.Open(dir)
	if err != nil {
		s.whole = false
		return nil
	}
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

func (s *survey) judge(ctx context.Context, p string, kind fs.FileMode) {
	n := parse(p)
	switch {
	case kind.IsDir() && HasDot(p):
		s.found = append(s.found, p+"/")
	case kind.IsDir():
		s.dirs = append(s.dirs, p)
	case HasDot(p), n.isPrivate() && n.ext != ".env":
		s.found = append(s.found, p)
	case assets[n.ext], n.ext == ".php": // source has a rule of its own
	case kind.IsRegular() && s.opens < maxOpens && ctx.Err() == nil:
		s.opens++
		if s.isPrivate(p) {
			s.found = append(s.found, p)
		}
	case n.isPrivate():
		s.found = append(s.found, p)
	case kind.IsRegular():
		s.whole = false
	}
}

func (s *survey) isPrivate(p string) bool {
	f, err := s.files.Open(p)
	if err != nil { // then no visitor gets it either
		return false
	}
	defer f.Close()
	contents, ok := f.(io.ReaderAt)
	if !ok {
		return ByName(p)
	}
	found, err := IsFile(p, contents)
	s.whole = s.whole && err == nil
	return found
}
