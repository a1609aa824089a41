package access

import (
	"crypto/rand"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/meta/record"
)

// Honeyant's own names. Only mounts show them.
const (
	TempPrefix = ".honeyant-dav-"    // a file that is being written, by any protocol
	OldPrefix  = TempPrefix + "old-" // what is being overwritten; never removed for its age
	Uploads    = ".honeyant-uploads" // the multipart uploads of a bucket
	OldTrash   = record.PageTrashDir // the page's own
	Deleted    = "Z.honeyant-"       // is in the names of the directories in the colony's trash

	stateDir = ".honeyant" // holds the gateway's certificates and keys
)

// Own reports whether a path leads through one of Honeyant's own names.
func Own(name string) bool {
	for part := range strings.SplitSeq(name, "/") {
		if isStaged(part) || part == stateDir || strings.HasPrefix(part, fsutil.Restoring) || strings.Contains(part, Deleted) {
			return true
		}
	}
	return false
}

// isStaged reports whether the doors work under this name.
func isStaged(name string) bool {
	return strings.HasPrefix(name, TempPrefix) || name == Uploads || name == OldTrash
}

// Aside returns a new name under which name waits while it is overwritten, and then enters the
// trash. It ends with the old name, or with what fits of that.
func Aside(name string) string {
	dir, base := path.Split(name)
	aside := OldPrefix + strings.ToLower(rand.Text()[:8]) + "-" + base
	if len(aside) > unix.NAME_MAX {
		aside = strings.ToValidUTF8(aside[:unix.NAME_MAX], "")
	}
	return dir + aside
}

// Overwritten undoes Aside, and returns other names as they are.
func Overwritten(name string) string {
	dir, base := path.Split(name)
	rest, aside := strings.CutPrefix(base, OldPrefix)
	if _, base, _ = strings.Cut(rest, "-"); !aside || base == "" || base == "." || base == ".." {
		return name
	}
	return dir + base
}
