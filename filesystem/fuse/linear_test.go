package fuse_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/seedtest"
)

// TestMountsAreLinearizable: programs on three nodes, each alone for a while now and then, see
// names, attributes and bytes as if all had been done one after the other, whatever kernels, leases
// and journals keep, while the quorum fails for a moment at times.
func TestMountsAreLinearizable(t *testing.T) {
	d := serve(t, 3)
	seed := seedtest.One(t)
	h := vfstest.RunHistory(t, vfstest.HistoryOptions{
		Seed: seed, Nodes: 3, Clients: 2, Phases: 5, Phase: 4 * time.Second, Pause: 10 * time.Millisecond,
		Use: func(node int, do func(vfstest.FS)) bool {
			do(vfstest.OverPath(d.paths[node]))
			return true
		},
		Next: func(int) {
			d.ask("cut")
			<-time.After(200 * time.Millisecond)
			d.ask("heal")
		},
	})
	var local, asked int
	if _, err := fmt.Sscan(d.ask("local"), &local, &asked); err != nil {
		t.Fatal(err)
	}
	t.Logf("%d operations carried out under exclusive leases, %d by the leader", local, asked)
	if local < asked/25 {
		t.Error("too little was done under exclusive leases")
	}
	h.Check(t)
}
