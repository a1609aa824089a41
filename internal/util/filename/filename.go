// Package filename derives names from those of users' files, which may be as long as a name can be.
package filename

import (
	"fmt"
	"hash/crc32"
	"path"
	"unicode/utf8"
)

const maxName = 255

// WithSuffix appends a suffix of up to 240 bytes to the last name of a path. If the name gets too
// long, a checksum replaces its end, so that different names stay different.
func WithSuffix(at, suffix string) string {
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
