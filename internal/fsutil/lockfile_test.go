package fsutil

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestOneHolderAtATime(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "f")
	var holders atomic.Int32
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for range 10 {
				release, err := TakeLock(t.Context(), path)
				if err != nil {
					t.Error(err)
					return
				}
				if holders.Add(1) != 1 {
					t.Error("two hold the lock")
				}
				time.Sleep(time.Millisecond)
				holders.Add(-1)
				release()
			}
		})
	}
	all.Wait()
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

func TestOthersCannotOpenTheLock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "f")
	release, err := TakeLock(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	if info, err := os.Stat(path + LockSuffix); err != nil || info.Mode() != 0o600 {
		t.Errorf("the lock: %v, %v", info, err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), pause)
	defer cancel()
	if _, err := TakeLock(ctx, path); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a second Take: %v", err)
	}
}

func TestAHolderWhoseFileWasDeletedSparesTheNextLock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "f")
	releaseFirst, err := TakeLock(t.Context(), path)
	if err := errors.Join(err, os.Remove(path+LockSuffix)); err != nil {
		t.Fatal(err)
	}
	releaseSecond, err := TakeLock(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	defer releaseSecond()
	releaseFirst()
	if _, err := os.Stat(path + LockSuffix); err != nil {
		t.Error(err)
	}
}
