package agent

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
)

func (c *colony) deployStatic(r spec.Release, options spec.SiteOptions) {
	c.put(spec.ReleaseKey("shop", r.Number), spec.ReleaseRecord{})
	c.put("sites/shop.test", spec.Site{Name: "shop.test", Root: "/apps/shop", Release: r, SiteOptions: options})
}

func (c *colony) standsIn(want string) {
	c.Helper()
	for _, m := range []*gateMachine{c.a, c.b} {
		var note spec.GateNote
		m.gate().StandIn().Opened(&note)
		if note.Snapshot != want || want != "" && note.Number != 1 {
			c.Errorf("the stand-in is %+v, want the snapshot %q", note, want)
		}
	}
}

// beginInstall leaves a deploy waiting for the request that it returns.
func (c *colony) beginInstall(state string, before, next spec.SiteOptions) (finish func() error) {
	c.deployStatic(numbered(1), before)
	c.after(time.Second, "files 1, 1/, 1/")
	c.locked(func() { c.snapshots = []snapshot.Snapshot{{Name: "app.shop.2", State: state}} })
	running := c.b.request()
	c.deployStatic(numbered(2), next)
	c.after(time.Second, "files 1, 0/, 0/")
	return running.Close
}

func TestAStandInLastsUntilTheInstallHasBeenTried(t *testing.T) {
	for isFull, want := range map[bool]string{false: "files 2, 2/, 2/", true: "files 1, 0/, 0/"} {
		play(t, func(c *colony) {
			finish := c.beginInstall(snapshot.Ready, spec.SiteOptions{}, spec.SiteOptions{})
			c.standsIn("app.shop.2")
			c.locked(func() { c.full = isFull })
			_ = finish()
			c.after(time.Second, want)
			c.standsIn("")
		})
	}
}

func TestAStandInNeedsItsSnapshotAndTheSameRules(t *testing.T) {
	none, login, lines := spec.SiteOptions{}, spec.SiteOptions{Login: []string{"anna"}}, spec.SiteOptions{Caddy: []string{"encode gzip"}}
	for _, test := range []struct {
		state        string
		before, next spec.SiteOptions
	}{{snapshot.Making, none, none}, {snapshot.Ready, login, none}, {snapshot.Ready, lines, lines}} {
		play(t, func(c *colony) {
			c.beginInstall(test.state, test.before, test.next)
			c.standsIn("")
		})
	}
	play(t, func(c *colony) {
		c.beginInstall(snapshot.Ready, login, login)
		c.standsIn("app.shop.2")
		c.deployStatic(numbered(3), none)
		c.after(time.Second, "files 1, 0/, 0/")
		c.standsIn("")
	})
}

func TestANewNameGetsNoStandIn(t *testing.T) {
	play(t, func(c *colony) {
		c.beginInstall(snapshot.Ready, spec.SiteOptions{}, spec.SiteOptions{})
		c.put("sites/public.test", spec.Site{Name: "public.test", Root: "/apps/shop", Release: numbered(2)})
		c.after(time.Second, "files 1, 0/, 0/")
		c.standsIn("")
	})
}
