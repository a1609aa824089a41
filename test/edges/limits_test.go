package edges

import (
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/record"
)

// An edge is one limit. It has a sample, a call, or the reason why it has neither.
type edge struct {
	what string // how its row in the manual begins
	max  int    // which that row must state, unless it is 0

	sample func(s *sample, n int) error
	errno  error // of the sample above max, if any

	call func(c *colony, n int) error
	says string // a part of the call's refusal above max, if any

	slow    bool // only a long run tries it
	untried string
}

// What the trash keeps.
const (
	trashXattrs     = 128
	trashXattrBytes = 128 << 10
	xattrOverhead   = 13
)

// Why a limit is not tried here.
const (
	tooLarge  = "a colony on one host does not get there in minutes"
	inMemory  = "it bounds memory, time or concurrency, and nothing stored depends on it"
	needsLoss = "it needs a machine that loses writes"
)

// edges has every row of the manual's tables of limits, by page.
var edges = map[string][]edge{
	"reference/limits.md": {
		{what: "machines that ever joined", max: limit.MaxMachines, untried: tooLarge},
		{what: "stores that were ever added", max: limit.MaxStores, untried: tooLarge},
		{what: "buckets", max: limit.Buckets.Max, call: (*colony).buckets, says: "8 buckets", slow: true},
		{what: "trees with owners", max: limit.MaxOwners, call: (*colony).owners, says: "4000 trees", slow: true},
		{what: "snapshot schedules", max: limit.Schedules.Max, call: (*colony).schedules, says: "65536 bytes"},
		{what: "linked buckets", max: limit.Links.Max, untried: "its size depends on sealed credentials"},
		{what: "inodes in the trash", max: limit.MaxTrash, untried: tooLarge},
		{what: "compressed metadata", max: limit.Backup.Max, untried: tooLarge},
		{what: "the list of backups", max: limit.Backups.Max, untried: tooLarge},

		{what: "open files and directories", untried: tooLarge},
		{what: "chunks in one store", untried: tooLarge},
		{what: "files whose locks", max: 1024, sample: (*sample).lockedFiles, slow: true},
		{what: "files and directories that are changed", max: 12_000, sample: (*sample).entries, slow: true},
		{what: "files with [lost writes]", max: 8192, untried: needsLoss},

		{what: "[long commands]", max: job.MaxRunning, untried: inMemory},
		{what: "`node remove`", untried: tooLarge},
		{what: "`why`", untried: inMemory},
		{what: "an answer", max: 3 << 20, sample: (*sample).paths, slow: true},
		{what: "chunks in repair", untried: inMemory},
		{what: "chunks moving", untried: inMemory},

		{what: "name of a file", max: honeyant.MaxName, sample: (*sample).name, errno: unix.ENAMETOOLONG},
		{what: "symlink target", max: honeyant.MaxSymlink, sample: (*sample).symlink, errno: unix.ENAMETOOLONG},
		{what: "file size", max: honeyant.MaxFileSize, sample: (*sample).size, errno: unix.EFBIG},
		{what: "hard links", max: meta.MaxLinks, sample: (*sample).links, errno: unix.EMLINK, slow: true},
		{what: "name of an extended attribute", max: honeyant.MaxName, sample: (*sample).xattrName, errno: unix.ERANGE},
		{what: "value of an extended attribute", max: honeyant.MaxXattr, sample: (*sample).xattrValue, errno: unix.E2BIG},
		{what: "names of a file's extended attributes", max: 64 << 10, sample: (*sample).xattrNames, errno: unix.ENOSPC},
		{what: "entries of an ACL", max: 511, sample: (*sample).acl, errno: unix.E2BIG},
		{what: "locks on one file", max: filelock.Max, sample: (*sample).locks, errno: unix.ENOLCK, slow: true},
		{what: "quotas inside", max: 16, call: (*colony).nestedQuotas, says: "16"},
		{what: "names below a directory that moves", max: meta.MaxMovedTree, untried: inMemory},
		{what: "size of a quota", max: record.MaxCharge - 1, call: (*colony).quotaSize, says: "PiB"},
		{what: "name of a snapshot", max: 200, call: (*colony).snapshotName, says: "200 bytes"},
		{what: "path of a snapshot", max: record.MaxSteps, call: (*colony).snapshotDepth, says: "too long", slow: true},
		{what: "path of a snapshot", max: 52 << 10, call: (*colony).snapshotPath, says: "too long"},
		{what: "holder of a directory", max: record.MaxHolder, call: (*colony).holder, says: "128 bytes"},
		{what: "name of a machine", max: 63, call: (*colony).machineName, says: "63"},
		{what: "exports of one machine", max: 256, call: (*colony).exports, says: "256", slow: true},

		{what: "path in the trash", max: record.MaxTrashPath, sample: (*sample).path},
		{what: "directories above a file in the trash", max: 2048, sample: (*sample).depth, slow: true},
		{what: "extended attributes of a file in the trash", max: trashXattrs, sample: (*sample).xattrCount},
		{what: "extended attributes of a file in the trash", max: trashXattrBytes, sample: (*sample).xattrBytes},
		{what: "closed directories", max: record.MaxGates, sample: (*sample).closedDirs},

		{what: "data in the metadata", max: honeyant.InlineLimit, sample: (*sample).content},
		{what: "a frame", max: honeyant.FrameSize, sample: (*sample).content},
		{what: "a chunk", max: honeyant.ChunkSize, sample: (*sample).content},
		{what: "path in a key", max: 1009, sample: (*sample).path},
		{what: "path in `losses`", max: record.MaxLossPath, sample: (*sample).path},
		{what: "levels below", max: 256, sample: (*sample).depth, slow: true},
		{what: "path in `owner ls`", max: 700, sample: (*sample).path, slow: true},
		{what: "path of a directory in other lists", max: 64 << 10, sample: (*sample).dirPath, slow: true},
		{what: "entries or extents", max: 1024, sample: (*sample).entries, slow: true},
		{what: "entries or extents", max: 1024, sample: (*sample).extents},
		{what: "one operation", max: meta.MaxOpSize, sample: (*sample).xattrBytes},
		{what: "one operation", max: meta.MaxTouched, sample: (*sample).xattrCount, slow: true},
		{what: "a time in JSON", max: lastSecond, sample: (*sample).mtime},
	},
	"access/s3.md": {
		{what: "key", max: 1024, call: (*colony).s3Key, says: "1,024 bytes"},
		{what: "key", max: honeyant.MaxName, call: (*colony).s3Name, says: "255 between"},
		{what: "stored headers", max: 3000, call: (*colony).s3Headers, says: "MetadataTooLarge"},
		{what: "tags", max: 10, call: (*colony).s3Tags, says: "10"},
		{what: "parts", max: 10_000, call: (*colony).s3Part, says: "10"},
		{what: "XML of a deletion", untried: inMemory},
		{what: "other XML", untried: inMemory},
		{what: "fields of a form", untried: inMemory},
		{what: "lifecycle rules", max: 1000, call: (*colony).s3Rules, says: "1000"},
		{what: "unfinished uploads", untried: tooLarge},
		{what: "presigned URL", untried: inMemory},
		{what: "requests at a time", untried: inMemory},

		// SFTP
		{what: "a path", max: 4096, call: (*colony).sftpPath, says: "4096 bytes"},
		{what: "a path", max: 256, call: (*colony).sftpDepth, says: "256 levels"},
		{what: "a packet", untried: inMemory},
		{what: "[memory]", untried: inMemory},
		{what: "sessions", untried: inMemory},
		{what: "connections", untried: inMemory},
		{what: "logins", untried: inMemory},
		{what: "open files", untried: inMemory},
		{what: "time for", untried: inMemory},
		{what: "silence", untried: inMemory},
	},
	"access/drive.md": {
		{what: "a name", max: honeyant.MaxName, call: (*colony).davName, says: "255 bytes"},
		{what: "a path", max: 4096, call: (*colony).davPath, says: "4096 bytes"},
		{what: "a path", max: 256, call: (*colony).davDepth, says: "256 levels"},
		{what: "headers", untried: inMemory},
		{what: "XML", untried: inMemory},
		{what: "an upload", untried: inMemory},
		{what: "file names in one COPY", untried: inMemory},
		{what: "the same", untried: inMemory},
		{what: "requests at a time", untried: inMemory},
		{what: "locks", untried: inMemory},
	},
	"access/nfs.md": {
		{what: "exports", max: 256, untried: "it is the limit of one machine, above"},
		{what: "entries of an ACL", untried: "it needs an NFS client"},
		{what: "buffers", untried: inMemory},
		{what: "a read or write", untried: inMemory},
		{what: "clients", untried: inMemory},
		{what: "connections", untried: inMemory},
		{what: "opens", untried: inMemory},
		{what: "locked ranges", untried: inMemory},
		{what: "delegations", untried: inMemory},
		{what: "size", untried: inMemory},
		{what: "time to", untried: inMemory},
		{what: "silence", untried: inMemory},
		{what: "calls in flight", untried: inMemory},
		{what: "operations", untried: inMemory},
		{what: "a reply", untried: inMemory},
	},
}

// lastSecond ends the year 9999.
const lastSecond = 253_402_300_799
