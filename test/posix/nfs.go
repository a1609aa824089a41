package posix

import "maps"

// OverNFS returns the cases that are known to differ on a Linux client of an export, with the
// reason. doc/access/nfs.md lists them too.
func OverNFS() map[string]string {
	const renamed = "the client renames an open file to .nfsXXXX instead of removing it, so it keeps a link"
	differs := map[string]string{
		"unlink/an open file lives on":                    renamed,
		"unlink/an open file replaced by rename lives on": renamed,
		"rename/RENAME_NOREPLACE":                         "RENAME has no flags",
		"xattr/who may":                                   "NFS carries only the user namespace",
		"lock/fcntl: as many as a file may have":          "NFS has no status for ENOLCK",
		"lock/flock":                                      "the client turns flock into an fcntl lock",
	}
	maps.Copy(differs, OnHoneyant())
	return differs
}
