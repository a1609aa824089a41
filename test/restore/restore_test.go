// Package restore tests restores on real mounts: from the trash as ordinary users and the gateway
// use it, and of a whole colony.
package restore

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/provision/localcluster"
)

func notShort(t *testing.T) {
	if testing.Short() {
		t.Skip("it runs real daemons: make suite NAME=mounts")
	}
}

func start(t *testing.T) (*localcluster.Colony, *localcluster.Machine) {
	notShort(t)
	c := localcluster.Start(t, localcluster.Options{Machines: 2})
	return c, c.Machines[1] // not the leader
}

func TestOrdinaryUsers(t *testing.T) {
	c, m := start(t)
	program := filepath.Join(c.Dir, "for-users") // the user may be unable to reach the original
	c.Must(localcluster.Run("install", "-m", "755", m.Program, program))
	run := func(uid uint32, script string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", `cd "$1"; h() { "$0" "$@"; }; `+script, program, m.Mount)
		cmd.Dir, cmd.Env = "/", append(os.Environ(), "HONEYANT_DIR="+m.Dir)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uid, Gid: uid, Groups: []uint32{4000}}}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	for _, step := range []struct {
		uid          uint32
		script       string
		fails        bool
		has, hasNone string
	}{
		{uid: 0, script: `mkdir -m 700 hr hr/secret; mkdir -m 770 team; chgrp 4000 team; h quota set hr/secret 1MB; h quota set team 1MB; echo x >hr/secret/f; sync hr/secret/f; rm hr/secret/f`},
		{uid: 4711, script: `echo mine >team/f; sync team/f; rm team/f; h trash ls`, has: "team/f", hasNone: "secret"},
		{uid: 4712, script: `h restore team/f`, fails: true, has: "nothing of yours"},
		{uid: 4711, script: `h restore team/f; cat team/f`, has: "mine"},
		{uid: 4711, script: `a=$(printf 'team/\377') b=$(printf 'team/\376'); echo one >$a; echo two >$b; sync $a $b; rm $a $b; h restore $a; cat $a`, has: "one"},
		{uid: 0, script: `h trash empty --yes "$(printf 'team/\376')"; h trash ls team`, has: "No deleted files"},
		{uid: 4711, script: `mkdir team/d; echo old >team/d/f; sync team/d/f; rm -r team/d; mkdir team/d; h restore team/d; rmdir team/d; cat team/d@trash/f`, has: "old"},
		{uid: 4711, script: `cd team/d@trash; echo x | tee g new; sync g new; rm g; mv new f; h restore .`, has: "f: its name is taken", hasNone: "incomplete"},
		{uid: 4711, script: `cd team/d@trash; rm g f; sync .; touch f; h restore .`, fails: true, has: "incomplete. Missing: 1 "},
		{uid: 4711, script: `h quota ls`, has: "team", hasNone: "secret"},
		{uid: 4711, script: `h why team/f`, has: "inode"},
		{uid: 4711, script: `h why hr/secret`, fails: true, has: "closed to you"},
		{uid: 4711, script: `h why hr/none`, fails: true, has: "closed to you"},
		{uid: 4711, script: `h status --json || true`, has: `"health"`},
		{uid: 4711, script: `h trash empty --yes`, fails: true, has: "sudo"},
		{uid: 4711, script: `h quota rm team`, fails: true, has: "sudo"},
	} {
		out, err := run(step.uid, step.script)
		if (err != nil) != step.fails || !strings.Contains(out, step.has) || step.hasNone != "" && strings.Contains(out, step.hasNone) {
			t.Errorf("user %d: %s: %v\n%s", step.uid, step.script, err, out)
		}
	}
}

func TestDoor(t *testing.T) {
	c, m := start(t)
	dir := filepath.Join(m.Mount, "drive")
	c.Must(os.Mkdir(dir, 0o755))
	m.OK("quota", "set", dir, "3MiB")
	for range 3 {
		f, err := os.Create(filepath.Join(dir, ".honeyant-dav-1"))
		c.Must(err)
		c.Must(door.Stage(f, 2<<20))
		_, err = f.Write(make([]byte, 2<<20))
		c.Must(errors.Join(err, f.Sync(), f.Close(), os.Rename(f.Name(), filepath.Join(dir, "f"))))
	}
	c.Must(os.Remove(filepath.Join(dir, "f")))

	bin, err := door.OpenTrash(dir)
	c.Must(err)
	var entries []door.Entry
	c.Until(time.Minute, "three versions in the trash", func() bool {
		entries, _, err = bin.List(t.Context(), "F", 10)
		return err == nil && len(entries) == 3
	})
	last, err := bin.Latest(t.Context(), "f")
	if err != nil || last.ID != entries[0].ID || last.Size != 2<<20 {
		t.Fatalf("%+v, %v", last, err)
	}
	c.Must(errors.Join(bin.Restore(t.Context(), last.ID, ""), bin.Purge(t.Context(), entries[2].ID)))
	for want, err := range map[error]error{
		fs.ErrExist:    bin.Restore(t.Context(), entries[1].ID, ""),
		syscall.EDQUOT: bin.Restore(t.Context(), entries[1].ID, "g"),
		fs.ErrNotExist: bin.Restore(t.Context(), entries[2].ID, "g"),
	} {
		if !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
	if _, err := door.OpenTrash(c.Dir); !errors.Is(err, door.ErrNoTrash) {
		t.Errorf("outside the colony: %v", err)
	}
	for at, want := range map[string]bool{dir: true, c.Dir: false} {
		f, err := os.Open(at)
		c.Must(err)
		if got, err := door.Configured(f); got != want || errors.Join(err, f.Close()) != nil {
			t.Errorf("%s: %v, %v", at, got, err)
		}
	}
}
