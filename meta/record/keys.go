package record

import (
	"encoding/binary"
	"fmt"

	"github.com/dchest/siphash"

	"github.com/honeyant/honeyant"
)

// The first byte of every key is its table. In per-volume tables the volume ID follows.
// doc/format/meta.md is the reference for keys and records.
const (
	TabInode   = 'i' // volume, ino -> Inode
	TabDentry  = 'd' // volume, parent, hash, name -> dentry
	TabExtent  = 'e' // volume, data ID, offset -> Extent
	TabXattr   = 'x' // volume, ino, name -> value
	TabLocks   = 'l' // volume, ino -> lock list
	TabOrphan  = 'o' // volume, ino -> empty, or Deleted if it goes to the trash
	TabQueue   = 'q' // volume, data ID -> Queued: data to be freed in steps
	TabPolicy  = 'p' // volume, ino -> Policy
	TabChunk   = 'c' // volume, chunk ID -> Chunk
	TabDead    = 'D' // volume, chunk ID -> empty: count is 0, not yet reclaimed
	TabShort   = 'w' // volume, chunk ID -> empty: fewer copies than wanted
	TabSparse  = 'W' // volume, chunk ID -> empty: it needs a rewrite or a measurement
	TabUses    = 'B' // volume, chunk ID, data ID, offset -> Part: an extent of the chunk
	TabWindows = 'F' // volume, data ID, offset -> version: that window has new fragments
	TabIntent  = 'h' // volume, chunk ID, store -> intent: a replica being made
	TabRetag   = 'R' // volume, ino -> cursor of Retag: a tree whose policy has changed
	TabQuota   = 'Q' // volume, quota ID -> Quota
	TabRecount = 'U' // volume, ino -> last name done: the directory's entries need its quota
	TabTree    = 'O' // volume, tree ID -> Tree
	TabMark    = 'K' // volume, tree ID, ino -> last name done: the directory's entries need its tree
	TabSyncLog = 'y' // volume, ino -> SyncLog
	TabTrash   = 't' // volume -> Trash
	TabDeleted = 'T' // volume, ID -> Deleted: an entry of the trash
	TabViews   = 'G' // volume -> Views
	TabView    = 'V' // volume, base -> View
	TabMembers = 'M' // volume, first ID, base -> bitmap of what the view contains
	TabSaved   = 'H' // volume, table, rest of a key, 0, base -> the value that the view reads
	TabVolume  = 'v' // volume -> volumeRecord
	TabUsage   = 'u' // volume -> StatFSReply as record
	TabSession = 's' // session -> sessionRecord
	TabSlot    = 'S' // session, slot -> slotRecord
	TabHeld    = 'L' // session, volume, ino -> empty: the session has locks there
	TabNode    = 'n' // node -> nodeRecord
	TabStore   = 'r' // store -> storeRecord
	TabToken   = 'k' // hash -> Token
	TabLoss    = 'X' // kind, hash -> Loss; 0, kind -> the sum
	TabSetting = 'z' // name -> value
	TabCounter = 'a' // name -> last number used
	TabApplied = 'A' // -> appliedRecord: index, epoch, seq (M1, M3)

	TabTrashIndex = 'N' // volume, kind, rest -> see TrashByPath
)

// NewKey starts a key in a table, with capacity for size more bytes.
func NewKey(table byte, size int) []byte {
	return append(make([]byte, 0, 1+size), table)
}

// VolumeKey starts a key in a per-volume table, with capacity for more bytes.
func VolumeKey(table byte, v honeyant.VolumeID, more int) []byte {
	return binary.BigEndian.AppendUint32(NewKey(table, 4+more), uint32(v))
}

// AppendInoKey appends the result of InoKey to dst.
func AppendInoKey(dst []byte, table byte, v honeyant.VolumeID, ino honeyant.Ino) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(append(dst, table), uint32(v)), uint64(ino))
}

// InoKey returns an inode's key in a table such as TabInode, TabLocks, TabOrphan or TabPolicy.
func InoKey(table byte, v honeyant.VolumeID, ino honeyant.Ino) []byte {
	return binary.BigEndian.AppendUint64(VolumeKey(table, v, 8), uint64(ino))
}

// DataKey returns the key of queued data, or the prefix of the extents of a data ID.
func DataKey(table byte, v honeyant.VolumeID, data DataID) []byte {
	return binary.BigEndian.AppendUint64(VolumeKey(table, v, 16), uint64(data))
}

