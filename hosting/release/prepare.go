// This file stages a large release while the previous one still serves. The staged directory gets
// the name that Install looks for only when it is whole and durable, and loses it before anything
// in it is deleted.

package release

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

const (
	// nextDir has what Prepare has staged.
	nextDir = ".release.next"
	// From so many entries or bytes on, a copy is worth a step of its own.
	manyEntries = 100
	manyBytes   = 16 << 20
)

// NeedsPreparation reports whether Prepare may have anything to do. It reads none of the files.
func (t *Tree) NeedsPreparation(sum string) (bool, error) {
	if _, err := t.Dir.Lstat(nextDir); err == nil {
		return true, nil
	}
	p, _, err := t.compareWith(sum, nil)
	return err == nil && p.isMuch(p.names), err
}

// isMuch is also true for what may not fit. Prepare then fails before anything has stopped.
func (p *plan) isMuch(names []string) bool {
	var size int64
	for _, name := range names {
		e, _ := p.want(name)
		size += e.Size
	}
	return len(names) >= manyEntries || size >= manyBytes || len(names) > 0 && p.isNearlyFull()
}

func (p *plan) touched() []string { return append(pathsOf(p.puts), p.removes...) }

// Prepare reads and copies for the next Install of a release, and deletes what was prepared before.
// It may run beside the application, and beside any Install.
func (t *Tree) Prepare(ctx context.Context, sum string) (err error) {
	defer explainQuota(&err)
	if err := t.DiscardPrepared(); err != nil {
		return err
	}
	if installed, err := Installed(t.Dir); err != nil || installed == sum {
		return err
	}
	p, _, err := t.compareWith(sum, nil)
	if err != nil {
		return err
	}
	p.text = nil // only an Install needs it
	if err := p.decideAll(); err != nil || !p.isMuch(p.touched()) {
		return err
	}
	err = t.Dir.Mkdir(nextDir, 0o700) // not earlier: the application may clean its tree meanwhile
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	unfinished := unusedName()
	if err := t.stageNoted(ctx, unfinished, p, sum); err != nil {
		return errors.Join(err, t.DiscardPrepared())
	}
	return t.Dir.Rename(unfinished, t.preparedName(sum))
}

// stageNoted stages a plan with its notes.
func (t *Tree) stageNoted(ctx context.Context, dir string, p *plan, sum string) error {
	n := notesOf(p.puts)
	n.Release, n.Returned = sum, p.returned
	return t.stage(ctx, dir, n, p.puts, func(staging *os.Root) error {
		if err := n.write(staging, p.touched(), t.Digests); err != nil {
			return err
		}
		return p.tryRoomForStates(staging)
	})
}

func unusedName() string { return nextDir + "/" + rand.Text() }

func (t *Tree) preparedName(sum string) string {
	return fmt.Sprintf("%s/%x", nextDir, sha256.Sum256(fmt.Append(nil, t.UID, " ", sum)))
}

// takePrepared makes the preparation of a release the staging directory, and learns the sums that
// it has noted. It returns nil if there is none.
func (t *Tree) takePrepared(sum string) *notes {
	if t.Dir.Rename(t.preparedName(sum), stagingDir) != nil {
		return nil
	}
	_ = t.Dir.Remove(nextDir) // else the next Prepare does
	n, err := t.readNotes()
	if err != nil || n.Release != sum { // then the Install stages by itself
		return nil
	}
	return n
}

// DiscardPrepared deletes all that Prepare has staged.
func (t *Tree) DiscardPrepared() error {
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
