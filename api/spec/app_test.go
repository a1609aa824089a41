package spec

import "testing"

func TestAnApplicationIsPausedOnceItsSitesAreHeld(t *testing.T) {
	running := Release{App: "shop", Number: 1}
	held := Release{App: "shop", Number: 1, Paused: true}
	migrating := Release{App: "shop", Number: 2, Paused: true}
	for _, c := range []struct{ site, service, want Release }{
		{running, running, running},
		{held, running, held},
		{held, migrating, migrating},
	} {
		live := GroupByApp([]Site{{Release: c.site}}, []Service{{Release: c.service}})["shop"]
		if live.Release != c.want || live.Service == nil {
			t.Errorf("site %+v, service %+v: %+v", c.site, c.service, live)
		}
	}
}
