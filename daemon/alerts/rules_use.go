package alerts

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/internal/human"
)

// Limits of what is used up. Of a pair, the second ends what the first began.
const (
	stolenBegin = 0.25
	stolenEnd   = 0.08

	idleHolds = 1 << 30 // bytes: a machine that stores more is no idle machine, whatever it does

	trafficEarly = 0.8
)

// stolen is about processor time that the host keeps back: what a small VM sees of spent burst
// credits.
func (v *view) stolen(m *Machine) {
	key := "steal/" + m.ID.String()
	if m.State != honeyant.NodeUp || m.Facts == nil {
		v.add(Finding{Key: key, Keep: true})
		return
	}
	share := m.Habits.Stolen
	if share < stolenEnd || share < stolenBegin && !v.standing(key) {
		return
	}
	f := Finding{Key: key, Level: Warning, Hold: 20 * time.Second, Quiet: 10 * time.Minute, Repeat: day,
		Over:  fmt.Sprintf("%s is no longer throttled.", m.displayName()),
		Title: fmt.Sprintf("The processors of %s are throttled.", m.displayName()),
		Cause: fmt.Sprintf("The host withholds %s of the processor time it needs. On a burstable plan, this means its credits are spent.", percent(share)),
		Do:    "Find the load with top and reduce it until credits recover, or choose a plan without this limit: honeyant price"}
	v.add(f)
}

// idle is about a machine that was rented and forgotten.
func (v *view) idle(m *Machine) {
	key, limit := "idle/"+m.ID.String(), v.set.idle()
	if limit < 0 {
		return
	}
	if m.State != honeyant.NodeUp || m.Facts == nil {
		v.add(Finding{Key: key, Keep: true})
		return
	}
	var holds int64
	for _, s := range m.Stores {
		holds += s.Used
	}
	if m.Habits.Idle < limit || holds >= idleHolds {
		return
	}
	cost := "."
	if p := v.set.plan(m); p.Monthly.Amount > 0 {
		from, until := monthOf(v.Now)
		c := advice.Money{Amount: p.Monthly.Amount * float64(m.Habits.Idle) / float64(until.Sub(from)), Currency: p.Monthly.Currency}
		cost = fmt.Sprintf(", and has cost %s meanwhile.", c)
	}
	v.add(Finding{Key: key, Level: Notice, Repeat: 7 * day, Over: m.displayName() + " is in use again.",
		Title: fmt.Sprintf("%s has been idle for %s%s", m.displayName(), human.About(m.Habits.Idle), cost),
		Cause: fmt.Sprintf("It had almost no load or traffic, and it stores only %s.", human.Size(holds)),
		Do:    fmt.Sprintf("If it was forgotten: honeyant node drain %s && honeyant node remove %s, then delete it at its provider. If it is meant to wait: honeyant alerts set idle=off", m.ID, m.ID)})
}

// traffic is about metered bytes.
func (v *view) traffic(m *Machine) {
	limit, whose := v.set.Traffic, "your limit"
	sent, how := m.Habits.Sent, "sent"
	if limit == 0 {
		p := v.set.plan(m)
		limit, whose = p.Traffic, "what "+p.Name+" includes"
		if p.Incoming {
			sent, how = sent+m.Habits.Received, "sent and received"
		}
	}
	if limit <= 0 || float64(sent) < trafficEarly*float64(limit) {
		return
	}
	f := Finding{Key: "traffic/" + m.ID.String() + "/" + v.Now.UTC().Format(monthFormat), Level: Warning, Stage: 1, Repeat: 7 * day,
		Title: fmt.Sprintf("%s has %s %s this month: %s of %s.", m.displayName(), how, human.Billed(sent), percent(float64(sent)/float64(limit)), whose),
		Cause: fmt.Sprintf("%s are included; more may be billed. This count includes traffic within the colony, which some providers do not charge for.", human.Billed(limit)),
		Do:    "Find the source on that machine (honeyant gateway ps, iftop), or raise the limit: honeyant alerts set traffic=2TB"}
	if sent > limit {
		f.Stage = 2
	}
	v.add(f)
}

// monthOf returns the month of a moment, by UTC, as providers reckon.
func monthOf(t time.Time) (from, until time.Time) {
	t = t.UTC()
	from = time.Date(t.Year(), t.Month(), 1, 0, 0, 0, 0, time.UTC)
	return from, from.AddDate(0, 1, 0)
}

