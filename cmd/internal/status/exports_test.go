//go:build linux && !desk

package status

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
)

func TestExportsShowAMountLineForEachClient(t *testing.T) {
	var out strings.Builder
	Exports(&out, []api.ExportStatus{{Linux: "vers=4.2", MacOS: "vers=4.1", MacOS15: "vers=4.0", LibNFS: "nfs://m1/a?version=4"}})
	text := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{"Linux vers=4.2", "macOS 26 vers=4.1", "macOS 13-15 vers=4.0", "libnfs nfs://m1/a?version=4"} {
		if !strings.Contains(text, want) {
			t.Errorf("lacks %q:\n%s", want, &out)
		}
	}
}
