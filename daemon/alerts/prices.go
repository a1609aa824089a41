package alerts

import (
	"os"
	"path/filepath"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/capacity/history"
)

// PriceTable knows what machines cost, as far as their plans can be recognised. For one goroutine.
type PriceTable struct {
	Dir string // the node's directory

	table *advice.Table
	read  time.Time
	runs  int64 // bytes of the history when it was last read
	hosts map[honeyant.NodeID]bench.Host
}

// booksEvery is how soon a changed price table or a new measurement is noticed.
const booksEvery = 5 * time.Minute

// LoadPrices returns the price table as `honeyant price` shows it on a machine with that node
// directory; the built-in one if a file of it is at fault.
func LoadPrices(dir string) *advice.Table {
	table, err := advice.LoadTable(filepath.Join(dir, "prices.csv"), filepath.Join(dir, "rates.csv"), true)
	if err != nil {
		table, _ = advice.Builtin() // its tests read it
	}
	return table
}

// Plans returns the plan of each machine: the one that a measurement names (honeyant bench --plan),
// or that its cloud tells.
func (b *PriceTable) Plans(facts map[honeyant.NodeID]*Facts) (map[honeyant.NodeID]Plan, advice.Rates) {
	if time.Since(b.read) >= booksEvery || b.table == nil {
		b.read, b.table = time.Now(), LoadPrices(b.Dir)
		b.readRuns(filepath.Join(b.Dir, "bench"))
	}
	plans := map[honeyant.NodeID]Plan{}
	for id, f := range facts {
		host, ok := b.hosts[id]
		if !ok {
			host = bench.Host{Cloud: f.Cloud, Plan: f.Plan}
		}
		if offer, ok := advice.OfferOf(b.table, host); ok {
			plans[id] = PlanOf(offer)
		}
	}
	return plans, b.table.Rates
}

// readRuns finds in the history of measurements which plan each machine was said to have, if there
// is anything new in it.
func (b *PriceTable) readRuns(dir string) {
	var size int64
	files, _ := os.ReadDir(dir) // none yet: nothing was measured
	for _, f := range files {
		if info, err := f.Info(); err == nil {
			size += info.Size()
		}
	}
	if size == b.runs {
		return
	}
	b.runs, b.hosts = size, map[honeyant.NodeID]bench.Host{}
	_, _ = history.Each(dir, func(run *bench.Run) error { // what is damaged names no plan
		if id, err := honeyant.ParseNodeID(run.Host.Node); err == nil && run.Host.Plan != "" {
			b.hosts[id] = run.Host
		}
		return nil
	})
}
