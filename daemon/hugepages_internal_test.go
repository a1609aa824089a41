package daemon

import (
	"bufio"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"unsafe"
)

// flagsOf are the VmFlags of the mapping that an address lies in (proc_pid_smaps(5)).
func flagsOf(t *testing.T, address uintptr) string {
	f, err := os.Open("/proc/self/smaps")
	if err != nil {
		t.Skip(err)
	}
	defer f.Close()
	within := false
	for lines := bufio.NewScanner(f); lines.Scan(); {
		var from, to uintptr
		if n, _ := fmt.Sscanf(lines.Text(), "%x-%x ", &from, &to); n == 2 {
			within = from <= address && address < to
		}
		if flags, ok := strings.CutPrefix(lines.Text(), "VmFlags:"); ok && within {
			return flags + " "
		}
	}
	t.Fatalf("%x is not mapped", address)
	return ""
}

// What the heap gets after hugeHeap lies where the kernel may use huge pages, and costs nothing
// until it is used.
func TestHugeHeap(t *testing.T) {
	if _, err := os.Stat("/sys/kernel/mm/transparent_hugepage"); err != nil {
		t.Skip("no huge pages here:", err)
	}
	before := residentBytes()
	hugeHeap(4 * hugeFrom)
	if grown := int64(residentBytes()) - int64(before); grown > 32<<20 {
		t.Errorf("%d MiB more are resident", grown>>20)
	}
	b := make([]byte, 16<<20)
	if flags := flagsOf(t, uintptr(unsafe.Pointer(&b[len(b)/2]))); !strings.Contains(flags, " hg ") {
		t.Errorf("flags are %s", flags)
	}
	runtime.KeepAlive(b)
}

// Advised is not touched, even where the heap has been used before: Go zeroes what make gives out
// of such addresses, which once made 512 MiB resident.
func TestHugeHeapAfterUse(t *testing.T) {
	if _, err := os.Stat("/sys/kernel/mm/transparent_hugepage"); err != nil {
		t.Skip("no huge pages here:", err)
	}
	used := make([]byte, 600<<20)
	runtime.KeepAlive(used)
	runtime.GC()
	before := residentBytes()
	hugeHeap(4 * hugeFrom)
	if grown := int64(residentBytes()) - int64(before); grown > 32<<20 {
		t.Errorf("%d MiB more are resident", grown>>20)
	}
}
