package proc

import (
	"fmt"
	"os"
	"strings"
)

// MountTable is the file that Mounts reads. poll(2) on it reports changes.
const MountTable = "/proc/self/mountinfo"

// InnerRoot is the directory of a fuse.honeyant connection that is the root of its files, if the
// connection has one (package fuse). Mount.Root leaves it out. A gateway of 0.8.0 would not, and so
// would miss the secrets that it must hide. But it serves nothing that lies below this path.
// The next daemon recognizes a running mount by the path, so it cannot simply change.
const InnerRoot = "/.honeyant/gateway/stek/root"

// Mount is a line of proc_pid_mountinfo(5). One whose daemon is dead or hung is listed too.
type Mount struct {
	ID           int    // mnt_id of fdinfo
	Parent       int    // ID of the mount that it is on
	Major, Minor uint32 // of st_dev; for FUSE Minor is also the number of the connection
	Root         string // the directory of the file system that is seen
	Point        string // where it is seen
	Type         string // of the file system, with the subtype: fuse.honeyant
	Source       string // a device, or what the file system calls itself
	Options      string // of the file system, separated by commas, as it writes them
	ReadOnly     bool   // this mount of it
	Shared       bool   // mounts below it propagate to other namespaces
	Inner        bool   // the table has InnerRoot before Root

	process Process // one in its namespace; only from MountsOf
}

// Device returns the device as sysfs names it, such as 254:0.
func (m Mount) Device() string { return fmt.Sprintf("%d:%d", m.Major, m.Minor) }

// MountAt returns the mount that path lies on, if any.
func MountAt(table []Mount, path string) (top Mount) {
	for _, m := range table {
		if strings.HasPrefix(path+"/", strings.TrimSuffix(m.Point, "/")+"/") && len(m.Point) >= len(top.Point) {
			top = m
		}
	}
	return top
}

// Mounts lists what is mounted, in the order of mounting. Its error names the file.
func Mounts() ([]Mount, error) { return Self.Mounts() }

// Mounts lists what is mounted below p's root.
func (p Process) Mounts() ([]Mount, error) {
	raw, err := os.ReadFile(p.path("mountinfo"))
	if err != nil {
		return nil, err
	}
	return parseMounts(string(raw)), nil
}
