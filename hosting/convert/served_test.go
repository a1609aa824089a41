package convert

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/honeyant/honeyant/api/spec"
)

func TestTheListNamesWhatASiteWillHide(t *testing.T) {
	c := bareColony(t)
	err := os.CopyFS(c.Mount, fstest.MapFS{
		"www/index.html": {}, "www/dump.sql": {}, "www/site.zip": {}, "www/uploads/a.zip": {}, "plain/index.html": {},
		"plain/members/.htaccess": {Data: []byte("Require valid-user")}, "apps/blog/a.csv": {},
	})
	blog := spec.Release{App: "blog"}
	for _, s := range []spec.Site{
		{Name: "a.test", Root: "/www"}, {Name: "b.test", PHP: "/www", Private: spec.HidePrivate},
		{Name: "c.test", Root: "/www", Private: spec.PublishPrivate}, {Name: "d.test", Root: "/plain"}, {Name: "e.test", Dav: "/www"},
		{Name: "f.test", PHP: "/apps/blog", Release: blog}, {Name: "g.test", PHP: "/apps/blog", Release: blog},
	} {
		record, _ := json.Marshal(s)
		err = errors.Join(err, c.Registry().Put(t.Context(), s.Key(), record))
	}
	got, failure := List(t.Context(), c, []Step{hiddenFiles, staticDenials, deployedFiles})
	want := []Item{
		{Subject: "a.test", Text: "a.test will hide dump.sql, site.zip.", Keep: "honeyant site add a.test --replace --publish PATH"},
		{Subject: "b.test", Text: "b.test will hide site.zip.", Keep: "honeyant site add b.test --replace --publish PATH"},
		{Subject: "f.test", Text: "f.test will hide a.csv.", Keep: "honeyant app publish blog PATH"},
		{Subject: "d.test", Text: "d.test will obey the denials in members/.htaccess. To keep those paths open, remove the rules."},
	}
	if err := errors.Join(err, failure); err != nil || !slices.Equal(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestTheListNamesAMachinesSiteThatGoesDown(t *testing.T) {
	c := newWalledColony(t)
	added := `[{"site":["a.test"],"root":"DIR"}, {"site":["b.test"],"php":"/var/www"}, {"sftp":"/var/www"}, {"site":["c.test"],"php":"/var/shop"}]`
	c.withAdditions(&added)
	c.write("/www/.htaccess", "Deny from all", 0)
	listed, err := List(t.Context(), c.Colony, []Step{staticDenials, ownDirectories})
	c.ok(err)
	if len(listed) != 2 || !strings.Contains(listed[0].Text, "a.test will refuse its front page") ||
		listed[1].Keep != "honeyant gateway add --site b.test --replace --expose others" {
		t.Errorf("%+v", listed)
	}
}
