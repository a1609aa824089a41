package vfs

import "github.com/honeyant/honeyant/filesystem/vfs/session"

// Names of version 0.1.0, for programs that use them.
type (
	Keeper = InvalidateFunc
	Leaser = session.SharedLeases
	Holder = session.ExclusiveLeases
)

const (
	ByOthers = ChangedRemotely
	ByOwn    = ChangedLocally
	ForRoom  = Evicted
)
