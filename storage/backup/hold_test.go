package backup_test

import (
	"testing"

	"github.com/honeyant/honeyant/storage/backup"
)

func TestHeldBackupsOutliveTheirSuccessors(t *testing.T) {
	inColony(t, 2, func(c *colony) {
		c.grow(40)
		c.lead()
		renew := func() {
			c.change(20)
			_, err := c.maker.Make(c.t.Context(), false)
			c.must(err)
			c.must(c.point())
		}
		renew()
		c.must(c.maker.Hold(c.t.Context(), func(held *backup.List) error {
			for range 6 {
				renew()
			}
			for _, k := range []*backup.Kept{held.Newest(), &held.PointAt(osaka).Kept} {
				if c.list().Names(k.Refs[0].ID) {
					t.Errorf("backup %d was not replaced, so the test shows nothing", k.Number)
				}
				for _, ref := range k.Refs {
					if err := c.Read(c.t.Context(), ref, make([]byte, 1), 0); err != nil {
						t.Errorf("backup %d: %v", k.Number, err)
					}
				}
			}
			return nil
		}))
		c.wantTidy(true)
	})
}
