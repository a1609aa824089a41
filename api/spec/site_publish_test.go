package spec

import (
	"fmt"
	"strings"
	"testing"
)

func TestPublishedPathsAddUpUntilTheyAreCleared(t *testing.T) {
	publish := func(paths ...string) Site { return Site{SiteOptions: SiteOptions{Publish: paths}} }
	before := publish("a.zip")
	before.Name, before.Root = "example.org", "/srv/www"
	open := before
	open.Private = PublishPrivate
	for _, c := range []struct {
		before, typed Site
		want          string
	}{
		{before, Site{}, "--root /srv/www --publish a.zip"},
		{before, publish("/b/", "/srv/www/c d", "./a.zip"), "--root /srv/www --publish a.zip --publish b --publish 'c d'"},
		{before, publish("/srv/www", ""), "--root /srv/www --publish ."},
		{open, Site{}, "--root /srv/www --private publish --publish a.zip"},
		{open, publish(""), "--root /srv/www"},
		{before, Site{To: []string{"http://a"}}, "--to http://a"},
		{before, Site{Root: "/srv/other"}, "error: it is there already, and its --publish a.zip would now hold for /srv/other"},
		{before, publish("../b"), "error: --publish \"../b\": name one"},
		{before, publish("*.zip"), "error: --publish \"*.zip\": name one"},
		{before, publish("b/.git/HEAD"), "error: --publish b/.git/HEAD: no site serves"},
		{before, publish("{env.A}"), "error: \"{env.A}\" cannot be stored"},
	} {
		c.typed.Name = before.Name
		merged, err := c.typed.Merge(c.before, nil)
		if err == nil {
			err = merged.Check()
		}
		if got := merged.Flags(); err == nil && got != c.want || err != nil && !strings.HasPrefix(fmt.Sprint("error: ", err), c.want) {
			t.Errorf("%q gives %q, %v; want %q", c.typed.Publish, got, err, c.want)
		}
	}
}
