package daemon

import (
	"runtime"
	"syscall"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// memoryStatus returns the daemon's memory use by pool.
func (n *Node) memoryStatus() api.MemoryStatus {
	var ms runtime.MemStats
	runtime.ReadMemStats(&ms)
	pools := n.pools.Named()
	pools["store_index"] = n.stores.memory()
	return api.MemoryStatus{CapBytes: n.cfg.MemoryBytes(), RSSBytes: residentBytes(), HeapBytes: int64(ms.HeapAlloc), Pools: pools,
		LockedBytes: proc.Self.Locked()}
}

// memoryTotal returns the machine's RAM in bytes, 0 if unknown.
func memoryTotal() int64 {
	var info syscall.Sysinfo_t
	if syscall.Sysinfo(&info) != nil {
		return 0
	}
	return int64(info.Totalram) * int64(info.Unit)
}

// residentBytes is this process's resident set, 0 if unknown.
func residentBytes() int64 {
	all, _ := proc.Self.Resident()
	return all
}
