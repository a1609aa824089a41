package report

import (
	"fmt"
	"math"
	"strings"

	"github.com/honeyant/honeyant/advice"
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

// machineVerdict says what a machine is good for, and why, beside what is usual for a small VM; it
// needs no second machine.
func machineVerdict(m advice.Machine) (verdict, why string) {
	usual := advice.Usual()
	of := func(what, unit string, mine, typical advice.Figure, lowerIsBetter bool) (aspect, bool) {
		if mine.Origin != advice.Measured || mine.Value <= 0 {
			return aspect{}, false
		}
		a := aspect{fmt.Sprintf("%s %s%s; %s is typical for a small VM", what, number(mine.Value), unit, number(typical.Value)), mine.Value / typical.Value}
		if lowerIsBetter {
			a.factor = 1 / a.factor
		}
		return a, true
	}
	points := func(f advice.Figure) advice.Figure { f.Value *= advice.ReferenceScore; return f }
	uses := []struct {
		name    string
		aspects []aspect
	}{{name: "files"}, {name: "builds"}}
	add := func(use int, a aspect, ok bool) {
		if ok {
			uses[use].aspects = append(uses[use].aspects, a)
		}
	}
	a, ok := of("it writes", " MB/s", m.DiskWrite, usual.DiskWrite, false)
	add(0, a, ok)
	a, ok = of("fsync takes", " ms", m.Fsync, usual.Fsync, true)
	add(0, a, ok)
	a, ok = of("the network moves", " MB/s", m.Net, usual.Net, false)
	add(0, a, ok)
	a, ok = of("a processor has", " points", points(m.Speed), points(usual.Speed), false)
	add(1, a, ok)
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
