// Package mountinfo reads what is mounted, in this mount namespace or in all, from
// proc_pid_mountinfo(5). No mounted file system is touched: one whose daemon is dead or hung is
// listed like the others.
package mountinfo

import (
	"bufio"
	"fmt"
	"os"
	"strings"

	"github.com/moby/sys/mountinfo"
)

// Path is the file that Read reads.
const Path = "/proc/self/mountinfo"

// Mount is one mount of this process's namespace.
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
}

// Device returns the device as sysfs names it, such as 254:0.
func (m Mount) Device() string { return fmt.Sprintf("%d:%d", m.Major, m.Minor) }

// Read lists what is mounted, in the order of mounting. Its error names the file.
func Read() ([]Mount, error) {
	raw, err := os.ReadFile(Path)
	if err != nil {
		return nil, err
	}
	return Parse(string(raw)), nil
}

// Parse reads the lines of the file; what is not a mount is passed over.
func Parse(text string) []Mount {
	var all []Mount
	// The library gives up at the first bad line, so it gets one at a time, through one buffer.
	buffer := bufio.NewReader(nil)
	for line := range strings.Lines(text) {
		buffer.Reset(strings.NewReader(line))
		found, err := mountinfo.GetMountsFromReader(buffer, nil)
		if err != nil || len(found) != 1 {
			continue
		}
		i := found[0]
		m := Mount{ID: i.ID, Parent: i.Parent, Major: uint32(i.Major), Minor: uint32(i.Minor), Root: i.Root, Point: i.Mountpoint,
			Type: i.FSType, Source: i.Source, Options: unescape.Replace(i.VFSOptions), ReadOnly: strings.HasPrefix(i.Options, "ro")}
		numbers := fmt.Sprintf("%d %d %s ", m.ID, m.Parent, m.Device()) // the library takes a bad number for 0
		if strings.HasPrefix(line, numbers) && m.Root != "" && m.Point != "" && m.Type != "" {
			all = append(all, m)
		}
	}
	return all
}

// unescape undoes the kernel's seq_show_option. The library unescapes all fields but the options.
var unescape = strings.NewReplacer(`\011`, "\t", `\012`, "\n", `\040`, " ", `\054`, ",", `\075`, "=", `\134`, `\`)
