// This file finds out whether a bound path is in the colony, of the system, or has local data. A
// path that cannot be examined counts as having data.

package supervisor

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// systemPaths describe the machine. Published files often bind them without "ro".
var systemPaths = strings.Fields("/etc/localtime /etc/timezone /etc/machine-id /usr/share/zoneinfo /lib/modules /usr/lib/modules")

func (s *Service) shared(dir string) bool { return spec.IsSharedDir(dir, s.Dir, s.NodeDir) }

func (s *Service) itemOf(file string) spec.DataItem {
	return spec.DataItemOf(s.Self, file, s.Dir, s.NodeDir)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return !os.IsNotExist(err) && !errors.Is(err, syscall.ENOTDIR)
}

// resolved follows the links of a path that exists.
func resolved(path string) string {
	real, _ := filepath.EvalSymlinks(path) // then it is empty
	return cmp.Or(real, path)
}

// onDisk reports whether a resolved path could have data that only this machine has.
func onDisk(path string) bool {
	if spec.IsScratchPlace(path) || spec.KeyWithin(path, systemPaths...) {
		return false
	}
	mounts, _ := proc.Mounts() // then all is local
	var last proc.Mount
	for _, m := range mounts {
		if spec.KeyWithin(path, m.Point) && len(m.Point) >= len(last.Point) {
			last = m
		}
	}
	if !last.IsLocal() {
		return false
	}
	info, err := os.Stat(path)
	return err != nil || info.IsDir() || info.Mode().IsRegular()
}

func hasFiles(path string) bool {
	return findData(path, time.Time{}, func(string) bool { return false }) != ""
}

// findData returns a file within path that has data, and was written or renamed since a time. One
// that vanishes during the search counts, since it may have got another name.
func findData(path string, since time.Time, skip func(string) bool) (found string) {
	_ = filepath.Walk(path, func(file string, info fs.FileInfo, err error) error { // it returns no error
		switch {
		case err == nil && info.IsDir() && skip(file):
			return fs.SkipDir
		case skip(file), err != nil && file == path && !exists(path):
			return nil
		case err != nil:
		case info.Mode().Type() != fs.ModeSymlink && spec.IsScratchFile(file, info.Mode(), info.Size()),
			time.Unix(info.Sys().(*syscall.Stat_t).Ctim.Unix()).Before(since):
			return nil
		}
		found = file
		return fs.SkipAll
	})
	return found
}
