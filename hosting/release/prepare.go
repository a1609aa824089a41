// Requests wait during an Install, and to copy thousands of files takes longer than they do. So
// those are staged while the release before still serves.
//
// Invariant: a directory gets the name that Install looks for only when it is whole and durable,
// and loses it before anything in it is deleted.

package release

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
)

const (
	// nextDir has what Prepare has staged.
	nextDir = ".release.next"
	// From so many entries or bytes on, a copy is worth a step of its own.
	manyEntries = 100
	manyBytes   = 16 << 20
)

// NeedsPreparation reports whether Prepare has anything to do.
func (t *Tree) NeedsPreparation(sum string) (bool, error) {
	if _, err := t.Dir.Lstat(nextDir); err == nil {
		return true, nil
	}
	p, _, err := t.plan(sum)
	return err == nil && isMuch(p.puts), err
}

func isMuch(puts []entry) bool {
	var size int64
	for _, e := range puts {
		size += e.Size
	}
	return len(puts) >= manyEntries || size >= manyBytes
}

// Prepare saves the next Install of a release its copies, and deletes what was prepared before.
// It may run beside the application, and beside any Install.
func (t *Tree) Prepare(ctx context.Context, sum string) error {
	if err := t.discardPrepared(); err != nil {
		return err
	}
	p, _, err := t.plan(sum)
	if err != nil || !isMuch(p.puts) {
		return err
	}
	if err := t.Dir.Mkdir(nextDir, 0o700); err != nil { // the application may clean its tree meanwhile
		return err
	}
	unfinished := unusedName()
	if err := t.stage(ctx, unfinished, p.puts); err != nil {
		return errors.Join(err, t.discardPrepared())
	}
	return t.Dir.Rename(unfinished, t.preparedName(p.puts))
}

func unusedName() string { return nextDir + "/" + rand.Text() }

// preparedName differs if the application has since written a file that was to be replaced.
func (t *Tree) preparedName(puts []entry) string {
	sum := sha256.New()
	fmt.Fprintln(sum, t.UID)
	for _, e := range puts {
		fmt.Fprintf(sum, "%q %q %o %s\n", e.Path, e.Target, e.Mode, e.Sum)
	}
	return fmt.Sprintf("%s/%x", nextDir, sum.Sum(nil))
}

// takePrepared makes it the staging directory, if it has these very entries.
func (t *Tree) takePrepared(puts []entry) bool {
	if t.Dir.Rename(t.preparedName(puts), stagingDir) != nil {
		return false
	}
	_ = t.Dir.Remove(nextDir) // else the next Prepare does
	return true
}

func (t *Tree) discardPrepared() error {
	info, err := t.Dir.Lstat(nextDir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if !info.IsDir() { // a link could lead to the application's data
		return t.Dir.Remove(nextDir)
	}
	all, err := fs.ReadDir(t.Dir.FS(), nextDir)
	if err != nil {
		return err
	}
	for _, d := range all {
		aside := unusedName()
		if err := t.Dir.Rename(nextDir+"/"+d.Name(), aside); err != nil {
			return err
		}
		if err := t.Dir.RemoveAll(aside); err != nil {
			return err
		}
	}
	return t.Dir.Remove(nextDir)
}
