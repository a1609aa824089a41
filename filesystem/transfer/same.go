package transfer

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// realPath is where a path of this machine really is: a file system, and the path in it.
// Bind mounts of one directory have the same place, whatever they are called.
type realPath struct {
	device string // major:minor of the mount
	path   string // from the root of that file system
	real   string // the path without symbolic links, for people
}

// within reports whether p is q or lies below it.
func (p realPath) within(q realPath) bool {
	return p.device == q.device && below(p.path, q.path)
}

func below(path, dir string) bool {
	return path == dir || dir == "/" || strings.HasPrefix(path, dir+"/")
}

// placeOf finds the place of a path that exists, following symbolic links.
func placeOf(path string, mounts []proc.Mount) (realPath, error) {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return realPath{}, fault("open", path, err)
	}
	defer unix.Close(fd)
	real, err := os.Readlink(proc.Self.FD(fd))
	if err != nil {
		return realPath{}, fault("resolve", path, err)
	}
	id, _, err := proc.Self.MountOf(fd)
	if err != nil {
		return realPath{}, fault("resolve", path, err)
	}
	for _, m := range mounts {
		if m.ID == id && below(real, m.Point) {
			return realPath{m.Device(), filepath.Join(m.Root, strings.TrimPrefix(real, m.Point)), real}, nil
		}
	}
	return realPath{}, fault("resolve", path, errors.New("its mount is not in "+proc.MountTable))
}

// refuseSame refuses to copy src to dst, both paths of this machine, if dst is src or lies
// in it, by name, symbolic link, bind mount or hard link. Nothing is written. dst need not
// exist, its directory must. What this cannot see (a network file system mounted twice)
// the probe finds (probe.go).
func refuseSame(src, dst string) error {
	mounts, err := proc.Mounts()
	if err != nil {
		return fault("read", proc.MountTable, err)
	}
	a, err := os.Lstat(src)
	if err != nil {
		return fault("stat", src, err)
	}
	if b, err := os.Lstat(dst); err == nil && os.SameFile(a, b) {
		return refusal("%s and %s are the same %s", src, dst, kindWord(a))
	}
	if !a.IsDir() {
		return nil
	}
	sp, err := placeOf(src, mounts)
	if err != nil {
		return err
	}
	dp, err := placeOf(dst, mounts)
	if err != nil { // not there yet: its directory
		parent, err := placeOf(filepath.Dir(dst), mounts)
		if err != nil {
			return err
		}
		dp = realPath{parent.device, filepath.Join(parent.path, filepath.Base(dst)), filepath.Join(parent.real, filepath.Base(dst))}
	}
	seen := []realPath{sp} // the source and what is mounted below it
	for _, m := range mounts {
		if m.Point != sp.real && below(m.Point, sp.real) {
			seen = append(seen, realPath{m.Device(), m.Root, m.Point})
		}
	}
	for _, p := range seen {
		if dp.path == p.path && dp.device == p.device {
			return refusal("%s and %s are the same directory (both are %s)", src, dst, p.real)
		}
		if dp.within(p) {
			return refusal("%s is inside %s: cannot copy a directory into itself", dst, src)
		}
	}
	return refuseOver(src, sp, dp)
}

// refuseOver refuses a copy that would write over its own source: the source lies in the
// target, and has itself an entry that would come to lie where it is.
func refuseOver(src string, sp, dp realPath) error {
	if !sp.within(dp) {
		return nil
	}
	rest, err := filepath.Rel(dp.path, sp.path)
	if err != nil {
		return nil
	}
	first, _, _ := strings.Cut(rest, "/")
	if _, err := os.Lstat(filepath.Join(src, first)); err == nil {
		return refusal("%s is inside the target, and its own %q would overwrite it", src, first)
	}
	return nil
}

func kindWord(i os.FileInfo) string {
	if i.IsDir() {
		return Dir.String()
	}
	return File.String()
}
