package history

import (
	"cmp"
	"maps"
	"slices"

	"github.com/honeyant/honeyant/capacity/bench"
)

// Matrix is one measurement by operating system and plan. A column shows the effect of the system,
// a row that of the plan.
type Matrix struct {
	Key     string       `json:"key"`
	Title   string       `json:"title"`
	Unit    string       `json:"unit"`
	Better  bench.Better `json:"better"`
	Systems []string     `json:"systems"`
	Plans   []string     `json:"plans"`
	Cells   [][]Cell     `json:"cells"` // by system, then plan; N counts machines
	Note    string       `json:"note,omitempty"`
}

// Matrices returns a matrix for each measurement made on at least two combinations of system and
// plan. runs are sorted by time; each machine counts once per combination, with its newest figure.
func Matrices(runs []*bench.Run) []Matrix {
	all := []Matrix{}
	for _, key := range keysOf([]map[string][]*bench.Result{byKey(runs)}) {
		if m, ok := matrixOf(key, runs); ok {
			all = append(all, m)
		}
	}
	return all
}

func matrixOf(key string, runs []*bench.Run) (m Matrix, ok bool) {
	type kind struct{ system, plan string }
	newest := map[kind]map[string]*bench.Result{}
	var last *bench.Result
	for _, run := range runs {
		r := run.Find(key) // nil for links, which belong to two machines
		if r == nil || run.Gentle {
			continue
		}
		k := kind{cmp.Or(run.Host.OSID, run.Host.OS, "unknown system"), cmp.Or(run.Host.Plan, "unknown plan")}
		if newest[k] == nil {
			newest[k] = map[string]*bench.Result{}
			m.Systems, m.Plans = append(m.Systems, k.system), append(m.Plans, k.plan)
		}
		newest[k][run.Host.Name], last = r, r
	}
	if len(newest) < 2 {
		return m, false
	}
	m.Key, m.Title, m.Unit, m.Better = key, title(last), last.Unit, last.Better
	slices.Sort(m.Systems)
	slices.Sort(m.Plans)
	m.Systems, m.Plans = slices.Compact(m.Systems), slices.Compact(m.Plans)
	for _, system := range m.Systems {
		row := make([]Cell, len(m.Plans))
		for i, plan := range m.Plans {
			var medians []float64
			for _, r := range newest[kind{system, plan}] {
				if r.Unit == m.Unit {
					medians = append(medians, r.Median)
				}
				if r.Tainted || !maps.Equal(r.Params, last.Params) {
					m.Note = "Some machines were not idle, or used other sizes or compilers."
				}
			}
			if len(medians) > 0 {
				row[i] = Cell{Median: bench.Median(medians), MAD: bench.MAD(medians), N: len(medians)}
			}
		}
		m.Cells = append(m.Cells, row)
	}
	return m, true
}