// ExtentKey returns the key of the extent that begins at offset.
func ExtentKey(v honeyant.VolumeID, data DataID, offset uint64) []byte {
	return binary.BigEndian.AppendUint64(DataKey(TabExtent, v, data), offset)
}

// DentryKey returns the key of a name in a directory.
func DentryKey(v honeyant.VolumeID, parent honeyant.Ino, name string) []byte {
	k := binary.BigEndian.AppendUint64(InoKey(TabDentry, v, parent), NameHash(name))
	return append(k, name...)
}

// DentryFrom returns the lower bound of the keys of parent's entries with at least that hash.
func DentryFrom(v honeyant.VolumeID, parent honeyant.Ino, hash uint64) []byte {
	return binary.BigEndian.AppendUint64(InoKey(TabDentry, v, parent), hash)
}

// SplitDentry returns the hash and the name in a dentry key.
func SplitDentry(k []byte) (hash uint64, name string) {
	return binary.BigEndian.Uint64(k[13:21]), string(k[21:])
}

// XattrKey returns the key of an extended attribute.
func XattrKey(v honeyant.VolumeID, ino honeyant.Ino, name string) []byte {
	return append(InoKey(TabXattr, v, ino), name...)
}

// ChunkKey returns a chunk's key in TabChunk, TabDead, TabShort or TabSparse.
func ChunkKey(table byte, v honeyant.VolumeID, id honeyant.ChunkID) []byte {
	return append(VolumeKey(table, v, 16), id[:]...)
}

// IntentKey returns the key of a replica that is being made.
func IntentKey(v honeyant.VolumeID, id honeyant.ChunkID, s honeyant.StoreID) []byte {
	return binary.BigEndian.AppendUint32(ChunkKey(TabIntent, v, id), uint32(s))
}

// SessionKey returns the key of a session.
func SessionKey(s honeyant.SessionID) []byte {
	return binary.BigEndian.AppendUint64(NewKey(TabSession, 8), uint64(s))
}

// SlotKey returns the key of the last reply in a session's slot.
func SlotKey(s honeyant.SessionID, slot uint32) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(NewKey(TabSlot, 12), uint64(s)), slot)
}

// HeldKey returns the key that marks a session as having locks on an inode.
func HeldKey(s honeyant.SessionID, v honeyant.VolumeID, ino honeyant.Ino) []byte {
	k := binary.BigEndian.AppendUint64(NewKey(TabHeld, 20), uint64(s))
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(k, uint32(v)), uint64(ino))
}

// NodeKey returns the key of a node.
func NodeKey(n honeyant.NodeID) []byte {
	return binary.BigEndian.AppendUint32(NewKey(TabNode, 4), uint32(n))
}

// StoreKey returns the key of a store.
func StoreKey(s honeyant.StoreID) []byte {
	return binary.BigEndian.AppendUint32(NewKey(TabStore, 4), uint32(s))
}

// NameKey returns the key of a setting or a counter.
func NameKey(table byte, name string) []byte { return append(NewKey(table, len(name)), name...) }

// NameHash returns the readdir cookie of a name: SipHash-2-4 with a fixed key, cut to 63 bits so
// that it is a valid off_t. It is at least 3: 0 means the start, and front ends use 1 and 2 for the
// positions after "." and "..".
func NameHash(name string) uint64 {
	h := siphash.Hash(0x686f6e6579616e74, 0x6469722d68617368, []byte(name)) >> 1
	return max(h, 3)
}

// KeyString formats a key for messages.
func KeyString(k []byte) string {
	if len(k) == 0 {
		return "(empty key)"
	}
	return fmt.Sprintf("%c:%x", k[0], k[1:])
}

// Names of the counters in TabCounter. Numbers start at 1 and are never handed out twice.
const (
	CounterInode   = "inode" // inode numbers, of all volumes; Bootstrap takes RootIno
	CounterData    = "data"  // data IDs, of all volumes
	CounterSession = "session"
	CounterNode    = "node"
	CounterStore   = "store"
	CounterIntent  = "intent"
	CounterQuota   = "quota"
	CounterEpoch   = "epoch"  // epochs of owners, and IDs of trees
	CounterOwners  = "owners" // not an ID: rises with each change of a tree's record
	CounterView    = "view"   // numbers given to views
	CounterMap     = "map"    // version of the cluster map
	CounterNodes   = "nodes"  // not an ID: the number of nodes that are not removed

	CounterIncarnation = "incarnation" // not an ID: 1 after Bootstrap, then only rises
)
