package config

import (
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/internal/host/proc"
)

const mib = 1 << 20

// MinMemory is the smallest cap that the pools fit, and the least default, in bytes.
const MinMemory = 96 * mib

// MemoryBytes returns the daemon's memory cap: what is configured, or 20 % of the machine's RAM
// (or of its cgroup's limit, if that is less), at least MinMemory.
func (c *Config) MemoryBytes() int64 {
	if c.Memory > 0 {
		return int64(c.Memory)
	}
	return max(MinMemory, machineMemory()/5)
}

// groupMemory returns the least memory limit of a process's cgroup and those above it, of version 1
// or 2. root is where /sys is. In a container the group's own directory is often what is mounted as
// the topmost one, whatever /proc calls it: so that one counts, too.
func groupMemory(p proc.Process, root string) int64 {
	limit := int64(math.MaxInt64)
	for _, group := range p.Cgroups() {
		top, file := "sys/fs/cgroup", "memory.max"
		if group.Controllers != "" {
			if !slices.Contains(strings.Split(group.Controllers, ","), "memory") {
				continue
			}
			top, file = "sys/fs/cgroup/memory", "memory.limit_in_bytes"
		}
		for path := filepath.Clean("/" + group.Path); ; path = filepath.Dir(path) {
			raw, err := os.ReadFile(filepath.Join(root, top, path, file))
			if err == nil {
				if n, err := strconv.ParseInt(strings.TrimSpace(string(raw)), 10, 64); err == nil { // else "max"
					limit = min(limit, n)
				}
			}
			if path == "/" {
				break
			}
		}
	}
	return limit
}

// Pools is the memory table of rule 37: bytes that each part may hold. A pool that is
// exhausted blocks; it never grows.
type Pools struct {
	FUSE           int64 // requests in flight from the kernel
	Write          int64 // written data not yet committed, in whole chunks
	ReadAhead      int64
	Streams        int64 // between network and disk of the stores
	PebbleCache    int64 // block cache of the metadata
	PebbleMemtable int64 // each of the metadata's two memtables
	LogMemtable    int64 // each of the raft log's two memtables
	Raft           int64 // entries in memory
	TLS            int64 // connections
	Names          int64 // names and attributes that the mounts remember
	Journal        int64 // what the mounts hold exclusively, with their changes
}

// Upper limits of the pools that grow with the cap. More would not be faster.
const (
	chunkBytes   = 4 * mib
	mostFUSE     = 64 * mib
	mostWrite    = 512 * mib
	mostRead     = 512 * mib
	mostCache    = 128 * mib
	mostMemtable = 16 * mib
	mostNames    = 64 * mib
	mostJournal  = 64 * mib
)

// PoolsFor divides a memory cap in bytes: at 96 MiB (or less) the table of rule 37 as it stands;
// above it the pools for FUSE, writing, read-ahead, the metadata's tables and what mounts know grow
// in proportion. The memtables begin to grow at twice that cap: each voter fills its own.
func PoolsFor(memory int64) Pools {
	grown := func(least, most int64) int64 {
		return min(most, max(least*mib, memory/(MinMemory/mib)*least))
	}
	return Pools{
		FUSE: grown(8, mostFUSE), Write: grown(8, mostWrite) / chunkBytes * chunkBytes, ReadAhead: grown(8, mostRead),
		Streams: 4 * mib, PebbleCache: grown(4, mostCache), PebbleMemtable: max(2*mib, grown(1, mostMemtable)), LogMemtable: grown(1, 2*mib),
		Raft: grown(3, 6*mib), TLS: 4 * mib, Names: grown(3, mostNames), Journal: grown(4, mostJournal),
	}
}

// Total returns the sum in bytes.
func (p Pools) Total() (sum int64) {
	for _, b := range p.Named() {
		sum += b
	}
	return sum
}

// Named returns the table with the names that status shows, both memtables of a kind together.
func (p Pools) Named() map[string]int64 {
	return map[string]int64{
		"fuse": p.FUSE, "write": p.Write, "read_ahead": p.ReadAhead, "streams": p.Streams,
		"pebble": p.PebbleCache + 2*p.PebbleMemtable, "raft_log": 2 * p.LogMemtable, "raft": p.Raft, "tls": p.TLS, "names": p.Names, "journal": p.Journal,
	}
}

// MetadataReserveOf returns how many bytes of a disk are kept for metadata and the raft log: what
// is configured, or 5 % of it and at least 512 MiB, but never more than a quarter (rule 9).
func (c *Config) MetadataReserveOf(diskBytes int64) int64 {
	if c.MetadataReserve > 0 {
		return int64(c.MetadataReserve)
	}
	return min(max(512*mib, diskBytes/20), diskBytes/4)
}
