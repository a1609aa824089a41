package meta

import (
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/meta/shadow"
)

// Types from subpackages that appear in operations and replies.
type (
	Inode       = record.Inode
	Amount      = record.Amount
	DataID      = record.DataID
	ReplicaInfo = record.ReplicaInfo
	RawRecord   = record.Raw
	StatFSReply = record.StatFS
	CountsReply = record.Counts
	Touched     = record.Touched

	Subdir = shadow.Subdir

	OpenFile      = lease.OpenFile
	Grant         = lease.Grant
	Recall        = lease.Recall
	Ack           = lease.Ack
	Patch         = lease.Patch
	PatchedName   = lease.PatchedName
	Claim         = lease.Claim
	ReclaimedFile = lease.ReclaimedFile
	Holder        = lease.Holder
	Wanted        = lease.Wanted
	LeaseStatus   = lease.Status
)

// AllNames is a cookie greater than that of any name.
const AllNames = record.AllNames

// AnyVersion claims a file whose version the session does not know.
const AnyVersion = lease.AnyVersion
