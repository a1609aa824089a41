package meta

import (
	"github.com/honeyant/honeyant/meta/record"
)

// Types of the packages below that appear in operations and replies.
type (
	Inode       = record.Inode
	DataID      = record.DataID
	ReplicaInfo = record.ReplicaInfo
	RawRecord   = record.Raw
	StatFSReply = record.StatFS
	CountsReply = record.Counts
)

// AllNames is a cookie greater than that of any name.
const AllNames = record.AllNames
