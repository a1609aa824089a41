package report

import (
	"slices"
	"strings"

	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/capacity/bench"
)

// only returns copies of the runs with the results that keep accepts.
func only(runs []*bench.Run, keep func(*bench.Result) bool) []*bench.Run {
	all := make([]*bench.Run, len(runs))
	for i, run := range runs {
		all[i] = new(*run)
		all[i].Results = slices.DeleteFunc(slices.Clone(run.Results), func(r bench.Result) bool { return !keep(&r) })
	}
	return all
}

func undisturbed(runs []*bench.Run) []*bench.Run {
	return only(runs, func(r *bench.Result) bool { return !r.Tainted })
}

// cause says in brackets what disturbed the newest disturbed result, if that is known.
func cause(runs []*bench.Run) string {
	for _, run := range slices.Backward(runs) {
		for _, r := range run.Results {
			if r.Tainted && len(r.Why) > 0 {
				return " (" + strings.Join(r.Why, "; ") + ")"
			}
		}
	}
	return ""
}

// Rank is advice.Rank of the undisturbed figures. It leaves out a ranking that has lost more than
// half of its weight with the others: what remains may be a checksum's speed.
func Rank(table *advice.Table, runs []*bench.Run) ([]advice.Ranking, error) {
	all, err := advice.Rank(table, runs)
	if err != nil {
		return nil, err
	}
	calm, err := advice.Rank(table, undisturbed(runs))
	return slices.DeleteFunc(calm, func(k advice.Ranking) bool {
		return slices.ContainsFunc(all, func(whole advice.Ranking) bool { return whole.Use == k.Use && weight(k) < weight(whole)/2 })
	}), err
}

// weight sums the weights of the measurements in a ranking's scores.
func weight(k advice.Ranking) (sum float64) {
	for _, u := range advice.Uses() {
		for _, w := range u.Weights {
			if u.Name == k.Use && slices.Contains(k.Ranked[0].Parts, w.Measurement) {
				sum += w.Part
			}
		}
	}
	return sum
}
