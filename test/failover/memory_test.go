package failover_test

import (
	"debug/elf"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/testing/testcolony"
)

// A daemon that has to read a page of its program from a hanging disk loses its services.
func TestProgramStaysInMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	c := testcolony.Start(t, testcolony.Options{Machines: 1})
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
	if size > 50<<20 {
		t.Errorf("the program takes %d MiB on every machine, and 50 are allowed; does it use a template?", size>>20)
	}
	c.Until(time.Minute, "the whole program is locked, and nothing else", func() bool {
		s, err := m.Status()
		_, mapped := daemon.Resident()
		return err == nil && s.Memory.LockedBytes >= size && s.Memory.LockedBytes < size+1<<20 && mapped > size*9/10
	})
}
