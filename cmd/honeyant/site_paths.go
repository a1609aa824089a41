//go:build linux && !desk

// This file turns a local path into a path in the colony, since each gateway may mount the colony
// elsewhere. It refuses a directory outside the colony.

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
)

const orServeAlone = ", or serve it from this machine alone with `honeyant gateway add`"

func (b siteClient) below(abs string) (inVolume string, ok bool) {
	for _, mount := range slices.Backward(b.mounts) { // an inner one first
		parent, _ := filepath.EvalSymlinks(filepath.Dir(mount)) // it has a mount, so it exists
		for _, point := range []string{mount, filepath.Join(parent, filepath.Base(mount))} {
			if rest, ok := strings.CutPrefix(abs+"/", point+"/"); ok {
				return path.Clean("/" + rest), true
			}
		}
	}
	return "", false
}

// inVolume returns the path of a directory from the volume's root. It keeps a symlink of the
// colony, which people turn to publish a new version.
func (b siteClient) inVolume(dir string) (string, error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	resolved, err := filepath.EvalSymlinks(abs)
	_, inside := b.below(abs)
	switch {
	case len(b.mounts) == 0:
		return "", errors.New("the colony is not mounted on this machine; run the command on another, or first: honeyant mount /srv/colony")
	case inside && errors.Is(err, fs.ErrNotExist):
		return "", fmt.Errorf("there is no directory %s; check the name, or create it first", abs)
	case inside && err != nil:
		return "", err
	}
	target, ok := b.below(resolved)
	if !ok {
		return "", fmt.Errorf("%s is not in the colony, so the other machines do not have it. Move it below %s%s", abs, b.mounts[0], orServeAlone)
	}
	if info, err := os.Stat(resolved); err != nil || !info.IsDir() {
		return "", fmt.Errorf("%s is not a directory", abs)
	}
	if typed, ok := b.below(abs); ok {
		return typed, nil
	}
	return target, nil
}

// stored returns a site with paths from the volume's root.
func (b siteClient) stored(s spec.Site) (_ spec.Site, err error) {
	s = s.MapPaths(func(dir string) string {
		found, bad := b.inVolume(dir)
		if err == nil {
			err = bad
		}
		return found
	})
	if err != nil {
		return s, err
	}
	return s, s.Check()
}

// makeDoors creates the missing directory of a drive, S3 or SFTP, which begin empty.
func (b siteClient) makeDoors(s spec.Site) (made []string) {
	for _, dir := range []string{s.Dav, s.S3, s.SFTP} {
		abs, err := filepath.Abs(dir)
		if dir == "" || err != nil {
			continue
		}
		if _, err := b.inVolume(filepath.Dir(abs)); err == nil && os.Mkdir(abs, controller.WallMode) == nil { // else inVolume says why
			made = append(made, abs)
		}
	}
	return made
}

// covers reports whether inner is outer or lies in it, also through symlinks. Both are paths from
// the volume's root, or "" for none.
func covers(mount, outer, inner string) bool {
	if outer == "" || inner == "" {
		return false
	}
	return controller.Within(inner, outer) || controller.Within(controller.Actual(mount, inner), controller.Actual(mount, outer))
}
