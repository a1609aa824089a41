package deploy

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/manifest"
)

func TestALinkOutOfTheDirectoryIsNamed(t *testing.T) {
	for target, isNamed := range map[string]bool{
		"/home/anna/photos": true, "../../shared": true, "../storage": false, "/usr/bin/python3": false,
	} {
		a := &Application{Colony: &Colony{Mount: t.TempDir()}}
		a.offered = []manifest.Entry{{Path: "public/link", Target: target}, {Path: "docs", Target: a.Mount + "/docs"}}
		noticeLinks(a)
		if said := strings.Join(a.Notices, "\n"); strings.Contains(said, "public/link leads out of the directory, to "+target+".") != isNamed || len(a.Notices) > 0 != isNamed {
			t.Errorf("%s: %q", target, said)
		}
	}
}
