// This file marks the directories of the drives and PHP sites that the gateway serves, so that they
// stay private after their site is removed. It marks no directory behind a symlink that it would
// refuse.

package server

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/internal/wait"
)

// markPace is the longest pause between two rounds. A restore or a turned symlink can put a
// directory without a mark in a site's place.
const markPace = 10 * time.Minute

// Claims returns the directories that the addition serves.
func (a Addition) Claims() []spec.Claim {
	site := Source(a).asSite("")
	site.SFTP = a.SFTP
	return site.Claims()
}

// privateDirs returns the directories that sites above them must leave out.
func privateDirs(p *prepared) (all []spec.Claim) {
	for _, a := range p.own.added {
		all = append(all, a.Claims()...)
	}
	for _, s := range p.sites {
		all = append(all, s.site.Claims()...)
		if s.site.Home != "" && s.site.Home != s.site.PHP {
			all = append(all, spec.Claim{Dir: s.site.Home, Use: spec.ForPHP})
		}
	}
	return slices.DeleteFunc(all, func(c spec.Claim) bool { return c.Use == spec.ForPages })
}

// keepMarked returns when ctx ends. A directory may be missing or read-only for a time.
func keepMarked(ctx context.Context, dirs []spec.Claim) {
	for failures := 0; len(dirs) > 0; failures++ {
		pause := markPace
		if markAll(ctx, dirs) != nil {
			pause = wait.Nth(failures, time.Second, markPace)
		}
		if wait.For(ctx, pause) != nil {
			return
		}
	}
}

// markAll gives each directory one mark, so that a later round changes nothing. A drive's comes
// before that of a PHP site in the same directory.
func markAll(ctx context.Context, dirs []spec.Claim) (failures error) {
	marked := map[string]bool{}
	for _, drives := range []bool{true, false} {
		for _, c := range dirs {
			if c.Use.HasLogins() != drives || ctx.Err() != nil {
				continue
			}
			dir, err := checkedDir(c.Dir)
			if err == nil && !marked[dir] {
				marked[dir] = true
				err = spec.Claim{Dir: dir, Use: c.Use}.Mark()
			}
			failures = errors.Join(failures, err)
		}
	}
	return failures
}

var errTurned = errors.New("the directory is just being replaced")

// checkedDir returns the real path of a directory that the gateway would serve.
func checkedDir(dir string) (string, error) {
	before, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return "", err
	}
	if err := access.CheckDirectory(dir); err != nil {
		return "", err
	}
	if after, _ := filepath.EvalSymlinks(dir); after != before {
		return "", errTurned
	}
	return before, nil
}

// checkOwnDir explains why a site at the directory of a drive or a service is not served.
func (t target) checkOwnDir(ctx context.Context) error {
	dir := t.add.Root + t.add.PHP
	if dir == "" || t.add.AppDir != "" || slices.Contains(t.add.Expose, spec.ExposeOthers) {
		return nil
	}
	if t.add.PHP != "" {
		ctx = access.HidePHP(ctx, access.Application)
	}
	if err := access.CheckPages(ctx, dir); err != nil {
		return &fault{err.Error(), "Serve a subdirectory. To publish all those files, add the site with --expose others --replace."}
	}
	return nil
}
