package daemon

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster/clones"
)

func TestStoresAreComparedAfterEachAbsence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, finish := newAbsences(), make(chan bool)
		go a.run(t.Context(), func(context.Context) bool { return <-finish })
		want := func(when string, comparisons int) {
			t.Helper()
			for range comparisons {
				synctest.Wait()
				if !a.unchecked() {
					t.Fatalf("%s, the stores count too early", when)
				}
				finish <- true
			}
			synctest.Wait()
			if a.unchecked() {
				t.Fatalf("%s, the stores do not count", when)
			}
		}
		beatAfter := func(silence time.Duration) {
			time.Sleep(silence)
			a.beforeBeat(time.Now())
		}
		at := func(address string, state honeyant.NodeState) *honeyant.Map {
			return &honeyant.Map{Nodes: []honeyant.Node{{ID: 1, Address: address, State: state}}}
		}
		want("after the start", 1)
		beatAfter(time.Hour)
		beatAfter(clones.Grace / 2)
		a.mapChanged(1, nil, at("a:1", honeyant.NodeUp))
		a.mapChanged(1, at("a:1", honeyant.NodeUp), at("a:1", honeyant.NodeUp))
		want("after an election", 0)
		beatAfter(clones.Grace)
		want("after a silence", 1)
		a.mapChanged(1, at("a:1", honeyant.NodeUp), at("b:1", honeyant.NodeUp))
		synctest.Wait()
		a.mapChanged(1, at("b:1", honeyant.NodeUp), at("b:1", honeyant.NodeDown))
		want("after an absence during a comparison", 2)
	})
}
