package sim_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/test/sim"
)

// onRecord returns what a machine lists, and the same as sorted "kind path".
func onRecord(c *sim.Cluster, h *sim.Host) (list api.LossList, lines []string) {
	c.TB.Helper()
	mustAll(c, h.Command("losses.ls", nil, &list))
	for _, l := range list.Losses {
		lines = append(lines, strings.TrimSpace(l.Kind+" "+l.Path))
	}
	slices.Sort(lines)
	return list, lines
}

// shownUntilAcknowledged checks the record, and that status and fsck show it exactly until then.
func shownUntilAcknowledged(c *sim.Cluster, h *sim.Host, want ...string) {
	c.TB.Helper()
	list, lines := onRecord(c, h)
	if !slices.Equal(lines, want) {
		c.TB.Errorf("on record: %q, want %q: %+v", lines, want, list)
	}
	for _, shown := range []bool{true, false} {
		var r api.FsckReport
		mustAll(c, h.Command("fsck", nil, &r))
		s := statusOn(c, h)
		if len(r.Faults) > 0 || (s.Losses > 0) != shown || r.Losses != s.Losses || says(s, "honeyant losses") != shown || shown && strings.Contains(s.Headline, "All is well") {
			c.TB.Errorf("shown: %v; fsck counts %d, status %d: %s %q %q", shown, r.Losses, s.Losses, s.Headline, s.Summary, r.Faults)
		}
		mustAll(c, h.Command("losses.ack", list.Seen, nil))
	}
}

// writeCutOff has n4 accept a write to a file that another machine made, and cuts it off.
func writeCutOff(c *sim.Cluster) (drop func()) {
	ctx, files := c.TB.Context(), sim.Files{Host: c.Host(1)}
	mustAll(c, files.Mkdir(ctx, "d"), files.Create(ctx, "d/f", []byte("old")), files.Sync(ctx))
	attr, err := files.Stat(ctx, "d/f")
	mustAll(c, err)
	f, err := c.Host(4).Volume().Open(ctx, attr.Ino, vfs.OpenFlags{Write: true})
	mustAll(c, err)
	_, err = f.WriteAt(ctx, make([]byte, 50_000), 0, vfs.WriteFlags{})
	mustAll(c, err)
	c.World.Isolate(4)
	return func() { // a truncation drops the bytes, and then fails
		_, err := c.Host(4).Volume().SetAttr(ctx, &meta.SetAttr{Ino: attr.Ino, Valid: meta.SetSize})
		wantKind(c, "the truncation", err, honeyant.Unavailable)
	}
}

func TestALostWriteReachesTheRecordAndStays(t *testing.T) {
	for name, end := range map[string]func(c *sim.Cluster, drop func()){
		"it is dropped": func(c *sim.Cluster, drop func()) {
			drop()
			sim.Sleep(time.Minute)
			if list, _ := onRecord(c, c.Host(4)); len(list.Losses) != 1 || !list.Losses[0].Held || list.Unreached == "" || len(statusOn(c, c.Host(4)).Lost) != 1 {
				c.TB.Errorf("while it is cut off: %+v", list)
			}
			c.PowerOff(4)
		},
		"the daemon stops": func(c *sim.Cluster, _ func()) {
			if c.TryStop(4) == nil {
				c.TB.Error("it stopped without an error")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			sim.Run(t, sim.Options{Nodes: 4, Seed: 1, Tune: onlyMounts("n1", "n2", "n3")}, func(c *sim.Cluster) {
				end(c, writeCutOff(c))
				c.Heal()
				c.Start(4)
				c.Eventually("the delivery", time.Minute, func() bool { return status(c).Losses == 1 })
				leader := c.Leader().ID
				c.PowerOff(leader)
				c.Start(leader)
				c.Settle()
				if s := statusOn(c, c.Host(4)); s.Health != "critical" || len(s.Lost) != 1 || s.Lost[0].Path != "/d/f" || s.Lost[0].Bytes != 50_000 {
					t.Errorf("%s: %+v", s.Health, s.Lost)
				}
				shownUntilAcknowledged(c, c.Host(2), "write /d/f")
				c.Eventually("all is well", time.Minute, func() bool {
					s := statusOn(c, c.Host(4))
					return strings.HasPrefix(s.Headline, "All is well") && len(s.Lost) == 0
				})
			})
		})
	}
}

func TestRollbacksAreOnRecord(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 2, Seed: 1}, func(c *sim.Cluster) {
		old := c.Leader().ID
		h := c.Host(honeyant.NodeID(3 - old))
		c.Kill(old, h.ID)
		c.Promote(h.ID)
		c.Start(h.ID)
		c.Eventually("the removal", time.Minute, func() bool {
			return h.Command("node.remove", api.RemoveRequest{Node: old.String(), Force: true}, nil) == nil
		})
		c.Settle()
		shownUntilAcknowledged(c, h, "rollback /")

		mustAll(c, h.Command("backup.make", nil, nil))
		made := time.Now()
		sim.Sleep(10 * time.Minute)
		c.Kill(h.ID)
		h.LoseMetadata()
		_, err := h.Restore()
		mustAll(c, err)
		c.Start(h.ID)
		c.Settle()
		if list, _ := onRecord(c, h); len(list.Losses) != 1 || list.Losses[0].First.Sub(made).Abs() > time.Minute {
			t.Errorf("the backup is of %v: %+v", made, list)
		}
		shownUntilAcknowledged(c, h, "rollback /")
	})
}
