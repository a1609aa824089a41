package history_test

import (
	"context"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/capacity/history"
)

// hold keeps the lock of a file as any of its readers can.
func hold(t *testing.T, path string) (release func()) {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	return func() { f.Close() }
}

func TestReadersCannotHoldUpAnAppend(t *testing.T) {
	dir, run := t.TempDir(), aRun("m", "1", day(1))
	mustAppend(t, dir, run)
	defer hold(t, history.FileOf(dir, run.Host))()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if err := history.Append(ctx, dir, aRun("m", "2", day(2))); err != nil {
		t.Error(err)
	}
}
