package vfs_test

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

// A program that has looked a name up finds the file, with its bytes, though another program of the
// machine gives the name to another one before it is opened; and nothing is left over.
func TestReplacedFileCanStillBeOpened(t *testing.T) {
	for _, c := range []struct {
		name    string
		journal bool
		settled bool          // before the name is given away all is on stable storage
		after   time.Duration // how long the program takes
		epoch   bool          // the leader changes meanwhile
	}{
		{name: "Leader"},
		{name: "LeaderChanges", epoch: true},
		{name: "Journal", journal: true},
		{name: "JournalSettled", journal: true, settled: true},
		{name: "JournalFlushedMeanwhile", journal: true, after: 700 * time.Millisecond},
		{name: "JournalThenLeaderChanges", journal: true, settled: true, epoch: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cl := vfstest.NewSyncLogCluster(t, 1, 1<<30)
				v, _, _ := openOverRoad(t, cl, [2]uint64{1, 2}, func(o *vfs.Options) { o.NoJournal = !c.journal })
				dir := mkdir(t, v, honeyant.RootIno, "d")
				old := pattern(100_000, 7)
				makeFile(t, v, dir, "f", old)
				makeFile(t, v, dir, "next", pattern(50, 8))
				if c.settled {
					time.Sleep(5 * time.Second)
				}
				a := lookup(t, v, dir, "f")
				if err := v.Rename(bg, &meta.Rename{OldParent: dir, OldName: "next", NewParent: dir, NewName: "f"}); err != nil {
					t.Fatal(err)
				}
				time.Sleep(c.after)
				if c.epoch {
					changeEpoch(cl, nil)
				}
				if got, err := v.GetAttr(bg, a.Ino); err != nil || got.Size != a.Size || got.Nlink != 0 {
					t.Errorf("%+v, %v", got, err)
				}
				if _, err := v.SetAttr(bg, &meta.SetAttr{Ino: a.Ino, Valid: meta.SetMode, Mode: 0o600}); err != nil {
					t.Error("chmod: ", err)
				}
				f, err := v.Open(bg, a.Ino, vfs.OpenFlags{Read: true})
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(5 * time.Second)
				if got := readAll(t, f); !bytes.Equal(got, old) {
					t.Errorf("%d bytes", len(got))
				}
				closeFile(t, f)
				time.Sleep(5 * time.Second)
				if n := orphansOf(t, cl); n != 0 {
					t.Errorf("%d orphans after the last release", n)
				}
			})
		})
	}
}
