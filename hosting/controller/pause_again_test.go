package controller

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

// pauseForMigration stops release 1 for a procedure.
func (c *colony) pauseForMigration() *Procedure {
	c.works(shopService(1, "good"))
	time.Sleep(2 * Watch)
	p := NewProcedure(spec.MigrationKind, "/apps/shop", nil)
	if err := p.save(c.Context(), c.store.Call); err != nil {
		c.Fatal(err)
	}
	pause := shopPause
	pause.ID = p.PauseID()
	if err := c.client().Pause(c.Context(), pause); err != nil {
		c.Fatal(err)
	}
	return p
}

func TestAReleaseThatFailsAfterItsMigrationIsPausedWhereverTheLeaderDies(t *testing.T) {
	for diesAfter := range 18 {
		play(t, func(c *colony) {
			p := c.pauseForMigration()
			c.set("2 errs", true)
			c.locked(func() {
				c.diesAt = c.writes + diesAfter
				c.afterWrite = func() {
					site := decode[spec.Site](c.entry("sites/shop.test").Value)
					service := decode[spec.Service](c.entry("services/apps/shop").Value)
					if site.Release.Number == 1 && !site.Release.Paused || service.Release.Number == 1 {
						c.Errorf("after %d writes: release 1 runs on the migrated data", diesAfter)
					}
				}
			})
			next := shopService(2, "good")
			next.Ends, next.Repause = p.PauseID(), true
			c.ends(next, spec.TakenBack, "errors")
			time.Sleep(time.Hour)
			site := decode[spec.Site](c.entry("sites/shop.test").Value)
			if !site.Release.Paused || c.entry("services/apps/shop").Version != 0 {
				c.Fatalf("after %d writes, it is not stopped: %+v", diesAfter, site)
			}
			c.locked(func() { c.afterWrite = nil })
			if err := c.client().EndPause(c.Context(), p.PauseID()); err != nil {
				c.Fatal(err)
			}
			c.runsRelease(1)
		})
	}
}

func TestAReleaseThatHasWorkedAfterItsMigrationIsOnlyTakenBack(t *testing.T) {
	play(t, func(c *colony) {
		next := shopService(2, "good")
		next.Ends, next.Repause = c.pauseForMigration().PauseID(), true
		c.works(next)
		c.set("2 errs", true)
		time.Sleep(time.Hour)
		c.runsRelease(1)
	})
}
