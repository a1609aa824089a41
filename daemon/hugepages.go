package daemon

import (
	"runtime"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// hugeFrom is the smallest memory cap at which the heap gets huge pages; below it, memory matters
// more than page faults. hugeMost exceeds the usual peak heap.
const (
	hugeFrom = 192 << 20
	hugeMost = 512 << 20
)

// hugeHeap lets the kernel back the heap with huge pages, as far as it grows under a memory cap:
// one page fault instead of 512, which on a virtual machine may cost 20 µs each. Go does not ask
// for them itself, but it keeps the addresses of what it frees; so this much is allocated once,
// never touched, advised and freed. Where the kernel has no huge pages nothing happens.
func hugeHeap(limit int64) {
	if limit < hugeFrom {
		return
	}
	size := min(limit*3/4, hugeMost) // the rest is for what is not in the heap
	// make would zero reused addresses and so make them resident. A Builder's capacity is not
	// zeroed.
	var room strings.Builder
	room.Grow(int(size))
	room.WriteByte(0)
	_ = unix.Madvise(unsafe.Slice(unsafe.StringData(room.String()), size), unix.MADV_HUGEPAGE)
	runtime.KeepAlive(&room)
	runtime.GC()
}
