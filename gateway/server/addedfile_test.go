package server

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestReadersCannotHoldUpAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ok := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		dir := t.TempDir()
		file := filepath.Join(dir, "Caddyfile")
		left := file + proposedSuffix + ".new" // by a killed command
		ok(os.WriteFile(left, nil, 0o644))
		for _, path := range []string{dir, left} {
			f, err := os.Open(path)
			ok(err)
			defer f.Close()
			ok(syscall.Flock(int(f.Fd()), syscall.LOCK_SH))
		}
		c, err := BeginChange(t.Context(), file)
		ok(err)
		defer c.Close()
		ok(c.Propose(t.Context(), []Addition{{SFTP: ":2222"}}))
		if all, err := additionsInUse(file); err != nil || len(all) != 1 {
			t.Errorf("gateways read %v, %v", all, err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := BeginChange(ctx, file); err == nil {
			t.Error("a second command did not wait")
		}
	})
}
