package sim_test

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/storage/disk"
	"github.com/honeyant/honeyant/test/sim"
)

// A node that does not give back what others wait for is named by `status` and `why` on every node,
// with the path. The question itself takes nothing from anybody, and does not wait for that node.
func TestWhoKeepsOthersWaitingIsNamed(t *testing.T) {
	sim.Run(t, sim.Options{}, func(c *sim.Cluster) {
		ctx := context.Background()
		holder, other := c.Host(2), c.Host(3)
		why := func() (r api.WhyReport) {
			t.Helper()
			began := time.Now()
			if err := other.Command("file.why", api.PathRequest{Path: "d/f"}, &r); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(began); took > 3*time.Second {
				t.Errorf("answered after %v", took)
			}
			return r
		}
		holder.Volume()
		sim.Sleep(time.Second) // a new session gets leases only after its first renewal
		calm := status(c)
		if len(calm.Waits) != 0 || len(calm.Summary) != 1 {
			t.Errorf("a colony at rest: %+v %q", calm.Waits, calm.Summary)
		}

		files := sim.Files{Host: holder, Unsynced: true}
		if err := files.Mkdir(ctx, "d"); err != nil {
			t.Fatal(err)
		}
		for _, h := range c.Hosts() {
			defer h.Disk.Chunks().Inject(disk.Fault{Op: disk.OpSync, Delay: time.Minute})()
		}
		if err := files.Create(ctx, "d/f", bytes.Repeat([]byte("x"), 50_000)); err != nil {
			t.Fatal(err)
		}
		for range 2 { // the first finds a name that the leader does not know yet
			r := why()
			if len(r.Leases) != 1 || r.Leases[0].Node != "n2" || !r.Leases[0].Exclusive || r.Leases[0].Recalled || len(r.Waits) != 0 {
				t.Fatalf("%+v, %+v", r.Leases, r.Waits)
			}
		}
		if st := holder.Volume().Stats().Journal; st.Recalls != 0 {
			t.Errorf("asking recalled %d leases", st.Recalls)
		}

		looked := make(chan error, 1)
		go func() {
			_, err := sim.Files{Host: other}.Stat(ctx, "d/f")
			looked <- err
		}()
		sim.Sleep(2 * time.Second)
		r := why()
		if len(r.Waits) == 0 || r.Waits[0].Node != "n2" || r.Waits[0].WaitedSeconds < 1 {
			t.Errorf("%+v", r.Waits)
		}
		sentence := fmt.Sprint(r.Sentences)
		for _, h := range c.Hosts() {
			var s api.Status
			if err := h.Command("status", nil, &s); err != nil {
				t.Fatal(err)
			}
			if len(s.Waits) == 0 || s.Waits[0].Node != "n2" || !strings.HasPrefix(s.Waits[0].Path, "/d") {
				t.Fatalf("%v: %+v", h.ID, s.Waits)
			}
			want := "n2 keeps others waiting for " + s.Waits[0].Path + ": it has not given it back for "
			if !strings.Contains(fmt.Sprint(s.Summary), want) || !strings.Contains(sentence, want) {
				t.Errorf("%q is neither in %q nor in %s", want, s.Summary, sentence)
			}
		}
		<-looked
	})
}
