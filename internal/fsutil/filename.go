// This file derives names from those of users' files, which may be as long as a name can be.

package fsutil

import (
	"fmt"
	"hash/crc32"
	"path"
	"unicode/utf8"
)

const maxName = 255

// A restore gives these names to entries beside its destination. They stay if its leader dies.
const (
	// Restoring precedes the name of an incomplete copy. Anything with such a name may be deleted.
	Restoring = ".honeyant-restoring-"
	// Replaced stands between the name and the time, until a snapshot has what was replaced.
	Replaced = ".before-restore-"
)

// NameWithSuffix appends a suffix of up to 240 bytes to the last name of a path. If the name gets
// too long, a checksum replaces its end, so that different names stay different.
func NameWithSuffix(at, suffix string) string {
	dir, name := path.Split(at)
	if len(name)+len(suffix) <= maxName {
		return at + suffix
	}
	suffix = fmt.Sprintf("~%08x%s", crc32.ChecksumIEEE([]byte(name)), suffix)
	end := maxName - len(suffix)
	for end > 0 && !utf8.RuneStart(name[end]) {
		end--
	}
	return dir + name[:end] + suffix
}
