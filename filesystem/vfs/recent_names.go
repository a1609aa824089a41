package vfs

import (
	"strings"
	"sync/atomic"

	"github.com/honeyant/honeyant"
)

// recentNames remembers under which names programs have reached files. A file does not know its
// names, and the copy of a conflict should have one. It is safe for concurrent use.
type recentNames [4096]atomic.Pointer[recentName]

type recentName struct {
	ino, dir honeyant.Ino
	name     string
}

func (r *recentNames) note(a *honeyant.Attr, dir honeyant.Ino, name string) {
	if oldDir, old := r.of(a.Ino); a.IsFile() && (oldDir != dir || old != name) {
		r[uint64(a.Ino)%uint64(len(r))].Store(&recentName{a.Ino, dir, strings.Clone(name)})
	}
}

// of returns a file's last name, or zero values.
func (r *recentNames) of(ino honeyant.Ino) (dir honeyant.Ino, name string) {
	if n := r[uint64(ino)%uint64(len(r))].Load(); n != nil && n.ino == ino {
		return n.dir, n.name
	}
	return 0, ""
}
