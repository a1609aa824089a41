package fuse

import (
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// readsOfThread counts the calling thread's read calls.
func readsOfThread(t *testing.T) int64 {
	raw, err := os.ReadFile("/proc/thread-self/io")
	if err != nil {
		t.Skip("the kernel counts no calls: ", err)
	}
	return int64(proc.Fields(raw).Number("syscr", 10))
}

func TestACopyReadsNoFileOfProc(t *testing.T) {
	const copies = 100
	type caller struct {
		attr  syscall.SysProcAttr
		uid   uint32
		keeps bool
	}
	callers := map[string]caller{"this user": {uid: uint32(os.Geteuid())}}
	if os.Geteuid() == 0 {
		ids := []syscall.SysProcIDMap{{Size: 1}}
		callers = map[string]caller{
			"root":        {keeps: true},
			"a user":      {attr: syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 1000}}, uid: 1000},
			"nested root": {attr: syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWUSER, UidMappings: ids}},
		}
	}
	for name, c := range callers {
		t.Run(name, func(t *testing.T) {
			program := exec.CommandContext(t.Context(), "sleep", "600")
			program.SysProcAttr = &c.attr
			if err := program.Start(); err != nil {
				t.Skip("cannot start such a caller: ", err)
			}
			t.Cleanup(func() { _ = program.Wait() })
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			before := readsOfThread(t)
			for range copies {
				if keepsSetID(uint32(program.Process.Pid), c.uid) != c.keeps {
					t.Fatalf("it keeps the bits: %v", !c.keeps)
				}
			}
			if reads := readsOfThread(t) - before; reads >= copies/10 && c.attr.Cloneflags == 0 {
				t.Errorf("%d reads for %d copies", reads, copies)
			}
		})
	}
}
