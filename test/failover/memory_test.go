package failover_test

import (
	"debug/elf"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/provision/localcluster"
)

const (
	// recordedSize is the sum of the program's loaded segments on amd64. Record it anew when it has
	// grown for a good reason.
	recordedSize = 59_692 << 10
	// sizeJump is more than ordinary work adds, and far less than one use of a template.
	sizeJump = 2 << 20
)

// A daemon that has to read a page of its program from a hanging disk loses its services.
func TestProgramStaysInMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	c := localcluster.Start(t, localcluster.Options{Machines: 1})
	m := c.Machines[0]
	daemon := proc.Of(m.Daemon().Pid())
	program, err := elf.Open(daemon.Program())
	c.Must(err)
	defer program.Close()
	var size int64
	for _, segment := range program.Progs {
		if segment.Type == elf.PT_LOAD {
			size += int64(segment.Filesz)
		}
	}
	t.Logf("the program takes %d KiB", size>>10)
	if size >= recordedSize+sizeJump {
		t.Errorf("that is %d KiB more on every machine; look for a template or a new library, or update recordedSize", (size-recordedSize)>>10)
	}
	c.Until(time.Minute, "the whole program is locked, and nothing else", func() bool {
		s, err := m.Status()
		_, mapped := daemon.Resident()
		return err == nil && s.Memory.LockedBytes >= size && s.Memory.LockedBytes < size+1<<20 && mapped > size*9/10
	})
	s, err := m.Status()
	c.Must(err)
	if s.Memory.RSSBytes > s.Memory.CapBytes {
		t.Errorf("with its program, the daemon takes %d MiB, and its cap is %d", s.Memory.RSSBytes>>20, s.Memory.CapBytes>>20)
	}
}
