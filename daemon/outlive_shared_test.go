package daemon

import (
	"errors"
	"os"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/config"
)

// Other machines use a killed daemon's files before its successor starts. Looking costs nothing.
// Where they write, their data wins, and the loss is reported however many restarts later.
func TestMountsOutliveAKillWhileOthersWork(t *testing.T) {
	all := newProcesses(t, 3, func(c *config.Config) { c.FlushInterval = 20 * time.Second })
	p, other := all[2], all[0].path
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	create := func(name string) *os.File {
		f, err := open(p.path+"/d/"+name, unix.O_CREAT|unix.O_WRONLY|unix.O_SYNC)
		must(err)
		_, err = f.WriteString("synced ")
		must(err, f.Close())
		f, err = open(p.path+"/d/"+name, unix.O_WRONLY|unix.O_APPEND)
		must(err)
		return f
	}
	must(os.Mkdir(p.path+"/d", 0o755))
	held := create("open") // its bytes stay in the write buffer
	defer held.Close()
	for _, f := range []*os.File{create("read"), create("rewritten")} {
		_, err := f.WriteString("unsynced")
		must(err, f.Close())
	}
	must(os.WriteFile(p.path+"/d/new", []byte("new"), 0o644), os.Chmod(p.path+"/d/read", 0o600))
	_, err := held.WriteString("unsynced")
	must(err)
	p.end(syscall.SIGKILL)
	if got, err := os.ReadFile(other + "/d/read"); string(got) != "synced " {
		t.Fatalf("the unsynced bytes were to be only in memory: %q, %v", got, err)
	}
	const theirs = "what the other machine wrote"
	for _, name := range []string{"rewritten", "open", "theirs"} {
		must(os.WriteFile(other+"/d/"+name, []byte(theirs), 0o644))
	}
	p.start()
	p.end(syscall.SIGHUP)
	p.start()
	for name, want := range map[string]string{"read": "synced unsynced", "new": "new", "rewritten": theirs, "open": theirs, "theirs": theirs} {
		if got, err := os.ReadFile(other + "/d/" + name); string(got) != want {
			t.Errorf("%s holds %q, %v; want %q", name, got, err, want)
		}
	}
	for name, want := range map[string]error{"read": nil, "rewritten": unix.EIO} {
		f, err := open(p.path+"/d/"+name, unix.O_WRONLY)
		must(err)
		if err := f.Sync(); !errors.Is(err, want) {
			t.Errorf("fsync of %s: %v, want %v", name, err, want)
		}
		must(f.Sync(), f.Close())
	}
}
