// This file lets those who may write a folder see and discard its unfinished uploads, which keep
// their space for a day. Only resumable uploads are removed, and none while a request writes it.
// The sender then starts again.

package web

import (
	"errors"
	"os"
	"path"
	"regexp"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

// resumable matches the partial files of the page and of collecting links.
var resumable = regexp.MustCompile("^" + regexp.QuoteMeta(access.TempPrefix) + "[0-9a-f]{32}$")

// unfinishedSize returns the size of a name in the call's folder if that is such a file, or else 0.
func (c *call) unfinishedSize(name string) int64 {
	if !c.Writable || !resumable.MatchString(name) {
		return 0
	}
	info, err := c.staging.Lstat(path.Join(c.name, name))
	if err != nil || !info.Mode().IsRegular() {
		return 0
	}
	return info.Size()
}

// discardUnfinished removes those in the call's folder, and tells whether one is being written.
func (c *call) discardUnfinished() error {
	if err := c.root.MayWrite(c.name + "/"); err != nil {
		return err
	}
	names, err := c.staging.Names(c.name)
	if err != nil {
		return err
	}
	running := false
	for _, name := range names {
		if c.unfinishedSize(name) == 0 {
			continue
		}
		switch err := c.discard(path.Join(c.name, name)); {
		case errors.Is(err, served.ErrBusy):
			running = true
		case err != nil && !served.Missing(err):
			return err
		}
	}
	return c.reply(map[string]bool{"running": running})
}

func (c *call) discard(partial string) error {
	if err := c.Step(); err != nil {
		return err
	}
	f, err := served.ResumeStaged(c.root, partial, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := f.CheckName(); err != nil {
		return err
	}
	return c.staging.Remove(partial)
}
