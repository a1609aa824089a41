package metaclient_test

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/meta"
)

// If the answer to the opening of a session is lost, the client opens another one. The first is
// nobody's: it must not keep deleted files from going, as a session does that has not said yet what
// it has open.
func TestSessionThatNobodyKnowsOfEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := founded(t)
		var answers atomic.Int64
		c.setCut(func(_ honeyant.NodeID, _ rpc.Method, after bool) error {
			if after && answers.Add(1) == 1 {
				return honeyant.E("test", honeyant.Unavailable, "", errors.New("connection broke"))
			}
			return nil
		})
		s := c.open(c.options())
		if n := len(must(t, s, &meta.ListSessions{}).Sessions); n != 2 {
			t.Fatalf("%d sessions", n)
		}
		time.Sleep(time.Minute)
		if n := len(must(t, s, &meta.ListSessions{}).Sessions); n != 1 {
			t.Errorf("%d sessions after a minute", n)
		}
		c.stop(0)
		c.lead(1)
		must(t, s, create("f"))
		must(t, s, unlink("f"))
		time.Sleep(10 * time.Second)
		if n := must(t, s, &meta.Counts{Volume: 1}).Orphans; n != 0 || !c.leaders[1].OpensKnown() {
			t.Errorf("%d orphans; the new leader knows what is open: %v", n, c.leaders[1].OpensKnown())
		}
	})
}
