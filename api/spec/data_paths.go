// This file finds the data directory to which a written file belongs. A directory that several
// programs share is never chosen, since it must not be moved.

package spec

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"
)

var (
	sharedDirs = strings.Fields(`/ /bin /boot /etc /home /lib /media /mnt /opt /root /sbin /srv /usr /usr/bin /usr/lib /usr/sbin /usr/share /usr/src
		/usr/local /usr/local/bin /usr/local/etc /usr/local/lib /usr/local/share /usr/local/var
		/var /var/backups /var/db /var/lib /var/local /var/mail /var/opt /var/snap /var/spool /var/www`)
	sharedInHome = strings.Fields("/.config /.local /.local/share /.local/state /.ssh")
)

// IsStandardDir reports whether all programs of a system share a directory.
func IsStandardDir(dir string) bool { return slices.Contains(sharedDirs, dir) }

// IsSharedDir reports whether a directory has more than one program's files. Every machine of the
// colony could read a moved home's keys. No directory above one of the others can move either.
func IsSharedDir(dir string, others ...string) bool {
	_, noKeys := os.Lstat(dir + "/.ssh")
	return IsStandardDir(dir) || slices.ContainsFunc(others, func(other string) bool { return KeyWithin(other, dir) }) ||
		slices.ContainsFunc(sharedInHome, func(end string) bool { return strings.HasSuffix(dir, end) }) || noKeys == nil
}

// DataItemOf returns what must move for a file's sake: the first directory on its path that is not
// Shared, or else the file. A home counts only for the files directly in it.
func DataItemOf(on DataMachine, file string, others ...string) DataItem {
	at := "/"
	for name := range strings.SplitSeq(file[1:], "/") {
		if !utf8.ValidString(name) { // the record could not name it
			return DataItem{On: on, Path: at, Fixed: IsSharedDir(at, others...)}
		}
		isHome := at == "/home"
		at = filepath.Join(at, name)
		if !IsSharedDir(at, others...) && (!isHome || at == filepath.Dir(file)) {
			break
		}
	}
	return DataItem{On: on, Path: at}
}
