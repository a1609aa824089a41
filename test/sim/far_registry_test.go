package sim_test

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/test/sim"
)

func TestARecoveryPointFollowsTheRemovalOfAUser(t *testing.T) {
	withFar(t, ids(1), nil, func(f *farColony) {
		ctx, r := f.TB.Context(), registryOn(f.Cluster, 1)
		f.start("d", "")
		f.must(r.Put(ctx, registry.Users+"anna", []byte("stays")))
		f.must(r.Put(ctx, registry.Users+"otto", []byte("goes")))
		f.must(f.write("d/f"))
		f.awaitCurrent()
		sim.Sleep(5 * time.Minute)
		f.must(r.Put(ctx, registry.Users+"otto", nil))
		sim.Sleep(3 * time.Minute)

		var users []registry.Entry
		restored := f.destroyNear()
		f.await("the users", func() bool {
			var page registry.Page
			err := restored.Command("registry.list", registry.Query{Prefix: registry.Users}, &page)
			users = page.Entries
			return err == nil
		})
		if len(users) != 1 || string(users[0].Value) != "stays" {
			t.Errorf("the restored colony has %d users", len(users))
		}
	})
}
