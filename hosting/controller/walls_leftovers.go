// This file finds a site's files outside its directory, which it would lose under its own user. The
// search is bounded, changes nothing, and enters no closed directory.

package controller

import (
	"context"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

const (
	// leftoverDeadline bounds the search. That goes level by level, so it misses only deep paths.
	leftoverDeadline = 10 * time.Second
	mostLeftovers    = 10
	// entriesPerLook keeps one huge directory from using up the time.
	entriesPerLook = 1000
)

// SharesUser reports whether one of its PHP sites runs as the machines' web server.
func (w *Wall) SharesUser() bool {
	return slices.ContainsFunc(w.Sites, func(s spec.Site) bool { return s.UID == 0 })
}

// Leftovers returns the topmost paths outside all walls that the machines' web server owns, and
// whether it has looked everywhere.
func Leftovers(ctx context.Context, mount string, all []Wall) (found []string, whole bool) {
	ctx, cancel := context.WithTimeout(ctx, leftoverDeadline)
	defer cancel()
	whole = true
	for todo := []string{"/"}; len(todo) > 0; todo = todo[1:] {
		entries, err := firstEntries(mount + todo[0])
		whole = whole && err == nil && len(entries) < entriesPerLook
		for _, info := range entries {
			name := path.Join(todo[0], info.Name())
			isWall := slices.ContainsFunc(all, func(w Wall) bool { return w.Path == name })
			switch {
			case isWall || strings.HasPrefix(name, "/.") || name == spec.AppsDir:
			case slices.Contains(webServers, info.Sys().(*syscall.Stat_t).Uid) && !holdsWall(name, all):
				found = append(found, name)
			case info.IsDir():
				todo = append(todo, name)
			}
		}
		if ctx.Err() != nil || len(found) > mostLeftovers {
			return found[:min(len(found), mostLeftovers)], false
		}
	}
	return found, whole
}

func holdsWall(dir string, all []Wall) bool {
	return slices.ContainsFunc(all, func(w Wall) bool { return Within(w.Path, dir) })
}

func firstEntries(dir string) ([]fs.FileInfo, error) {
	d, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	entries, err := d.Readdir(entriesPerLook)
	if err == io.EOF {
		return nil, nil
	}
	return entries, err
}
