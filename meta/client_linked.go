package meta

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/record"
)

// These bits of an inode number mark linked buckets, so that a node recognizes them without a
// lookup. The numbers stay below 2^53, for programs that store them as floating point.
const (
	// LinkRootBit marks a directory that shows a bucket in place of its own entries.
	LinkRootBit honeyant.Ino = record.LinkRoot
	// LinkedBit marks the files and directories below it. They are not in the metadata.
	LinkedBit honeyant.Ino = 1 << 52
)

// IsLinked reports whether the inode is inside a linked bucket.
func IsLinked(ino honeyant.Ino) bool { return ino&LinkedBit != 0 }

// ShowsBucket reports whether the inode is inside a linked bucket, or is its root.
func ShowsBucket(ino honeyant.Ino) bool { return ino&(LinkRootBit|LinkedBit) != 0 }
