// Package diskspace finds what limits a disk besides its free bytes: its inodes, the eviction
// threshold of a kubelet, and the end of a container. A disk without inodes takes no new file,
// however many bytes are free, and its error is that of a full disk. A file system that does not
// tell a number, such as btrfs, never counts as short of them.
package diskspace

import (
	"fmt"
	"syscall"
)

// few is what a failed start may have freed again.
const few = 16

// Count is what the file system of a directory tells. The zero value means unknown.
type Count struct {
	Path  string `json:"path"`
	Total int64  `json:"total"`
	Free  int64  `json:"free"`
}

// Of counts the inodes of the file system that has path.
func Of(path string) Count {
	var st syscall.Statfs_t
	if err := syscall.Statfs(path, &st); err != nil || int64(st.Files) <= 0 || st.Ffree > st.Files {
		return Count{}
	}
	return Count{Path: path, Total: int64(st.Files), Free: int64(st.Ffree)}
}

// Fullest returns the count of the path whose file system uses the greatest share of its inodes.
func Fullest(paths ...string) (fullest Count) {
	for _, path := range paths {
		if c := Of(path); fullest.Total == 0 || c.Share() > fullest.Share() {
			fullest = c
		}
	}
	return fullest
}

// Share returns the part that is in use, from 0 to 1.
func (c Count) Share() float64 {
	if c.Total == 0 {
		return 0
	}
	return 1 - float64(c.Free)/float64(c.Total)
}

// Exhausted reports whether next to none are left.
func (c Count) Exhausted() bool { return c.Total > 0 && c.Free < few }

// String returns the count as a part of a sentence.
func (c Count) String() string {
	return fmt.Sprintf("the file system of %s has %d of %d inodes left", c.Path, c.Free, c.Total)
}
