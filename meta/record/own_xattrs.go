package record

import "strings"

// XattrVolume makes a directory the volume of a container; see package api/volumes.
const XattrVolume = "trusted.honeyant.volume"

// OwnXattr reports whether an extended attribute is the colony's own business. Mounts and exports
// neither list nor change it, so no tool that copies attributes carries it off or forges it.
func OwnXattr(name string) bool {
	switch name {
	case XattrVolume, XattrSnapshot, XattrStage, XattrSocket, XattrConfigured, XattrUpload, XattrVersion, XattrGrown,
		XattrBatch, XattrBatchNames, XattrBatchEnd, XattrHold, XattrServer, XattrFirst:
		return true
	}
	return false
}

// IgnoredXattr reports whether a call that sets an extended attribute succeeds without an effect.
// An archive may hold attributes of ours, and must unpack without them and without an error.
func IgnoredXattr(name string, replace bool) bool {
	return OwnXattr(name) && !(replace && (name == XattrStage || name == XattrHold))
}

// ListedXattr reports whether mounts and exports list an extended attribute. The settings of an S3
// bucket belong to its directory, not to the files that are copied there. The gateway changes them
// through a mount, by name.
func ListedXattr(name string) bool {
	return !OwnXattr(name) && !strings.HasPrefix(name, "user.honeyant.s3.")
}
