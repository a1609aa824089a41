package agent

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

func inCopies(number int) spec.Release {
	r := numbered(number)
	r.Copies = 2
	return r
}

func (c *colony) deployCopies(number int, login ...string) {
	site := spec.Site{Name: "shop.test", Follow: "/apps/shop:80", Release: inCopies(number)}
	site.Login = login
	c.put("sites/shop.test", site)
}

// runCopies lets a release answer, and names the one that is served.
func (c *colony) runCopies(answering, served int) {
	all := []spec.Copy{{Release: inCopies(answering), State: spec.CopyReady}}
	c.locked(func() { c.copies = &spec.Copies{Served: inCopies(served), All: all} })
}

func (c *colony) probesReach(want int) {
	c.Helper()
	var tried spec.Release
	c.b.gate().ForProbes().Opened(&tried)
	if tried.Number != want {
		c.Fatalf("the probes' gate leads to release %d, want %d", tried.Number, want)
	}
}

func TestAGateStaysOpenWhileCopiesAreReplaced(t *testing.T) {
	play(t, func(c *colony) {
		c.deployCopies(1)
		c.after(time.Second, "files 0, 0/, 0/")
		c.runCopies(1, 1)
		c.after(time.Second, "files 0, 1/, 1/")

		c.mark(2, true)
		c.deployCopies(2)
		c.after(time.Second, "files 0, 1/, 1/")
		c.probesReach(0)
		c.runCopies(2, 1)
		c.after(time.Minute, "files 0, 1/, 1/")
		c.probesReach(2)
		c.deployCopies(1)
		c.after(time.Second, "files 0, 1/, 1/")
		c.probesReach(0)

		c.deployCopies(3)
		c.runCopies(3, 1)
		c.after(time.Second, "files 0, 1/, 1/")
		c.runCopies(3, 3)
		c.after(time.Second, "files 0, 3/, 3/")
	})
}

func TestAGateClosesOnCopiesWhoseLoginIsTakenAway(t *testing.T) {
	play(t, func(c *colony) {
		c.deployCopies(1, "anna")
		c.runCopies(1, 1)
		c.after(time.Second, "files 0, 1/, 1/")
		c.deployCopies(2)
		c.runCopies(2, 1)
		c.after(time.Second, "files 0, 0/, 0/")
		c.runCopies(2, 2)
		c.after(time.Second, "files 0, 2/, 2/")
	})
}
