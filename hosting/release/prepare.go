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
	"os"
	"slices"
)

const (
	// nextDir has what Prepare has staged, and the directories that an Install has replaced.
	nextDir = ".release.next"
	// From so many entries or bytes on, a copy is worth a step of its own.
	manyEntries = 100
	manyBytes   = 16 << 20
)

// NeedsPreparation reports whether Prepare has anything to do.
func (t *Tree) NeedsPreparation(sum string) (bool, error) {
	if t.HasLeftovers() {
		return true, nil
	}
	p, _, err := t.plan(sum, nil)
	return err == nil && p.isMuch(), err
}

// HasLeftovers reports whether Prepare has something to delete.
func (t *Tree) HasLeftovers() bool {
	_, err := t.Dir.Lstat(nextDir)
	return err == nil
}

func (p *plan) isMuch() bool {
	var size int64
	for _, e := range p.puts {
		size += e.Size
	}
	return len(p.puts)+len(p.removes) >= manyEntries || size >= manyBytes
}

// Prepare reads and copies for the next Install of a release. It first deletes what was prepared
// or replaced before, which is all that it does for the installed release. It may run beside the
// application, and beside any Install.
func (t *Tree) Prepare(ctx context.Context, sum string) error {
	if err := t.discardPrepared(ctx); err != nil {
		return err
	}
	if installed, err := Installed(t.Dir); err != nil || installed == sum {
		return err
	}
	p, _, err := t.plan(sum, nil)
	if err != nil || !p.isMuch() {
		return err
	}
	err = t.Dir.Mkdir(nextDir, 0o700) // not earlier: the application may clean its tree meanwhile
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	unfinished := unusedName()
	if _, err := t.stageWhole(ctx, unfinished, p, sum); err != nil {
		return errors.Join(err, t.discardPrepared(context.WithoutCancel(ctx)))
	}
	return t.Dir.Rename(unfinished, t.preparedName(sum))
}

// stageWhole stages a plan with its notes, and with whole directories where it can.
func (t *Tree) stageWhole(ctx context.Context, dir string, p *plan, sum string) (*notes, error) {
	whole, unchanged, err := t.chooseWhole(ctx, p)
	if err != nil {
		return nil, err
	}
	n := notesOf(p.puts)
	n.Release, n.Returned, n.Dirs, n.Old = sum, p.returned, whole, map[string]content{}
	for name, e := range p.outgoing {
		if n.Old[name] = t.Digests.load(name); !n.Old[name].matches(e) {
			n.Old[name] = content{Sum: e.Sum, Target: e.Target}
		}
	}
	entries := slices.Clone(p.puts)
	for name := range whole {
		if p.isLasting(name) {
			entries = append(entries, p.want[name])
		}
	}
	return n, t.stage(ctx, dir, n, entries, func(staging *os.Root) error {
		if err := errors.Join(t.linkUnchanged(ctx, staging, n, unchanged), t.nextStep()); err != nil {
			return err
		}
		return n.write(staging)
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
	_ = t.Dir.Remove(nextDir)                // else the next Prepare does
	staging, n, _ := t.openNoted(stagingDir) // then the Install stages by itself
	if n == nil {
		return nil
	}
	_ = staging.Close() // it was only read
	if n.Release != sum {
		return nil
	}
	for name, old := range n.Old {
		if old.Stamp != (stamp{}) {
			t.Digests.byPath.Store(name, old)
		}
	}
	return n
}

func (t *Tree) discardPrepared(ctx context.Context) error {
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
		if err := t.sweep(ctx, aside); err != nil {
			return err
		}
	}
	return t.Dir.Remove(nextDir)
}
