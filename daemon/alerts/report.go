package alerts

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
)

// Report is what `honeyant alerts --json` prints.
type Report struct {
	Alerts    []Alert         `json:"alerts"`         // that stand, the oldest first
	Told      []Message       `json:"told"`           // of late, the newest first
	Ways      []WayStatus     `json:"ways"`           // empty: only the log is told
	Settings  Settings        `json:"settings"`       // as set; zero values are defaults
	Reminders []Reminder      `json:"reminders"`      // still to come
	Bill      *Bill           `json:"bill,omitempty"` // of this month, if any price is known
	Plans     map[string]Plan `json:"machine_plans"`  // by node ID, where a plan or price is known
	Looked    time.Time       `json:"looked"`
}

// WayStatus is a way and how deliveries on it went.
type WayStatus struct {
	Name    string `json:"name"`
	To      string `json:"to"` // the server; the rest of the address may be a password
	Waiting int    `json:"waiting"`
	Post
}

// seen is what the job's last step left for others to read; nothing in it is changed any more.
type seen struct {
	snapshot *Snapshot
	settings *Settings
	alerts   []Alert
	told     []Message
	ways     Ways
	posts    map[string]Post
	waiting  map[string]int
}

func (w *Watcher) publish(s *Snapshot, set *Settings, ways Ways) {
	p := &seen{snapshot: s, settings: set, ways: ways, alerts: slices.Clone(w.state.Alerts), told: slices.Clone(w.state.Told), posts: map[string]Post{}, waiting: map[string]int{}}
	for name, one := range w.state.Posts {
		p.posts[name] = *one
	}
	for _, l := range w.state.Out {
		for _, name := range l.Left {
			p.waiting[name]++
		}
	}
	p.posts[pingWay] = w.ping
	slices.Reverse(p.told)
	if w.seen.Swap(p) == nil {
		close(w.looked)
	}
}

// firstLookWait bounds how long Report waits for a new leader's first check.
const firstLookWait = 5 * time.Second

// Report reports how it stands, with the settings of this moment. Kinds: Unavailable if a new
// leader has not looked within firstLookWait.
func (w *Watcher) Report(ctx context.Context) (Report, error) {
	select {
	case <-w.looked:
	case <-time.After(firstLookWait):
	case <-ctx.Done():
	}
	p := w.seen.Load()
	if p == nil {
		return Report{}, honeyant.E("alerts.Report", honeyant.Unavailable, "", errors.New("the new leader has not checked the colony yet; try again in a few seconds"))
	}
	set, ways, err := w.Settings(ctx)
	if err != nil {
		return Report{}, err
	}
	r := Report{Alerts: append([]Alert{}, p.alerts...), Told: append([]Message{}, p.told...), Ways: []WayStatus{}, Settings: *set, Reminders: []Reminder{}, Looked: p.snapshot.Now}
	for _, name := range WayNames() {
		if address := ways.of(name); address != "" {
			way := WayStatus{Name: name, To: place(address), Waiting: p.waiting[name]}
			if p.ways.of(name) == address {
				way.Post = p.posts[name]
			}
			if at, ok := w.tested.Load(name); ok && at.(time.Time).After(way.Last) {
				way.Last = at.(time.Time)
			}
			r.Ways = append(r.Ways, way)
		}
	}
	for _, one := range set.Reminders {
		if one.At.Add(day).After(time.Now()) {
			r.Reminders = append(r.Reminders, one)
		}
	}
	r.Bill, r.Plans = billFor(p.snapshot, set), map[string]Plan{}
	for i := range p.snapshot.Machines {
		m := &p.snapshot.Machines[i]
		if plan := set.plan(m); plan.known() {
			r.Plans[m.ID.String()] = plan
		}
	}
	return r, nil
}

// billFor returns the month's bill in the currency of the budget, else in that of a plan; nil if no
// price is known.
func billFor(s *Snapshot, set *Settings) *Bill {
	currencies := map[string]bool{}
	for i := range s.Machines {
		if p := set.plan(&s.Machines[i]); p.known() {
			currencies[p.Monthly.Currency] = true
		}
	}
	for _, b := range s.Buckets {
		if b.Cost != nil {
			currencies[b.Cost.Total.Currency] = true
		}
	}
	if len(currencies) == 0 {
		return nil
	}
	currency := set.Budget.Currency
	if currency == "" {
		currency = slices.Min(slices.Collect(maps.Keys(currencies)))
	}
	b := BillOf(s, set, currency)
	return &b
}

// Standing returns the active alerts as of the last check.
func (w *Watcher) Standing() []Alert {
	if p := w.seen.Load(); p != nil {
		return p.alerts
	}
	return nil
}
