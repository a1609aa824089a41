// This file recognises scratch files, which a program can afford to lose. In doubt a file counts as
// data. A name alone never decides, since "000003.log" may be a database.

package spec

import (
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
)

// pidBytes is the size of the longest process ID, padded and with its newline.
const pidBytes = 11

var (
	// dirs hold what a program must be able to lose, by the file system's standard.
	dirs = strings.Fields("/tmp/ /var/tmp/ /run/ /var/run/ /var/lock/ /dev/ /var/log/ /var/cache/")
	// names are such directories in any place.
	names = strings.Fields("/.cache/ /__pycache__/ /.npm/ /.docker/")
)

// IsScratchPlace reports whether a path is no place for data.
func IsScratchPlace(path string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(path+"/", dir) }) ||
		slices.ContainsFunc(names, func(name string) bool { return strings.Contains(path+"/", name) })
}

// IsScratchFile reports whether a file has no data: it is not regular, is empty, or is a pid file.
func IsScratchFile(path string, mode fs.FileMode, size int64) bool {
	kind := filepath.Ext("." + filepath.Base(path))
	return !mode.IsRegular() || size == 0 || size <= pidBytes && (kind == ".pid" || kind == ".pidfile")
}
