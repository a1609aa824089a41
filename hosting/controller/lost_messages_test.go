package controller

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/flakytest"
)

// leadThrough replaces the leader by one whose calls pass the link.
func (c *colony) leadThrough(link *flakytest.Link) {
	call := func(ctx context.Context, method string, params, result any) (err error) {
		c.locked(func() { err = link.Send(method, func() error { return c.answer(ctx, method, params, result) }) })
		return err
	}
	c.locked(func() {
		c.resign()
		c.leader = NewCoordinator(Options{Call: call, Log: slog.New(slog.DiscardHandler), Steady: Steady,
			Restoring: func() bool { return false }})
		go c.leader.Run(c.Context())
	})
}

func TestAChangeEndsRightWhicheverMessageTheLeaderLoses(t *testing.T) {
	const before = "good, app.org --follow /app:80"
	for command, want := range map[string]string{"better": "better, app.org --follow /app:81", "exits": before} {
		flakytest.Each(t, func(t *testing.T, link *flakytest.Link) {
			play(t, func(c *colony) {
				c.works(app("good"))
				c.works(sites(follower))
				c.leadThrough(link)
				change, err := c.client().Try(c.Context(), service("/app", 81, command))
				if err != nil || Works(change) != (want != before) {
					c.Errorf("%s: %+v, %v", command, change, err)
				}
				c.settles(want)
			})
		})
	}
}

func TestAReleaseEndsRightWhicheverMessageTheLeaderLoses(t *testing.T) {
	for command, want := range map[string]int{"better": 2, "exits": 1} {
		flakytest.Each(t, func(t *testing.T, link *flakytest.Link) {
			play(t, func(c *colony) {
				c.works(shopService(1, "good"))
				time.Sleep(2 * Watch)
				c.leadThrough(link)
				change, err := c.client().Try(c.Context(), shopService(2, command))
				if err != nil || Works(change) != (want == 2) {
					c.Errorf("%s: %+v, %v", command, change, err)
				}
				time.Sleep(20 * time.Minute)
				c.runsRelease(want)
			})
		})
	}
}
