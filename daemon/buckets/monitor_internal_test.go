package buckets

import (
	"fmt"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/storage/bucket"
)

func TestTheLedgerTellsWhetherAProblemConcernsReads(t *testing.T) {
	const store, node = 7, 2
	for _, isTyped := range []bool{false, true} {
		m := &honeyant.Map{FeatureLevel: feature.TypedCauses, Nodes: []honeyant.Node{{ID: node, State: honeyant.NodeUp}}}
		if !isTyped {
			m.FeatureLevel--
		}
		stored := &oneSetting{}
		reporter := &Table{o: Options{Self: node, Meta: stored, Map: func() *honeyant.Map { return m }}}
		leader := reporter // below that level, a leader knows only its own problem
		if isTyped {
			leader = &Table{o: Options{Self: 1, Map: reporter.o.Map}}
		}
		for _, c := range []struct {
			cause   error
			canRead bool
		}{{bucket.ErrFull, true}, {honeyant.Permission, false}, {errNoMarker, true}, {honeyant.Unavailable, false}, {errRestored, true}} {
			e := reporter.entry(store)
			e.failure.Store(new(fmt.Errorf("photos: %w", c.cause)))
			if err := reporter.report(t.Context(), e); err != nil {
				t.Fatal(err)
			}
			ledger, err := LoadLedger(t.Context(), stored)
			a := ledger.Current(m, store)
			if err != nil || a.Problems[node] == "" || leader.AffectsReads(store, a, node) == c.canRead {
				t.Errorf("level %d, %v: %+v, %v", m.FeatureLevel, c.cause, a, err)
			}
			if strings.Contains(string(stored.value), "can_read") != (isTyped && c.canRead) {
				t.Errorf("level %d, %v: the ledger is %s", m.FeatureLevel, c.cause, stored.value)
			}
		}
	}
}