// Bill is what the machines cost in the present month.
type Bill struct {
	Spent    advice.Money `json:"spent"`    // so far
	Expected advice.Money `json:"expected"` // at the month's end, if the machines stay
	Monthly  advice.Money `json:"monthly"`  // in a whole month with the machines of now
	Each     []string     `json:"each"`     // in words
	Unknown  []string     `json:"unknown"`  // machines without a known price
}

// BillOf reckons up the month in a currency.
func BillOf(s *Snapshot, set *Settings, currency string) Bill {
	from, until := monthOf(s.Now)
	none := advice.Money{Currency: currency}
	b := Bill{Spent: none, Expected: none, Monthly: none, Each: []string{}, Unknown: []string{}}
	charge := func(name string, p Plan, since, end time.Time) {
		price, err := s.Rates.Convert(p.Monthly, currency)
		if !p.known() || err != nil {
			b.Unknown = append(b.Unknown, name)
			return
		}
		if since.Before(from) {
			since = from
		}
		part := func(to time.Time) float64 {
			return price.Amount * max(0, float64(to.Sub(since))) / float64(until.Sub(from))
		}
		b.Spent.Amount += part(minTime(s.Now, end))
		b.Expected.Amount += part(end)
		if !end.Before(until) {
			b.Monthly.Amount += price.Amount
			b.Each = append(b.Each, fmt.Sprintf("%s %s", name, price))
			return
		}
		b.Each = append(b.Each, fmt.Sprintf("%s, until it was removed, %s", name, advice.Money{Amount: part(end), Currency: currency}))
	}
	for i := range s.Machines {
		if m := &s.Machines[i]; !m.Laptop { // nobody rents it, whatever all= says
			charge(m.displayName(), set.plan(m), m.Habits.Since, until)
		}
	}
	for _, f := range s.Former {
		if f.Until.After(from) {
			charge(f.Name, f.Plan, f.From, f.Until)
		}
	}
	b.addBuckets(s)
	return b
}

func minTime(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// budget is about what the machines cost this month: as soon as it can be foreseen, and when it has
// come.
func (v *view) budget() {
	limit := v.set.Budget
	if limit.Amount <= 0 {
		return
	}
	b := BillOf(v.Snapshot, v.set, limit.Currency)
	most := max(b.Expected.Amount, b.Monthly.Amount)
	if most <= limit.Amount {
		return
	}
	what, save := "machines", "Drop a machine (honeyant plan on any of them suggests which)"
	if len(v.Buckets) > 0 {
		what, save = "machines and buckets", "Compare the options with honeyant plan on any machine of the colony"
	}
	f := Finding{Key: "budget/" + v.Now.UTC().Format(monthFormat), Level: Warning, Stage: 1, Repeat: 7 * day, Over: "The " + what + " stay within the month's budget again.",
		Title: fmt.Sprintf("The %s cost %s a month: more than the budget of %s.", what, b.Monthly, limit),
		Cause: fmt.Sprintf("Each month: %s. This month has cost %s so far", strings.Join(firstOf(b.Each), ", "), b.Spent),
		Do:    fmt.Sprintf("%s, or raise the budget: honeyant alerts set budget=%.0f%s", save, math.Ceil(most), limit.Currency)}
	if b.Monthly.Amount <= limit.Amount {
		f.Title = fmt.Sprintf("This month's %s will cost %s: more than the budget of %s.", what, b.Expected, limit)
	}
	_, until := monthOf(v.Now)
	switch left := limit.Amount - b.Spent.Amount; {
	case left < 0:
		f.Stage, f.Title = 2, fmt.Sprintf("This month's %s have cost %s already: more than the budget of %s.", what, b.Spent, limit)
		f.Cause += "."
	case b.Expected.Amount > limit.Amount:
		pace := (b.Expected.Amount - b.Spent.Amount) / float64(until.Sub(v.Now))
		f.Cause += fmt.Sprintf("; the budget is spent on %s.", v.Now.Add(time.Duration(left/pace)).Format(dayFormat))
	default:
		f.Cause += fmt.Sprintf(", and stays within the budget with %s; the next one will not.", b.Expected)
	}
	if len(b.Unknown) > 0 {
		f.Cause += " Not counted, since their prices are unknown: " + strings.Join(firstOf(b.Unknown), ", ") + "."
	}
	v.explainChurn(&f, b.Monthly)
	v.add(f)
}

// firstOf shortens a list for a message.
func firstOf(list []string) []string {
	const most = 8
	if len(list) <= most {
		return list
	}
	return append(list[:most:most], fmt.Sprintf("%d more", len(list)-most))
}
