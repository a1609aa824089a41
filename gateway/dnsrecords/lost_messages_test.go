package dnsrecords

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/flakytest"
)

// A record that the colony has made and forgotten would stay for ever, so the new gateway must
// leave after it has come.
func TestRecordsFollowTheGatewaysWhicheverMessageIsLost(t *testing.T) {
	flakytest.Each(t, func(t *testing.T, link *flakytest.Link) {
		withWorld(t, "world", func(w *world) {
			w.within(20*time.Second, "1 2 3")
			w.with(func() {
				w.link = link
				w.onChange = func() {
					if len(w.zone) < 3 {
						w.Errorf("a working gateway has lost its record: %v", w.zone)
					}
				}
			})
			w.set(3, well)
			w.within(2*time.Minute, "1 2 3 4")
			w.set(3, off)
			w.within(2*time.Minute, "1 2 3")
		})
	})
}
