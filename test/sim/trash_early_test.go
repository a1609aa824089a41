package sim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/test/sim"
)

// A store runs short while the trash holds a deletion. Status, the list and the restore say so.
func TestAnEarlyPurgeIsNeverSilent(t *testing.T) {
	sim.Run(t, sim.Options{Nodes: 1, Capacity: 32 << 20}, func(c *sim.Cluster) {
		const notice = "purged from the trash early"
		awaitTrash(c)
		ctx, files := c.TB.Context(), sim.Files{Host: c.Host(1)}
		mustAll(c, files.Mkdir(ctx, "d"))
		for name := range fill(c, 1, "d/f", 16, 1<<20) {
			mustAll(c, files.Remove(ctx, name))
		}
		if s := status(c); says(s, notice) {
			t.Errorf("with room: %q", s.Summary)
		}
		var l trash.Listing
		for n := 0; l.Purged == 0 && n < 16; n++ {
			fill(c, 1, fmt.Sprint("live", n, "-"), 1, 1<<20)
			sim.Sleep(10 * time.Second)
			mustAll(c, c.Leader().Command("trash.list", handlers.TrashRequest{Path: "d"}, &l))
		}
		if s := status(c); !says(s, notice) || l.Files == 0 || l.Files+l.Purged != 16 {
			t.Fatalf("%d kept, %d purged: %q", l.Files, l.Purged, s.Summary)
		}
		if list, lines := onRecord(c, c.Leader()); fmt.Sprint(lines) != "[trash /d]" || list.Losses[0].Count < l.Purged {
			t.Errorf("%d purged: %+v", l.Purged, list)
		}
		var j api.Job
		mustAll(c, c.Leader().Command("trash.start", map[string]string{"command": "restore", "path": "d"}, &j))
		c.Eventually("the restore ends", time.Minute, func() bool {
			mustAll(c, c.Leader().Command("job.get", api.JobRequest{ID: j.ID}, &j))
			return j.Ended
		})
		var done trash.Restored
		if mustAll(c, j.Outcome(&done)); done.Purged == 0 || done.Files+done.Purged != 16 {
			t.Errorf("%+v", done)
		}
		fsck(c)
	})
}
