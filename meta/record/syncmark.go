// This file names the two extended attributes by which one program makes another's writes
// durable. The gateway needs that for PHP, which never calls fsync, and Linux does not pass syncfs
// on to a mount. Nothing is stored under these names.

package record

const (
	// XattrSyncMark is read before the work. Its value names that moment on this machine.
	XattrSyncMark = "user.honeyant.mark"
	// XattrSyncSince, followed by a mark, is read after the work. It returns once all changes of
	// names are durable, and all files that were closed since the mark. It fails if any write on
	// this machine may have been lost meanwhile.
	XattrSyncSince = "user.honeyant.sync-since."
)
