package sim_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/test/sim"
)

// usedVolumes makes and removes volumes on the leader, while another machine uses them.
type usedVolumes struct {
	*sim.Cluster
	ctx          context.Context
	remover, one *sim.Host
}

const usedOutAfter = 2 * time.Minute

func runUsedVolumes(t *testing.T, test func(u usedVolumes)) {
	tune := func(c *config.Config) { c.OutAfter = usedOutAfter }
	sim.Run(t, sim.Options{Nodes: 3, Seed: 1, Tune: tune}, func(c *sim.Cluster) {
		test(usedVolumes{c, c.TB.Context(), c.Leader(), c.Host(c.Leader().ID%3 + 1)})
	})
}

func (u usedVolumes) ok(err error) {
	u.TB.Helper()
	if err != nil {
		u.TB.Fatal(err)
	}
}

func (u usedVolumes) create(name string, shared, enter bool) {
	u.TB.Helper()
	_, err := volumesOf(u.remover).Create(u.ctx, name, volumes.Options{Shared: shared})
	if u.ok(err); enter {
		err = volumesOf(u.one).Enter(u.ctx, name)
	}
	u.ok(err)
}

// remove expects a refusal with these words, or none for "".
func (u usedVolumes) remove(name, refusal string) {
	u.TB.Helper()
	err := volumesOf(u.remover).Remove(u.ctx, name)
	if refusal == "" && err != nil || refusal != "" && (!api.Owned(err) || !strings.Contains(err.Error(), refusal)) {
		u.TB.Errorf("removing %s: %v; want %q", name, err, refusal)
	}
}

func ownedVolume(name string) api.OwnerRequest {
	return api.OwnerRequest{Path: "/volumes/" + name, InVolume: true, Holder: "docker"}
}

func TestASilentMachineKeepsItsVolumes(t *testing.T) {
	runUsedVolumes(t, func(u usedVolumes) {
		for _, name := range []string{"shared", "left", "moved"} {
			u.create(name, name != "moved", true)
		}
		u.create("owned", false, false)
		u.create("idle", true, false)
		_, err := volumesOf(u.one).Leave(u.ctx, "left")
		u.ok(errors.Join(err, u.one.Command("owner.take", ownedVolume("owned"), nil), u.one.Command("owner.take", ownedVolume("moved"), nil)))
		u.PowerOff(u.one.ID)
		sim.Sleep(20 * time.Second)
		u.remove("shared", "which does not answer")
		u.remove("owned", "honeyant owner take")
		u.remove("left", "")
		u.remove("idle", "")
		u.ok(errors.Join(u.remover.Command("owner.take", ownedVolume("moved"), nil), u.remover.Command("owner.release", ownedVolume("moved"), nil)))
		u.remove("moved", "")
		if err := volumesOf(u.remover).Enter(u.ctx, "shared"); err != nil {
			u.TB.Errorf("after a refused removal: %v", err)
		}
		sim.Sleep(usedOutAfter)
		u.remove("shared", "")
		u.remove("owned", "")
	})
}

// A use begins at ever later moments of a removal. Its sign is an open file.
func TestAUseOrARemovalWins(t *testing.T) {
	runUsedVolumes(t, func(u usedVolumes) {
		slow := u.Host(u.one.ID%3 + 1) // the removal waits for its answer
		u.SetRoundTrip(u.remover.ID, slow.ID, 40*time.Millisecond)
		u.SetRoundTrip(u.remover.ID, u.one.ID, time.Millisecond)
		var uses, removals int
		for i := range 12 {
			name := fmt.Sprint("v", i)
			u.create(name, false, false)
			u.ok(errors.Join(u.one.Command("owner.take", ownedVolume(name), nil),
				sim.Files{Host: u.one}.Put(u.ctx, "/volumes/"+name+"/f", []byte("row")), u.one.Command("owner.release", ownedVolume(name), nil)))
			v, at := u.one.Volume(), honeyant.Attr{Ino: honeyant.RootIno}
			for _, part := range []string{"volumes", name, "f"} {
				var err error
				at, err = v.Lookup(u.ctx, at.Ino, part)
				u.ok(err)
			}
			var removed error
			var removal sync.WaitGroup
			removal.Go(func() { removed = volumesOf(u.remover).Remove(u.ctx, name) })
			sim.Sleep(time.Duration(i) * 8 * time.Millisecond)
			f, used := v.Open(u.ctx, at.Ino, vfs.OpenFlags{})
			if used == nil {
				used = volumesOf(u.one).Enter(u.ctx, name)
			}
			removal.Wait()
			switch {
			case used == nil && api.Owned(removed):
				uses++
			case used != nil && removed == nil:
				removals++
			default:
				u.TB.Errorf("%s: the use: %v; the removal: %v", name, used, removed)
			}
			if f != nil {
				u.ok(f.Release(u.ctx, 0))
			}
		}
		if uses < 2 || removals < 2 {
			u.TB.Errorf("%d uses and %d removals have won", uses, removals)
		}
	})
}
