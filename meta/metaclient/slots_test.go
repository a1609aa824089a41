package metaclient_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// hold makes a session hold a file exclusively until it has taken so long to give it back.
func hold(t *testing.T, s *metaclient.Session, ino honeyant.Ino, slow time.Duration) {
	t.Helper()
	s.WatchExclusive(meta.ExclusiveHandler{
		Recall: func(files []lease.OpenFile) {
			time.AfterFunc(slow, func() {
				if err := s.Return(t.Context(), files); err != nil {
					t.Error(err)
				}
			})
		},
		Held: func() []lease.ReclaimedFile { return nil },
		Lost: func([]lease.OpenFile) { t.Error("it was lost") },
	})
	s.Watch(func([]lease.OpenFile) {})
	time.Sleep(time.Second)
	held := false
	if _, _, err := s.DoLeased(t.Context(), &meta.Take{Volume: 1, Ino: ino}, meta.Want{Took: func(r *meta.TakeReply) { held = r.Granted }}); err != nil || !held {
		t.Fatal("not held: ", err)
	}
}

// Rule 23: changes that wait for a file of another session leave the way free for others, however
// many they are.
func TestWaitingChangesLeaveSlots(t *testing.T) {
	const slow = 20 * time.Second
	synctest.Test(t, func(t *testing.T) {
		c := founded(t)
		ino := must(t, c.leaders[0].Direct(), create("theirs")).Attr.Ino
		hold(t, c.open(c.options()), ino, slow)
		s := c.open(c.options())
		began := time.Now()
		var waiting sync.WaitGroup
		for n := range 3 * meta.MaxSlots {
			waiting.Go(func() {
				must(t, s, &meta.SetAttr{Volume: 1, Ino: ino, Valid: meta.SetUID, UID: uint32(n)})
				if took := time.Since(began); took < slow || took > slow+3*time.Second {
					t.Errorf("a change of what is given back after %v took %v", slow, took)
				}
			})
		}
		time.Sleep(time.Second)
		for _, name := range []string{"a", "b", "c"} {
			began := time.Now()
			must(t, s, create(name))
			if took := time.Since(began); took > time.Second {
				t.Errorf("a change that concerns nobody took %v", took)
			}
		}
		waiting.Wait()
	})
}
