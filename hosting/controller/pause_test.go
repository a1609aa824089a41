package controller

import (
	"testing"
	"time"
)

func TestAPauseNoticesAStopSoon(t *testing.T) {
	for _, stop := range []time.Duration{60 * time.Millisecond, 30 * time.Second} {
		play(t, func(c *colony) {
			c.works(app("good"))
			c.set("stuck", true)
			time.AfterFunc(stop, func() { c.set("stuck", false) })
			began := time.Now()
			c.locked(func() { c.calls = 0 })
			if err := c.client().Pause(c.Context(), Request{Pause: []string{"/app"}}); err != nil {
				c.Fatal(err)
			}
			took := time.Since(began)
			c.locked(func() {
				if took < stop || took > stop+stop/10+4*urgentPace || c.calls > 1500 {
					c.Errorf("a stop of %s: the pause has taken %s and %d calls", stop, took, c.calls)
				}
			})
		})
	}
}
