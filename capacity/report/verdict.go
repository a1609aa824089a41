package report

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/capacity/bench"
)

// From where on a machine is called fast or slow, beside what a small VM usually does.
const (
	fastFrom = 1.5
	slowFrom = 0.6
)

// aspect is one figure beside the usual one.
type aspect struct {
	what   string // "it writes 42 MB/s; 70 is typical for a small VM"
	factor float64
}

// Verdict says what a machine is good for, beside what is usual for a small VM.
type Verdict struct {
	Machine  string
	Good     string // "fast for files, slow for builds."; empty without undisturbed figures
	Why      string // the figure that differs most from what is usual
	Withheld string // which uses are not judged because their figures were disturbed, and what to do
}

// Judge returns a verdict for each machine, in order of name. It takes the newest undisturbed
// figures, and does not judge a use of which one figure exists only disturbed.
func Judge(table *advice.Table, runs []*bench.Run) (all []Verdict) {
	runs = only(runs, func(r *bench.Result) bool { return r.Peer == nil || r.Peer.To != "loopback" })
	_, byHost := newestOf(runs)
	calm := advice.FromRuns(table, undisturbed(runs))
	for i, m := range advice.FromRuns(table, runs) {
		v := Verdict{Machine: m.Name}
		var judged []use
		var withheld []string
		for k, u := range usesOf(calm[i]) {
			if len(u.aspects) < len(usesOf(m)[k].aspects) {
				withheld = append(withheld, u.name)
			} else {
				judged = append(judged, u)
			}
		}
		v.Good, v.Why = verdictOn(judged, calm[i])
		if len(withheld) > 0 {
			v.Withheld = fmt.Sprintf("no verdict for %s, because the measurements were disturbed%s. Measure again when the machine is idle.",
				strings.Join(withheld, " and "), cause(byHost[m.Name]))
		}
		all = append(all, v)
	}
	return all
}

// use is something that a machine may be good for.
type use struct {
	name    string
	aspects []aspect // those that were measured
}

func usesOf(m advice.Machine) []use {
	usual := advice.Usual()
	of := func(what, unit string, mine, typical advice.Figure, lowerIsBetter bool) []aspect {
		if mine.Origin != advice.Measured || mine.Value <= 0 {
			return nil
		}
		a := aspect{fmt.Sprintf("%s %s%s; %s is typical for a small VM", what, number(mine.Value), unit, number(typical.Value)), mine.Value / typical.Value}
		if lowerIsBetter {
			a.factor = 1 / a.factor
		}
		return []aspect{a}
	}
	points := func(f advice.Figure) advice.Figure { f.Value *= advice.ReferenceScore; return f }
	return []use{
		{"files", slices.Concat(of("it writes", " MB/s", m.DiskWrite, usual.DiskWrite, false), of("fsync takes", " ms", m.Fsync, usual.Fsync, true),
			of("the network moves", " MB/s", m.Net, usual.Net, false))},
		{"builds", of("a processor has", " points", points(m.Speed), points(usual.Speed), false)},
	}
}

func verdictOn(uses []use, m advice.Machine) (verdict, why string) {
	by := map[string][]string{}
	var reason aspect
	for _, u := range uses {
		if len(u.aspects) == 0 {
			continue
		}
		product := 1.0
		for _, a := range u.aspects {
			product *= a.factor
			if reason.what == "" || math.Abs(math.Log(a.factor)) > math.Abs(math.Log(reason.factor)) {
				reason = a
			}
		}
		word := "fine"
		switch mean := math.Pow(product, 1/float64(len(u.aspects))); {
		case mean >= fastFrom:
			word = "fast"
		case mean <= slowFrom:
			word = "slow"
		}
		by[word] = append(by[word], u.name)
	}
	var words []string
	for _, word := range []string{"fast", "fine", "slow"} {
		if len(by[word]) > 0 {
			words = append(words, word+" for "+strings.Join(by[word], " and "))
		}
	}
	if len(words) == 0 {
		return "", ""
	}
	why = upper(reason.what) + "."
	if m.Baseline.Value < 1 && m.Baseline.Value > 0 {
		why += fmt.Sprintf(" Once its credits are spent, %s %% of each processor are left.", number(100*m.Baseline.Value))
	}
	return strings.Join(words, ", ") + ".", why
}

// oneCurrency returns the unit in which all amounts of a report are: as asked for, else that of all
// machines, else dollars.
func oneCurrency(u advice.Unit, machines map[string]advice.Machine) advice.Unit {
	if u.Currency != "" || u.Month.Amount > 0 {
		return u
	}
	for _, m := range machines {
		if m.Monthly == nil {
			continue
		}
		if u.Currency != "" && u.Currency != m.Monthly.Currency {
			u.Currency = "USD"
			return u
		}
		u.Currency = m.Monthly.Currency
	}
	return u
}
