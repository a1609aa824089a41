package access

import (
	"testing"

	"github.com/honeyant/honeyant/internal/host/proc"
)

func TestThePrivateDirectoryOfAnApplicationIsHiddenFromEverySite(t *testing.T) {
	s := newSecrets(nil, nil, []proc.Mount{{Root: "/", Point: "/srv/colony", Type: ColonyType}, {Root: "/apps/blog", Point: "/blog", Type: ColonyType}})
	above := &rules{Expose: Expose{Snapshots: true, Symlinks: true}, top: "/", secrets: s}
	for dir, want := range map[string]bool{
		"/srv/colony/apps/blog": true, "/blog": true, volumePoint + "/apps/blog": true,
		"/srv/colony/.snapshots/day/apps/blog": true, "/srv/colony/.snapshots/day/blog": true, "/srv/colony/.snapshots/app.blog.2": true,
		"/srv/colony/files/anna": false, "/srv/colony/files/apps/blog": false, "/srv/colony/.snapshots/day/files/anna": false, "/apps/blog": false,
	} {
		if got := above.whole(dir+"/.private/report.html") == hidden; got != want {
			t.Errorf("in %q it is hidden: %v", dir, got)
		}
		if got := s.cover(dir + "/.private/www"); got != want {
			t.Errorf("a site in that of %q is refused: %v", dir, got)
		}
	}
}
