package daemon

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster/health"
)

func TestLaterEpochOverrulesConsensus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, elected := colonyOf("v", "v", "v", "l", "vr"), honeyant.NodeID(1)
		m.Leader, m.Epoch = 2, 10
		l := &locator{known: always(m), heard: always(time.Now()), answering: always(honeyant.NodeID(2)),
			elected: func() (honeyant.NodeID, bool) { return elected, elected != 0 }, appliedEpoch: always(uint64(10))}
		want := func(when string, id honeyant.NodeID) {
			t.Helper()
			if got := l.leaderNow(); got != id {
				t.Errorf("%s: %s leads, want %s", when, got, id)
			}
		}
		want("the same epoch", 1)
		m.Epoch++
		want("a later epoch", 2)
		time.Sleep(health.SilentAfter)
		want("its leader is silent", 1)
		elected = 0
		want("consensus knows none", 2)
		if got := l.voters(); !slices.Equal(got, []honeyant.NodeID{1, 2, 3}) {
			t.Errorf("voters: %v", got)
		}
	})
}
