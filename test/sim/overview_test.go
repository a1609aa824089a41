package sim_test

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/internal/webui"
	"github.com/honeyant/honeyant/test/sim"
)

func countedFolders(c *sim.Cluster, h *sim.Host, q webui.Question) (f webui.Folders) {
	c.Eventually("the folders are counted", time.Minute, func() bool {
		f = webui.Folders{}
		return h.Command("colony.folders", q, &f) == nil && !f.Counting
	})
	return f
}

func TestWhatFillsTheDisks(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		ctx, h := c.TB.Context(), c.Host(2)
		files := sim.Files{Host: h}
		awaitTrash(c)
		mustAll(c, files.Mkdir(ctx, "home"), files.Mkdir(ctx, "home/anna"), files.Mkdir(ctx, "db"),
			files.Create(ctx, "home/anna/film", make([]byte, 300_000)), files.Create(ctx, "home/note", []byte("12345")),
			files.Create(ctx, "db/table", make([]byte, 200_000)), files.Create(ctx, "old", make([]byte, 100_000)),
			h.Command("snapshot.begin", snapshot.Request{Path: "/db", Name: "monday"}, nil))
		c.Eventually("the snapshot is ready", time.Minute, func() bool {
			var all []snapshot.Snapshot
			return h.Command("snapshot.ls", nil, &all) == nil && len(all) == 1 && all[0].State == snapshot.Ready
		})
		mustAll(c, files.Overwrite(ctx, "db/table", make([]byte, 200_000)), files.Remove(ctx, "old"))
		sim.Sleep(time.Minute)

		f := countedFolders(c, c.Host(3), webui.Question{})
		const all = "[{/ 500005 3} {/home 300005 2} {/home/anna 300000 1} {/db 200000 1}]"
		if fmt.Sprint(f.Largest) != all || f.TrashBytes < 100_000 || f.SnapshotBytes != 200_000 {
			t.Errorf("%+v", f)
		}
		if f := countedFolders(c, h, webui.Question{Limited: true}); fmt.Sprint(f.Largest) != "[{/ 500005 3}]" {
			t.Errorf("whoever may only look sees %v", f.Largest)
		}

		// Neither the page's count nor the command's recalls a lease.
		sim.Sleep(2 * time.Minute)
		mustAll(c, sim.Files{Host: h, Unsynced: true}.Create(ctx, "home/anna/draft", nil))
		before := h.Volume().Stats().Journal.Recalls
		if again := countedFolders(c, c.Host(3), webui.Question{}); !again.Counted.After(f.Counted) {
			t.Error("an old count was not repeated")
		}
		var j api.Job
		mustAll(c, c.Host(3).Command("du.start", nil, &j))
		c.Eventually("du ends", time.Minute, func() bool {
			return c.Host(3).Command("job.get", api.JobRequest{ID: j.ID}, &j) == nil && j.Ended
		})
		mustAll(c, j.Outcome(&f))
		if recalls := h.Volume().Stats().Journal.Recalls - before; recalls != 0 || f.Largest[0].Bytes != 500005 {
			t.Errorf("%d recalls for %+v", recalls, f)
		}
	})
}

func hasEvent(h *sim.Host, q webui.Question, kind, text string) bool {
	var r handlers.EventRecord
	return h.Command("colony.events", q, &r) == nil &&
		slices.ContainsFunc(r.Events, func(e handlers.Event) bool { return e.Kind == kind && strings.Contains(e.Text, text) })
}

func TestEventsAndActsOutliveTheirLeader(t *testing.T) {
	log := new(colonyLog)
	sim.Run(t, sim.Options{Log: slog.NewTextHandler(log, nil)}, func(c *sim.Cluster) {
		leader := c.Leader().ID
		gateway := c.Host(leader%3 + 1)
		for _, state := range []string{webui.Asked, webui.Done} {
			act := webui.Act{User: "anna", From: "192.0.2.7", Site: "https://example.org", Text: "take a snapshot of /a\nb", State: state}
			mustAll(c, gateway.Command("audit.act", act, nil))
			line := fmt.Sprintf(`audit: %s for anna \(192.0.2.7, at https://example.org\): %s: take a snapshot of /a\\\\nb.* at=%s`, gateway.ID, state, leader)
			if !log.matches(line) {
				t.Errorf("the leader has not logged %s", line)
			}
		}
		c.Kill(leader)
		all := webui.Question{}
		c.Eventually("the death is an event", 10*time.Minute, func() bool { return hasEvent(gateway, all, "warning", leader.String()) })
		c.Start(leader)
		c.Eventually("so is its end", time.Hour, func() bool { return hasEvent(gateway, all, handlers.EventOver, leader.String()) })
		if !hasEvent(gateway, all, handlers.EventJoined, "n3 joined") || !hasEvent(gateway, all, handlers.EventAct, "anna asked to take a snapshot") {
			t.Error("the new leader lacks the older events")
		}
		if limited := (webui.Question{Limited: true}); hasEvent(gateway, limited, handlers.EventAct, "") || !hasEvent(gateway, limited, handlers.EventJoined, "") {
			t.Error("whoever may only look sees the wrong events")
		}
	})
}
