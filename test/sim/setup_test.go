package sim_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/setup"
	"github.com/honeyant/honeyant/test/sim"
)

// keeperOn returns the Store of a machine whose gateway has a user.
func keeperOn(c *sim.Cluster, id honeyant.NodeID) *setup.Store {
	dir := c.TB.TempDir()
	succeed(c, os.WriteFile(filepath.Join(dir, "gateway-users"), []byte("anna s3:ID:SECRET"), 0o600))
	ask := func(_ context.Context, method string, params, result any) error {
		return c.Host(id).Command(method, params, result)
	}
	return setup.NewStore(setup.Options{Self: id, Places: setup.Dirs{Node: dir, Gateway: dir, Units: dir}, Ask: ask})
}

func TestAMemberGetsTheUsersOfALostMachineOnly(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
		ctx, n3 := c.TB.Context(), setup.Machine{ID: "n3"}
		gets := func(id honeyant.NodeID) bool {
			s, err := keeperOn(c, id).Get(ctx, n3)
			return err == nil && string(s.Files[setup.Users]) == "anna s3:ID:SECRET"
		}
		succeed(c, keeperOn(c, 3).Save(ctx))
		if _, err := keeperOn(c, 4).Get(ctx, n3); !errors.Is(err, honeyant.NotPermitted) || !gets(2) {
			t.Errorf("while n3 runs, a voter must get them and n4 not: %v", err)
		}
		var names setup.Setup
		succeed(c, c.Host(4).Command("setup.names", n3, &names))
		if !names.HasUsers() || names.Files[setup.Users] != nil {
			t.Errorf("the list of files is %q", names)
		}
		c.PowerOff(3)
		c.Eventually("the users of the lost machine", time.Minute, func() bool { return gets(4) })
	})
}
