package main

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/gateway/server"
)

func TestAddRefusesSitesThatGiveEachOtherAway(t *testing.T) {
	php := server.Addition{Site: []string{"a.test"}, PHP: "/c/web/www"}
	pages := server.Addition{Site: []string{"a.test"}, Root: "/c/web"}
	others := []string{"others"}
	for _, c := range []struct {
		site, drive server.Addition
		want        string
	}{
		{php, server.Addition{Dav: "/c/web"}, "own code"},
		{php, server.Addition{S3: "/c/web/www/uploads"}, "own code"},
		{php, server.Addition{SFTP: "/c/web/www"}, "own code"},
		{php, server.Addition{Dav: "/c/web", Expose: others}, ""},
		{php, server.Addition{SFTP: "/c/web/www", Expose: others}, "publish all files"},
		{server.Addition{Site: php.Site, PHP: php.PHP, Expose: others}, server.Addition{SFTP: php.PHP, Expose: others}, ""},
		{php, server.Addition{Dav: "/c/web/www2"}, ""},
		{pages, server.Addition{Dav: "/c/web"}, "publish all files"},
		{pages, server.Addition{Dav: "/c/web", Anonymous: "read"}, ""},
		{pages, server.Addition{Dav: "/c"}, ""},
		{server.Addition{Site: pages.Site, Root: pages.Root, Expose: others}, server.Addition{Dav: "/c/web"}, ""},
	} {
		c.drive.Site = []string{"b.test"}
		both := []server.Addition{c.site, c.drive}
		for _, stored := range [][]server.Addition{both[:1], both[1:]} {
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
