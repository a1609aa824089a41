package metatest_test

import (
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/metatest"
)

func TestOrphanLocksNeedLevel2AndGoWithTheirFile(t *testing.T) {
	for _, level := range []wire.Level{1, 2} {
		b := metatest.NewBare(t, nil)
		b.Env.Level = level
		ino := mk(t, b, honeyant.RootIno, "f", honeyant.ModeFile)
		lock := filelock.Lock{Kind: filelock.Posix, Write: true, Owner: 5, PID: filelock.ClientPID, End: 9}
		do(t, b, &meta.Lock{Volume: 1, Ino: ino, Lock: lock})
		do(t, b, &meta.SwapLocks{Volume: 1, Ino: ino})
		sound(t, b)
		test := &meta.GetLock{Volume: 1, Ino: ino, Lock: filelock.Lock{Kind: filelock.Posix}}
		if free := do(t, b, test).Granted; free != (level == 1) {
			t.Errorf("level %d: free is %v", level, free)
		}
		b.Env.Now.Sec -= 3600
		if !do(t, b, test).Granted {
			t.Errorf("level %d: a clock that was set back keeps the lock", level)
		}
		b.Env.Now.Sec += 7200
		do(t, b, &meta.Unlink{Volume: 1, Parent: honeyant.RootIno, Name: "f"})
		reapAll(t, b)
		refused(t, b, test, honeyant.Stale)
		sound(t, b)
	}
}
