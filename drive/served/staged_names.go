package served

import (
	"path"
	"strings"

	"golang.org/x/sys/unix"
)

// WithSuffix turns "d/a.txt" into "d/a (suffix).txt", and shortens the last name if need be.
func WithSuffix(name, suffix string) string {
	const longestExtension = 32
	dir, base := path.Split(name)
	extension := path.Ext(base)
	if len(extension) > longestExtension || extension == base {
		extension = ""
	}
	stem, end := strings.TrimSuffix(base, extension), " ("+suffix+")"+extension
	if room := unix.NAME_MAX - len(end); len(stem) > room {
		stem = strings.ToValidUTF8(stem[:room], "")
	}
	return dir + stem + end
}
