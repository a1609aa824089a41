package backup_test

import (
	"slices"
	"testing"

	"github.com/honeyant/honeyant/storage/backup"
)

// At level 3, each differential backup built on the full one, and the list had no pages.
func TestChainOfLevel3IsContinued(t *testing.T) {
	inColony(t, 3, func(c *colony) {
		c.digests = true
		c.grow(2500)
		c.lead()
		full := c.hour()
		for _, changes := range []int{20, 200} {
			c.change(changes)
			if k := c.hour(); k == nil || k.Base != full.Number {
				c.t.Fatalf("not on backup %d: %+v", full.Number, k)
			}
		}
		c.must(backup.DropPages(c.t.Context(), c))
		old := c.list()
		if slices.ContainsFunc(old.Kept, func(k backup.Kept) bool { return len(k.Refs) != k.Chunks() }) {
			c.t.Fatal("the list has pages")
		}

		c.lead()
		for hour := range 3 {
			c.change(1)
			k := c.hour()
			if k == nil || c.links(k) < 3 || hour == 0 && k.Base != old.Newest().Number {
				c.t.Fatalf("hour %d does not continue backup %d: %+v", hour, old.Newest().Number, k)
			}
			c.wantRestores(k, 1)
			c.wantRestores(k, 3)
		}
		c.wantTidy(false)
	})
}
