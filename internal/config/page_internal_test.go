package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/internal/manual/manualtest"
)

func TestGeneratedPageIsCurrent(t *testing.T) {
	var b strings.Builder
	b.WriteString("# Configuration\n\n" +
		"The daemon reads `" + FileName + "` in its directory (`/var/lib/honeyant`, or `--dir`) at start, so restart\n" +
		"it after a change. Every key is optional. Unknown keys are reported and ignored. Write [sizes](limits.md#sizes) as\n" +
		"`\"20GiB\"` or `\"500MB\"`, and durations as `\"10s\"`, `\"5m\"` or `\"2d\"`.\n\n" +
		"| key | default | meaning |\n|---|---|---|\n")
	c := Default()
	c.Name = "HOSTNAME"
	for _, f := range fields() {
		meaning := f.comment
		if r, ok := durationRanges[f.key]; ok {
			meaning += fmt.Sprintf(" Range: %s to %s.", DurationText(r[0]), DurationText(r[1]))
		}
		fmt.Fprintf(&b, "| `%s` | `%s` | %s |\n", f.key, f.text(c), manualtest.Cell(meaning))
	}
	fmt.Fprintf(&b, "\n## Stores\n\n%s The default is:\n\n```toml\n", storesComment)
	rows(&b, keyStores, storeFields(), c.Stores)
	fmt.Fprintf(&b, "```\n\n## Mounts\n\n%s `honeyant mount` remembers its mounts without this table.\n\n```toml\n", mountsComment)
	rows(&b, keyMounts, mountFields(), []Mount{{Volume: "main", Path: "/srv/colony", SetUID: true, Devices: true}})
	b.WriteString("```\n")
	manualtest.Current(t, "../../doc/reference/configuration.md", "internal/config/schema.go", b.String())
}
