package record

import "strings"

// Extended attributes that are requests, and are never stored. The gateway uses them through a
// mount; see package api/door.
const (
	XattrStage      = "user.honeyant.stage"      // set, with XATTR_REPLACE: a number of bytes
	XattrSocket     = "user.honeyant.socket"     // get: the path of the daemon's socket
	XattrConfigured = "user.honeyant.configured" // get: exists on a directory with settings of its own
	XattrUpload     = "user.honeyant.upload"     // get: stores a file's bytes; see PutPrefix
	XattrServer     = "user.honeyant.server"     // get: the caller is not fenced for a lost name
	XattrFirst      = "user.honeyant.first"      // get: Inode.FirstIno, or else the file's own number

	// In a batch, some changes of the calling thread do not wait for the leader.
	XattrBatch      = "user.honeyant.batch"       // get: begins a batch of removals
	XattrBatchNames = "user.honeyant.batch.names" // get: begins one of all changes of names
	XattrBatchEnd   = "user.honeyant.batch.end"   // get: ends either
	// XattrHold is set on a directory, with XATTR_REPLACE: names that will change, parted by "/".
	XattrHold = "user.honeyant.hold"

	// These two have a mark, a space and a version of an open file. The mark is new whenever this
	// machine has changed or dropped bytes that it had shown before their commit.
	XattrVersion = "user.honeyant.version" // get: the present version
	XattrGrown   = "user.honeyant.grown"   // get: the version since which it has only grown
)

// PutPrefix begins the scratch names of files whose writer calls fsync after their rename. Such a
// name is no lock, so neither its creation nor that rename waits for the leader. The rename is
// durable only together with the file's bytes.
const PutPrefix = ".honeyant-dav-put-"

// Scratch reports whether a name is one under which the gateway builds a file: a temporary file, or
// the directory of the parts of uploads. Users never see what lies there.
func Scratch(name string) bool {
	rest, temporary := strings.CutPrefix(name, ".honeyant-dav-")
	return temporary && !strings.HasPrefix(rest, "old-") || name == ".honeyant-uploads"
}

// An S3 object that expires is first renamed to ExpiringPrefix, a token of ExpiringToken bytes, "-"
// and its name. If that is too long, it moves into a directory that has such a name without the
// last part. The trash keeps the object under its own name.
const (
	ExpiringPrefix = ".honeyant-dav-old-expired"
	ExpiringToken  = 8
)

// Expiring returns the name that an object had, or "" for such a directory.
func Expiring(name string) (was string, ok bool) {
	rest, ok := strings.CutPrefix(name, ExpiringPrefix)
	if !ok || len(rest) <= ExpiringToken || rest[ExpiringToken] != '-' {
		return "", false
	}
	was = rest[ExpiringToken+1:]
	return was, was != "." && was != ".."
}
