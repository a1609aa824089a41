//go:build linux && !desk

package main

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

func newRootsRig(t *testing.T) *serviceRig {
	if os.Geteuid() != 0 {
		t.Skip("only root gives files away")
	}
	return newServiceRig(t)
}

// plant makes a file of a user, in directories of root.
func plant(t *testing.T, name string, owner int) {
	t.Helper()
	for _, err := range []error{os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, nil, 0o755), os.Chown(name, owner, owner)} {
		if err != nil {
			t.Fatal(err)
		}
	}
}

func wantOwner(t *testing.T, name string, owner uint32, mode fs.FileMode) {
	t.Helper()
	info, err := os.Stat(name)
	if err != nil {
		t.Fatal(err)
	}
	if spec.OwnerOf(info) != owner || info.Mode().Perm() != mode {
		t.Errorf("%s has the owner %d and the mode %o; want %d and %o", name, spec.OwnerOf(info), info.Mode().Perm(), owner, mode)
	}
}

func (r *serviceRig) stored(dir string) (s spec.Service) {
	r.t.Helper()
	e, err := r.colony.Get(r.t.Context(), spec.ServiceKey(dir))
	if err != nil || json.Unmarshal(e.Value, &s) != nil {
		r.t.Fatalf("%s is not stored: %v", dir, err)
	}
	return s
}

func TestAServiceGetsItsOwnUserAndKeepsIt(t *testing.T) {
	r := newRootsRig(t)
	plant(t, r.mount+"/app/code", 0)
	r.says("add ~/app -- app", command.Done)
	s := r.stored("/app")
	if !s.HasOwnUser() {
		t.Fatalf("it runs as %s", s.UserName())
	}
	wantOwner(t, r.mount+"/app", s.UID, 0o700)
	wantOwner(t, r.mount+"/app/code", s.UID, 0o755)
	r.says("ls", command.Done, s.User)
	r.says("add ~/app -- missing", command.Failed, "--user root")
	r.says("add ~/app --user 4711", command.Refused, "chown -R 4711:4711")
	r.says("rm ~/app", command.Done, "service add ~/app -- app")
	r.says("add ~/app -- app", command.Done)
	r.says("add ~/other --own-user -- app", command.Done)
	if again, other := r.stored("/app"), r.stored("/other"); again.UID != s.UID || other.UID == s.UID || !other.HasOwnUser() {
		t.Errorf("%s has become %s, beside %s", s.User, again.User, other.User)
	}
}

func TestRootIsAskedForAndShown(t *testing.T) {
	r := newRootsRig(t)
	plant(t, r.mount+"/old/code", 0)
	old := `{"path":"/old","command":["app"],"stop_signal":"TERM","stop_timeout_nanoseconds":30000000000,"timeout_nanoseconds":6000000000}`
	if err := r.colony.Put(t.Context(), spec.ServiceKey("/old"), []byte(old)); err != nil {
		t.Fatal(err)
	}
	r.says("add ~/old -- next", command.Done)
	r.says("add ~/old --user=", command.Refused, "must stop")
	wantOwner(t, r.mount+"/old/code", 0, 0o755)
	r.says("add ~/asked --user root -- app", command.Done)
	r.says("add ~/asked -- next", command.Done)
	r.says("add ~/wiki -- docker compose up", command.Done)
	wantOwner(t, r.mount+"/asked", 0, 0o700)
	wantOwner(t, r.mount+"/wiki", 0, 0o700)
	if out := r.says("ls", command.Done); strings.Count(out, " root") != 3 {
		t.Errorf("three services run as root:\n%s", out)
	}
	r.says("rm ~/old", command.Done, "service add ~/old --user root -- next")
}

func TestAnOwnUserTakesNothingFromOthers(t *testing.T) {
	r := newRootsRig(t)
	plant(t, r.mount+"/shared/notes", 1000)
	plant(t, r.mount+"/closed/program", 0)
	plant(t, r.mount+"/app/code", 0)
	if err := os.Chmod(r.mount+"/closed", 0o700); err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"add ~/shared -- app":                        "~/shared/notes belongs to the user 1000",
		"add ~/app -- ~/closed/program":              "~/closed is closed",
		"add ~/app -- app --config=~/closed/program": "--user root",
		"add ~/app --up ./code -- app":               "root would run ~/app/code",
		"add ~/closed/app -- app":                    "~/closed is closed",
		"add ~/app --own-user=false -- app":          "--user root",
	} {
		r.says(line, command.Refused, want)
	}
	wantOwner(t, r.mount+"/shared/notes", 1000, 0o755)
	wantOwner(t, r.mount+"/app", 0, 0o755)
	r.says("add ~/shared --own-user -- ~/shared/notes", command.Done)
	r.says("add ~/app --up code -- ~/app/code", command.Done)
	r.says("add ~/app --down ~/app/code", command.Refused, "root would run")
}

func TestASecondDatabaseGetsItsOwnUser(t *testing.T) {
	r := newRootsRig(t)
	r.says("add ~/one --recipe redis", command.Done)
	r.says("add ~/two --recipe redis", command.Done)
	r.says("add ~/one --recipe redis", command.Done)
	if one, two := r.stored("/one"), r.stored("/two"); one.User != "db-redis" || !two.HasOwnUser() {
		t.Errorf("they run as %s and %s", one.User, two.User)
	}
}
