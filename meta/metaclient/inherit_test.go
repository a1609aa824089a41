package metaclient_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// Each step has another leader.
func TestOnlyItsMachineInheritsALockThatNobodyHad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := founded(t)
		must(t, c.leaders[0].Direct(), meta.RaiseLevel(feature.KeptLocks).(*meta.PutSetting))
		silent, other := c.open(c.options()), c.open(c.options())
		all := &meta.InheritLocks{Volume: 1, From: silent.ID()}
		lock := filelock.Lock{Kind: filelock.Posix, Write: true, Owner: 1, End: filelock.MaxEnd}
		granted := func(s *metaclient.Session, n int) bool {
			return must(t, s, &meta.Lock{Volume: 1, Ino: all.Inos[n], Lock: lock}).Granted
		}
		for n, name := range []string{"kept", "taken", "taken later", "of NFS"} {
			all.Inos = append(all.Inos, must(t, silent, create(name)).Attr.Ino)
			if name == "of NFS" {
				lock.PID = filelock.ClientPID
			}
			granted(silent, n)
		}
		lock.PID = 0
		if r := must(t, other, all); r.Kept != 0 {
			t.Errorf("a live session has lost the locks %b", r.Kept)
		}
		if err := silent.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		for n := 1; n <= 2; n++ {
			time.Sleep(time.Minute)
			if !granted(other, n) {
				t.Fatalf("lock %d stays", n)
			}
			must(t, other, &meta.Unlock{Volume: 1, Ino: all.Inos[n], Lock: lock})
			c.stop(n - 1)
			c.lead(n)
		}
		leader := c.leaders[2]
		stranger := must(t, leader.Direct(), &meta.OpenSession{Name: "not of that machine"}).Session
		r, err := leader.Do(t.Context(), meta.Call{Session: stranger, Seq: 1, Op: all})
		if err != nil || r.(*meta.InheritedReply).Kept != 0 {
			t.Errorf("a stranger gets %+v, %v", r, err)
		}
		time.Sleep(time.Minute)
		if r := must(t, c.open(c.options()), all); r.Decided != 4 || r.Kept != 1 {
			t.Errorf("the next session gets %+v", r)
		}
		if granted(other, 0) || !granted(other, 3) {
			t.Error("the kept lock must exclude others, and the grace period of NFS be over")
		}
	})
}
