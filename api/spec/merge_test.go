package spec

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestASiteKeepsTheFlagsThatAreLeftOut(t *testing.T) {
	closed := Site{Root: "/www", Private: HidePrivate, Internal: true, SiteOptions: SiteOptions{
		SPA: true, Login: []string{"anna"}, Headers: []string{"A: 1", "B: 2"}, Caddy: []string{"respond /x 403"},
	}}
	drive := Site{Dav: "/files", Admins: []string{"anna"}, Terminal: "root", Expose: []string{"snapshots"}}
	const lines = " --caddy 'respond /x 403'"
	const guards = " --header 'A: 1' --header 'B: 2' --login anna" + lines
	const static = "--root /www --internal --spa"
	options := func(o SiteOptions) Site { return Site{SiteOptions: o} }
	for _, c := range []struct {
		before, typed Site
		named         Named
		want          string
	}{
		{closed, Site{}, nil, static + guards},
		{closed, Site{Root: "/new"}, nil, "--root /new --internal --spa" + guards},
		{closed, Site{PHP: "/www"}, nil, "--php /www --internal" + guards},
		{closed, Site{To: []string{"http://a"}}, nil, "--to http://a --internal" + guards},
		{closed, Site{Dav: "/www"}, nil, "--dav /www --internal" + guards}, // the check refuses its login
		{closed, Site{}, Named{"internal", "spa", "private"}, "--root /www" + guards},
		{closed, options(SiteOptions{NotFound: "/404"}), nil, "--root /www --internal --not-found /404" + guards},
		{closed, options(SiteOptions{Login: []string{""}}), nil, static + " --header 'A: 1' --header 'B: 2'" + lines},
		{closed, options(SiteOptions{Login: []string{"otto"}, Headers: []string{"C:", "a: 3"}}), nil,
			static + " --header 'a: 3' --header 'B: 2' --header C: --login otto" + lines},
		{closed, options(SiteOptions{Headers: []string{"", "C: 1"}, Caddy: []string{NoLines}}), nil, static + " --header 'C: 1' --login anna"},
		{closed, options(SiteOptions{Headers: []string{""}, Caddy: []string{NoLines, "abort"}}), nil, static + " --login anna --caddy abort"},
		{closed, options(SiteOptions{Caddy: []string{"respond /x 403", "abort"}}), nil, static + guards + " --caddy abort"},
		{drive, Site{S3: "/files"}, nil, "--dav /files --s3 /files --terminal root --admin anna --expose snapshots"},
		{drive, Site{S3: "/files"}, Named{"dav"}, "--s3 /files --expose snapshots"},
		{drive, Site{}, Named{"admin", "terminal"}, "--dav /files --expose snapshots"},
	} {
		got, err := c.typed.Merge(c.before, c.named)
		if err != nil || got.Flags() != c.want {
			t.Errorf("%s and %q over %s:\n%s, %v; want\n%s", c.typed.Flags(), c.named, c.before.Flags(), got.Flags(), err, c.want)
		}
	}
	_, err := options(SiteOptions{Caddy: []string{"redir /a /b"}}).Merge(closed, nil)
	if err == nil || !strings.Contains(err.Error(), "respond /x 403") {
		t.Errorf("another line drops a denial: %v", err)
	}
}

func TestWhatOpensOneDirectoryDoesNotPassToAnother(t *testing.T) {
	t.Chdir("/")
	public, exposed := Site{Dav: "/public", Anonymous: "write"}, Site{Root: "/src", Expose: []string{"php"}}
	for _, c := range []struct {
		before, typed Site
		named         Named
		refused       string
	}{
		{public, Site{Dav: "/payroll"}, nil, "--anonymous write would now hold for /payroll"},
		{public, Site{Dav: "/payroll"}, Named{"anonymous"}, ""},
		{public, Site{Dav: "/other", Anonymous: "write"}, nil, ""},
		{public, Site{Dav: "public/"}, nil, ""},
		{public, Site{S3: "/buckets"}, nil, ""},
		{exposed, Site{Root: "/shop"}, nil, "--expose php would now hold for /shop"},
		{exposed, Site{Root: "/shop"}, Named{"expose"}, ""},
		{exposed, Site{PHP: "/shop"}, nil, ""},
		{exposed, Site{Private: HidePrivate}, nil, ""},
	} {
		_, err := c.typed.Merge(c.before, c.named)
		if (err == nil) != (c.refused == "") || err != nil && !strings.Contains(err.Error(), c.refused) {
			t.Errorf("%s and %q over %s: %v", c.typed.Flags(), c.named, c.before.Flags(), err)
		}
	}
}

func TestEachFlagOfASiteIsMerged(t *testing.T) {
	var s Site
	merged := map[any]bool{&s.Name: true, &s.Release: true, &s.SiteOptions: true} // these are no flags
	// The user goes with the directory, not with the name. withKnownUser in the command keeps it.
	merged[&s.UID], merged[&s.Home], merged[&s.PHPUser] = true, true, true
	for _, field := range s.flagValues() {
		merged[field] = true
	}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Site]()) {
		if !merged[reflect.ValueOf(&s).Elem().FieldByIndex(field.Index).Addr().Interface()] {
			t.Errorf("a command that leaves out %s removes it", field.Name)
		}
	}
}

func TestANewNameIsLikeTheSiteBesideIt(t *testing.T) {
	stored := map[string]Site{
		"a.org": {Root: "/www", Internal: true, SiteOptions: SiteOptions{Login: []string{"anna"}}},
		"b.org": {Root: "/www"},
	}
	merge := func(names ...string) ([]Site, error) {
		var typed []Site
		for _, name := range names {
			typed = append(typed, Site{Name: name, Root: "/www"})
		}
		return MergeSites(typed, nil, func(name string) (Site, bool) {
			s, known := stored[name]
			return s, known
		})
	}
	got, err := merge("www.a.org", "a.org", ":8080")
	if err != nil || got[0].Name != "www.a.org" || got[0].Flags() != "--root /www --internal --login anna" || got[2].Flags() != "--root /www --login anna" {
		t.Errorf("%+v, %v", got, err)
	}
	if got, err := merge("a.org", "b.org"); err != nil || len(got[0].Login) == 0 || len(got[1].Login) > 0 {
		t.Errorf("two known sites: %+v, %v", got, err)
	}
	if got, err := merge("b.org", "a.org", "c.org"); err == nil {
		t.Errorf("it has guessed: %+v", got)
	}
}

func TestAServiceKeepsTheFlagsThatAreLeftOut(t *testing.T) {
	before := Service{Command: []string{"app"}, Port: 80, User: "www", UID: 33, GID: 33, Up: "up", StopSignal: "INT", Timeout: time.Minute}
	typed := Service{StopSignal: "TERM", Timeout: time.Second} // the flags' defaults
	if got := typed.Merge(before, nil); !reflect.DeepEqual(got, before) {
		t.Errorf("%+v", got)
	}
	want := Service{Command: before.Command, StopSignal: "INT", Timeout: time.Second}
	if got := typed.Merge(before, Named{"port", "user", "up", "timeout"}); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v", got)
	}
	typed.Recipe = "redis"
	want = Service{Recipe: "redis", Up: "up", StopSignal: "TERM", Timeout: time.Minute}
	if got := typed.Merge(before, nil); !reflect.DeepEqual(got, want) {
		t.Errorf("another recipe: %+v", got)
	}
}
