package locks

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/provision/localcluster"
)

// A daemon that drops pages waits in the kernel for the READs that it has yet to answer. It must
// end all the same when it is killed, so that the next one can answer them.
func TestCrashWhileDroppingPages(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	const size, crashes, readers = 8 << 20, 3, 4
	c := localcluster.Start(t, localcluster.Options{Machines: 1, Clients: 1})
	writer, victim := c.Machines[0], c.Machines[1]
	must(t, os.WriteFile(filepath.Join(writer.Mount, "f"), bytes.Repeat([]byte{1}, size), 0o644))
	log := filepath.Join(c.Dir, "reads")
	repeat := func(m *localcluster.Machine, step string) {
		m.Spawn(m.Command(t.Context(), "sh", "-c", `cd "$0"; while `+step+`; do :; done; echo failed`, m.Mount), log)
	}
	repeat(writer, "printf x | dd of=f conv=notrunc,fsync status=none")
	for range readers { // descriptors that can write always use the kernel's pages
		repeat(victim, "dd bs=8M of=/dev/null status=none <>f && echo")
	}
	reads := func() int {
		lines, _ := os.ReadFile(log) // none yet
		if text := bytes.TrimSpace(lines); len(text) > 0 {
			t.Fatalf("a program says: %s", text)
		}
		return len(lines)
	}
	for n := 0; ; n++ {
		before := reads()
		c.Until(time.Minute, "the readers to go on", func() bool { return reads() >= before+readers })
		if n == crashes {
			return
		}
		if victim.Crash(); t.Failed() {
			return
		}
		victim.Start()
	}
}

// The holder lowers the kernel's size of a file that shrank elsewhere, and waits for the daemon's
// replies while it does. A daemon that is killed meanwhile must end too.
func TestCrashWhileLoweringASize(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	const crashes = 2
	c := localcluster.Start(t, localcluster.Options{Machines: 1, Clients: 1})
	there, victim := filepath.Join(c.Machines[0].Mount, "f"), c.Machines[1]
	p := start(t, "resizer", "", "")
	for range crashes {
		must(t, os.WriteFile(there, nil, 0o644))
		p.send("resize " + there + " " + filepath.Join(victim.Mount, "f"))
		c.Until(time.Minute, "the file to change its size", func() bool {
			info, err := os.Stat(there)
			return err == nil && info.Size() > 0
		})
		if victim.Crash(); t.Failed() {
			return
		}
		victim.Start()
		if answer := p.answer(); answer != "ok" {
			t.Fatal(answer)
		}
	}
}

// resize truncates a file on one machine, again and again. After a lock, the other machine's kernel
// must have that size without asking.
func resize(there, here string) error {
	writer, err := os.OpenFile(there, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer writer.Close()
	fd, err := unix.Open(here, unix.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	for n := int64(0); n < 300 && err == nil; n++ {
		size, known := 10_000-n%10*1000, unix.Statx_t{}
		err = errors.Join(writer.Truncate(size), writer.Sync(), unix.Flock(fd, unix.LOCK_SH), unix.Flock(fd, unix.LOCK_UN),
			unix.Statx(fd, "", unix.AT_EMPTY_PATH|unix.AT_STATX_DONT_SYNC, unix.STATX_SIZE, &known))
		if err == nil && known.Size != uint64(size) {
			err = fmt.Errorf("after a lock the kernel has the size %d, want %d", known.Size, size)
		}
	}
	return err
}
