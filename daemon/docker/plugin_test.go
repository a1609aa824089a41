package docker

import (
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/host/socket"
)

func TestTheSocketFollowsTheMount(t *testing.T) {
	run := t.TempDir()
	path := filepath.Join(run, pluginSocket)
	var mounted atomic.Bool
	begin := func() *Plugin {
		mount := func(string) (string, bool) { return map[bool]string{true: "/srv/colony"}[mounted.Load()], true }
		p := start(newDriver(Options{Dir: t.TempDir(), Mount: mount, Log: slog.New(slog.DiscardHandler)}, ""), Host{Holder: &shelf{files: map[string]*os.File{}}, Unheard: func() time.Duration { return 0 }}, run)
		t.Cleanup(p.Close)
		return p
	}
	answers := func() bool {
		resp, err := socket.New(path, socket.Options{}).Do(t.Context(), http.MethodPost, "/Plugin.Activate", nil)
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
	}
	absent := func() bool { _, err := os.Lstat(path); return err != nil }
	first := begin()
	until := func(what string, ok func() bool) {
		t.Helper()
		for began := time.Now(); !ok(); first.Refresh() {
			if time.Since(began) > time.Minute {
				t.Fatal("waited in vain for " + what)
			}
		}
	}
	if first.Refresh(); !absent() {
		t.Error("a daemon without a mount offers the driver")
	}
	if os.MkdirAll(filepath.Dir(path), 0o700) != nil || os.WriteFile(path, nil, 0o600) != nil {
		t.Fatal("cannot play a killed daemon")
	}
	if dir, err := os.Open(filepath.Dir(path)); err != nil || syscall.Flock(int(dir.Fd()), syscall.LOCK_SH) != nil {
		t.Fatal("cannot lock the directory, as any user may")
	} else {
		defer dir.Close()
	}
	mounted.Store(true)
	until("the driver", answers)
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the socket: %v, %v", info, err)
	}
	<-begin().done
	if !answers() {
		t.Error("a second daemon has taken the socket away")
	}
	if err := os.RemoveAll(filepath.Join(run, "docker")); err != nil {
		t.Fatal(err)
	}
	until("the driver after a cleaning", answers)
	mounted.Store(false)
	until("its end with the mount", absent)
	mounted.Store(true)
	until("the driver again", answers)
	if first.Close(); !absent() {
		t.Error("the socket is left behind")
	}
}
