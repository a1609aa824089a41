package snapshot_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/meta"
)

const linkCommit = time.Second

// slowLinks delays each further name of a clone, as a quorum does.
type slowLinks struct{ meta.Doer }

func (s slowLinks) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	if clone, ok := op.(*meta.CloneEntries); ok && clone.Link != 0 {
		time.Sleep(linkCommit)
	}
	return s.Doer.Do(ctx, op)
}

func TestNamesOfOneFileAreRestoredConcurrently(t *testing.T) {
	const names = 200
	withFiles(t, 1, func(r *bare) {
		file := r.add(0, "file")
		for n := range names - 1 {
			must(r, &meta.Link{Volume: vol, Ino: file, Parent: r.dirs[0], Name: fmt.Sprint("link", n)})
		}
		r.create("d", "one")
		r.lead(slowLinks{r})
		began := time.Now()
		done, err := r.restore(snapshot.Wanted{Path: "d", Name: "one", To: "back"})
		if err != nil || done.Error != "" {
			r.t.Fatalf("%+v, %v", done, err)
		}
		if commits := time.Since(began) / linkCommit; commits > names/2 {
			r.t.Errorf("it took as long as %d commits", commits)
		}
		at := honeyant.Attr{Ino: honeyant.RootIno}
		for _, name := range []string{"back", "0", "file"} {
			at = must(r, &meta.Lookup{Volume: vol, Parent: at.Ino, Name: name}).Attr
		}
		if at.Nlink != names || at.Ino == file {
			r.t.Errorf("the restored file: %+v", at)
		}
	})
}
