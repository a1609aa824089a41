package proc

import (
	"bufio"
	"cmp"
	"fmt"
	"strings"

	"github.com/moby/sys/mountinfo"
)

// parseMounts passes over lines that are no mounts.
func parseMounts(text string) []Mount {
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
			Type: i.FSType, Source: i.Source, Options: unescape.Replace(i.VFSOptions), ReadOnly: strings.HasPrefix(i.Options, "ro"),
			Shared: strings.Contains(i.Optional, "shared:")}
		if rest, ok := strings.CutPrefix(m.Root, InnerRoot); ok && m.Type == "fuse.honeyant" && (rest == "" || rest[0] == '/') {
			m.Root, m.Inner = cmp.Or(rest, "/"), true
		}
		numbers := fmt.Sprintf("%d %d %s ", m.ID, m.Parent, m.Device()) // the library takes a bad number for 0
		if strings.HasPrefix(line, numbers) && m.Root != "" && m.Point != "" && m.Type != "" {
			all = append(all, m)
		}
	}
	return all
}

// unescape undoes the kernel's seq_show_option. The library unescapes all fields but the options.
var unescape = strings.NewReplacer(`\011`, "\t", `\012`, "\n", `\040`, " ", `\054`, ",", `\075`, "=", `\134`, `\`)
