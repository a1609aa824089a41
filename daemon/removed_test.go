package daemon_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/provision/doctor"
)

func TestARemovedMachineSaysSoAndKeepsItsData(t *testing.T) {
	dir, disk := t.TempDir(), t.TempDir()
	write := func(path, text string) {
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	old := [][2]string{{disk, "STORE"}, {disk, "1.seg"}, {dir + "/store", "STORE"}, {dir, "meta/CURRENT"}, {dir, "raft/LOG"}, {dir, "identity/node.crt"}, {dir, "map"}}
	for _, f := range old {
		write(filepath.Join(f[0], f[1]), f[1])
	}
	write(dir+"/mounts.json", "[]")
	write(config.Layout(dir).ConfigFile(), "listen = '127.0.0.1:1'\n[[stores]]\npath = 'store'\n[[stores]]\npath = '"+disk+"'\n")
	if made, err := daemon.SetAsideRemoved(dir); made != nil || err != nil {
		t.Fatalf("a member: %v, %v", made, err)
	}

	write(config.Layout(dir).RemovedFile(), "")
	if err := api.NewClient(dir).Ping(t.Context()); !errors.Is(err, config.ErrRemoved) {
		t.Errorf("commands say: %v", err)
	}
	for _, f := range doctor.Look(t.Context(), dir) {
		if f.Subject == "colony" && (f.Level != doctor.Bad || f.Text != config.ErrRemoved.Error() || f.Mend != "") {
			t.Errorf("doctor says: %+v", f)
		}
	}

	// As if an earlier call had crashed.
	if err := errors.Join(os.Mkdir(disk+"/removed-1", 0o700), os.Rename(disk+"/STORE", disk+"/removed-1/STORE")); err != nil {
		t.Fatal(err)
	}
	if made, err := daemon.SetAsideRemoved(dir); len(made) != 3 || err != nil || config.WasRemoved(dir) {
		t.Fatalf("%v, %v", made, err)
	}
	for _, f := range old {
		kept, _ := filepath.Glob(filepath.Join(f[0], "removed-*", f[1]))
		if _, err := os.Stat(filepath.Join(f[0], f[1])); err == nil || len(kept) != 1 {
			t.Errorf("%s is not set aside: %v", f, kept)
		}
	}
	for _, stays := range []string{"mounts.json", config.FileName} {
		if _, err := os.Stat(filepath.Join(dir, stays)); err != nil {
			t.Error(err)
		}
	}
}
