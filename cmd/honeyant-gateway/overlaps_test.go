package main

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/gateway/daemon"
)

func TestAddRefusesSitesThatGiveEachOtherAway(t *testing.T) {
	php := daemon.Addition{Site: []string{"a.test"}, PHP: "/c/web/www"}
	pages := daemon.Addition{Site: []string{"a.test"}, Root: "/c/web"}
	others := []string{"others"}
	for _, c := range []struct {
		site, drive daemon.Addition
		want        string
	}{
		{php, daemon.Addition{Dav: "/c/web"}, "own code"},
		{php, daemon.Addition{S3: "/c/web/www/uploads"}, "own code"},
		{php, daemon.Addition{SFTP: "/c/web/www"}, "own code"},
		{php, daemon.Addition{Dav: "/c/web", Expose: others}, ""},
		{php, daemon.Addition{Dav: "/c/web/www2"}, ""},
		{pages, daemon.Addition{Dav: "/c/web"}, "publish all files"},
		{pages, daemon.Addition{Dav: "/c/web", Anonymous: "read"}, ""},
		{pages, daemon.Addition{Dav: "/c"}, ""},
		{daemon.Addition{Site: pages.Site, Root: pages.Root, Expose: others}, daemon.Addition{Dav: "/c/web"}, ""},
	} {
		c.drive.Site = []string{"b.test"}
		both := []daemon.Addition{c.site, c.drive}
		for _, stored := range [][]daemon.Addition{both[:1], both[1:]} {
			err := checkOverlaps(stored, both)
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s and %s: %v", c.site.Flags(), c.drive.Flags(), err)
			}
		}
		if err := checkOverlaps(both, both); err != nil {
			t.Errorf("a stored pair: %v", err)
		}
	}
}
