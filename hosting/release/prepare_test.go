package release

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"sync"
	"testing"
)

// many returns enough files for a preparation, in a new directory and beside old files.
func many(mark string) files {
	all := files{"link": "->0"}
	for i := range manyEntries {
		all[fmt.Sprint(i)] = fmt.Sprint(mark, i)
		all[fmt.Sprint("only-", mark, "/", i%3, "/", i)] = mark
	}
	return all
}

func (r *rig) prepare(all files) (sum string) {
	r.Helper()
	sum = r.keep(r.list(all))
	if needed, err := r.NeedsPreparation(sum); !needed {
		r.Fatalf("it needs no preparation: %v", err)
	}
	r.ok(r.Prepare(r.Context(), sum))
	return sum
}

func TestAPreparedInstallCopiesNothing(t *testing.T) {
	r := newRig(t)
	r.deploy(many("a"))
	sum := r.prepare(many("b"))
	if text, _ := r.Dir.ReadFile("7"); string(text) != "a7" {
		t.Errorf("a live file has %q", text)
	}
	if info, err := r.Dir.Stat(nextDir); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the application can change what is staged: %v", err)
	}
	r.ok(r.Store.Prune(map[string]bool{sum: true}))
	r.install(sum)
	r.has(many("b"))
}

func TestAWriteAfterThePreparationIsKept(t *testing.T) {
	r := newRig(t)
	r.deploy(many("a"))
	sum := r.prepare(many("b"))
	r.write(files{"7": "mine"})
	r.install(sum, "7")

	r.prepare(many("c"))
	small := many("b")
	small["8"] = "c"
	r.install(r.prepare(small), "7") // it only deletes what is left
	maps.Copy(small, files{"7": "mine"})
	r.has(small)
}

func TestAnotherReleaseTakesNothingOfAPreparedOne(t *testing.T) {
	r := newRig(t)
	r.deploy(many("a"))
	other := many("b")
	other["7"] = "other"
	r.prepare(many("b"))
	r.deploy(other)
	r.ok(r.DiscardPrepared())
	r.has(other)
}

func TestAFewFilesNeedNoPreparation(t *testing.T) {
	r := newRig(t)
	all := many("a")
	r.deploy(all)
	all["7"] = "b"
	if needed, err := r.NeedsPreparation(r.keep(r.list(all))); needed || err != nil {
		t.Error(needed, err)
	}
}

func TestAFailedPreparationLeavesNothing(t *testing.T) {
	r := newRig(t)
	r.deploy(many("a"))
	sum := r.keep(r.list(many("b")))
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := r.Prepare(ended, sum); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	r.has(many("a"))

	r.write(files{nextDir + "/cut-off/0": "half"})
	r.install(r.prepare(many("b")))
	r.has(many("b"))
}

func TestAPreparationDeletesNothingThroughALink(t *testing.T) {
	r := newRig(t)
	r.write(files{"uploads/a": "photo", nextDir: "->uploads"})
	all := many("a")
	r.install(r.prepare(all))
	all["uploads/a"] = "photo"
	r.has(all)
}

// A command that was given up may still prepare, and so may the next one.
func TestAnInstallBesidePreparationsIsWhole(t *testing.T) {
	r := newRig(t)
	sums := map[string]string{"a": r.keep(r.list(many("a"))), "b": r.keep(r.list(many("b")))}
	for round := range 6 {
		mark := []string{"a", "b"}[round%2]
		r.ok(r.Prepare(t.Context(), sums[mark]))
		var others sync.WaitGroup
		for range 2 {
			others.Go(func() { _ = r.Prepare(t.Context(), sums[mark]) })
		}
		r.install(sums[mark])
		others.Wait()
		r.ok(r.DiscardPrepared())
		r.has(many(mark))
	}
	if _, err := r.Dir.Lstat(nextDir); !errors.Is(err, fs.ErrNotExist) {
		t.Error(err)
	}
}
