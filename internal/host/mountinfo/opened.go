package mountinfo

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// File is a descriptor of a process.
type File struct {
	PID    string
	Path   string // in the process's namespace
	Mount  int    // Mount.ID
	Writes bool
}

// Opened lists the descriptors whose path contains part, of all processes that the caller may
// inspect. It touches no file.
func Opened(part string) (files []File, _ error) {
	processes, err := numbered("/proc")
	for _, dir := range processes {
		fds, _ := numbered(dir + "/fd") // it may have ended
		for _, fd := range fds {
			f := File{PID: filepath.Base(dir)}
			if f.Path, _ = os.Readlink(fd); !strings.Contains(f.Path, part) {
				continue
			}
			var position, flags int64
			info, _ := os.ReadFile(dir + "/fdinfo/" + filepath.Base(fd))
			if _, err := fmt.Sscanf(string(info), "pos: %d\nflags: %o\nmnt_id: %d", &position, &flags, &f.Mount); err == nil {
				f.Writes = int(flags)&(os.O_WRONLY|os.O_RDWR) != 0
				files = append(files, f)
			}
		}
	}
	return files, err
}
