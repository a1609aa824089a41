package vfs

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
)

// NewNode describes an inode to create, and its name.
type NewNode struct {
	Parent honeyant.Ino
	Name   string
	Mode   uint32 // type and permission bits before the umask
	Umask  uint32
	UID    uint32
	GID    uint32
	Rdev   uint32 // of devices
	Target string // of a symlink

	// Unnamed makes Create omit the name; LinkUnnamed may add one later.
	Unnamed bool
	// Unchecked means that nobody checks the type or permissions of a file that Create finds.
	// Unless UID owns it and may open it, Create then returns Stale: the caller must look it up.
	Unchecked bool
}

// OpenFlags are the flags that a File is opened with. The front end checks permissions. WriteAt
// without Write and ReadAt without Read return BadHandle.
type OpenFlags struct {
	Read     bool
	Write    bool
	Append   bool // O_APPEND: each write goes to the end as the leader knows it
	Sync     bool // O_SYNC, O_DSYNC: each write is committed before it returns
	Direct   bool // O_DIRECT: no read-ahead
	Truncate bool // O_TRUNC
	// OrFenced opens even where the tree's owner forbids writing. The File then never writes.
	OrFenced bool
}

// WriteFlags are the flags of one WriteAt.
type WriteFlags struct {
	// KillPriv clears setuid and setgid (FUSE_WRITE_KILL_SUIDGID).
	KillPriv bool
	// Cached marks bytes that the kernel writes back from the page cache (FUSE_WRITE_CACHE, for
	// mmap). They have no calling program, and go to their offset even in append mode.
	Cached bool
	// Append and At override the File's append mode, which fcntl may have changed since the open.
	// Append writes at the end of the file, and At at the given offset.
	Append, At bool
	// Through identifies the write-through cache that also holds the bytes, for File.Epoch. It must
	// be comparable, and may be nil.
	Through any
	// By identifies the writing front end, for File.Content. It must be comparable, and may be nil.
	By any

	atEnd bool // the offset is the end of the file, as an exclusive lease has shown it
}

// Bits of Allocate's mode, those of fallocate(2) on Linux.
const (
	FallocKeepSize  uint32 = 0x01
	FallocPunchHole uint32 = 0x02
	FallocCollapse  uint32 = 0x08
	FallocZeroRange uint32 = 0x10
	FallocInsert    uint32 = 0x20
	FallocUnshare   uint32 = 0x40
)

// StatFS is the result of statfs(2). Sizes are in bytes of user data: the space of the stores,
// divided by the number of copies that the volume's policy can actually place.
type StatFS struct {
	TotalBytes uint64
	FreeBytes  uint64
	AvailBytes uint64 // FreeBytes less the reserves: what new data may take
	UsedBytes  uint64 // one copy of the files' bytes, without holes
	Files      uint64 // inodes in use
	FreeFiles  uint64 // an estimate of what the metadata can hold on small machines
	BlockSize  uint32
	MaxName    uint32
}

// Stats are figures for status and metrics.
type Stats struct {
	OpenFiles      int // open file descriptions
	OpenDirs       int
	Inodes         int   // inodes with state in memory
	DirtyBytes     int64 // written, writeback not started
	FlyingBytes    int64 // being uploaded or committed
	WriteMemory    int64 // buffer memory used by dirty and flying bytes
	ReadCacheBytes int64
	ChunksInFlight int    // uploads in progress
	ReadAheads     int    // read-ahead requests in progress
	BytesWritten   uint64 // committed since the volume was opened
	BytesRead      uint64 // returned to callers since then
	ChunksWritten  uint64
	LostWrites     uint64 // failed flushes since then; each caused EIO or ENOSPC
	CacheHits      uint64 // reads served by read-ahead
	CacheMisses    uint64
	Names          metacache.NameStats
	Journal        metacache.JournalStats
	Session        honeyant.SessionID
	Fenced         bool // the session is dead and not replaced yet
	Stalled        bool // written bytes have waited too long for their stores
}
