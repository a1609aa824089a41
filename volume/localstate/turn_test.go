package localstate

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

func TestTurns(t *testing.T) {
	inFakeTime(t, "only a run of locks or appends counts", func(t *testing.T) {
		tn := newTurns()
		for n := 1; n <= max(lockRun, appendRun); n++ {
			tn.noteLock(7)
			tn.noteUnlock(7)
			tn.noteAppend(7)
			if tn.locking(7) != (n >= lockRun) || tn.appending(7) != (n >= appendRun) {
				t.Errorf("after %d: locking %v, appending %v", n, tn.locking(7), tn.appending(7))
			}
		}
		if time.Sleep(rareChange); tn.locking(7) || tn.appending(7) || tn.noteLock(7) != 1 {
			t.Error("the run outlasts a pause")
		}
	})
	inFakeTime(t, "a rare change of a contested inode is not worth its lease", func(t *testing.T) {
		tn := newTurns()
		tn.note(7, time.Time{})
		if tn.isRare(8) || !tn.isRare(7) || tn.isRare(7) {
			t.Error("want just the first change of the contested inode to be rare")
		}
		if tn.changing(7) {
			t.Error("changing before any change")
		}
		if tn.noteChange(&meta.SetAttr{Ino: 7}); !tn.changing(7) {
			t.Error("not changing after a change")
		}
	})
	inFakeTime(t, "the pause for a file that stays open is bounded", func(t *testing.T) {
		tn := newTurns()
		for range 20 {
			tn.noteKeptOpen(7)
		}
		if left := time.Until(tn.appended[7].retry); left != maxClosePause {
			t.Errorf("the pause is %v", left)
		}
	})
}

func TestUsedDirsForgetNothingEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var u usedDirs
		if u.note(root); !u.has(mkfile("a")) || u.has(lookup(2, "a")) {
			t.Error("want just the noted directory used")
		}
		for dir := range honeyant.Ino(maxUsed) {
			u.note(100 + dir)
		}
		if !u.has(mkfile("a")) || len(u.at) > maxUsed {
			t.Errorf("after an overflow: used %v, %d entries", u.has(mkfile("a")), len(u.at))
		}
		if time.Sleep(usedFor); u.has(mkfile("a")) {
			t.Error("used for ever")
		}
	})
}

func TestRunsTellBulkWorkFromLocks(t *testing.T) {
	exclusive := func(name string) meta.Op { return &meta.Make{Parent: root, Name: name, Exclusive: true} }
	for _, c := range []struct {
		name   string
		thread uint32
		pause  time.Duration
		bulk   bool
	}{{"new", 1, 0, true}, {"thread", 2, 0, false}, {"pause", 1, rareChange, false}, {"x.lock", 1, 0, false}, {"3", 1, 0, false}} {
		inFakeTime(t, c.name, func(t *testing.T) {
			var rs runs
			for n := range runStart {
				if rs.bulk(1, exclusive(fmt.Sprint(n))) {
					t.Fatalf("bulk work after %d changes", n)
				}
				rs.note(1, exclusive(fmt.Sprint(n)))
			}
			if time.Sleep(c.pause); rs.bulk(c.thread, exclusive(c.name)) != c.bulk {
				t.Errorf("want bulk %v", c.bulk)
			}
		})
	}
}
