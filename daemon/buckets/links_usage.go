package buckets

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
	"github.com/honeyant/honeyant/storage/bucket"
)

const (
	linkUsageSetting = "bucket_links.usage"
	linkMonthFormat  = "2006-01"
	// maxAccounts keeps the ledger within a setting's size. Further buckets are summed by plan.
	maxAccounts = 50

	linkReportAfter   = 10 * time.Second
	linkReportTimeout = 3 * time.Second
)

// billing says what a link's requests cost.
type billing struct {
	Prices *advice.Offer `json:"prices,omitempty"`
	Public bool          `json:"public,omitempty"`
}

func billingFor(req api.LinkRequest, old billing) billing {
	prices := cmp.Or(req.Prices, old.Prices)
	if prices == nil && req.Credentials.AccessKey == "" {
		return billing{Public: true}
	}
	if prices = cmp.Or(prices, req.UsualPrices); prices != nil {
		prices = new(*prices)
		prices.Source, prices.Note = "", "" // settings are small
	}
	return billing{Prices: prices}
}

// meter holds a bucket's usage that this node has not reported yet.
type meter struct {
	bucket.Meter
	billing
}

// account is the usage of one bucket through all its links. It outlasts them, as the bill does.
type account struct {
	Usage bucket.Usage `json:"usage"`
	billing
}

type linkUsageTable struct {
	Month    string             `json:"month"`
	Accounts map[string]account `json:"accounts"`
}

// turn begins a new ledger if the month has ended.
func (l *linkUsageTable) turn() {
	if month := time.Now().UTC().Format(linkMonthFormat); month > l.Month {
		*l = linkUsageTable{month, map[string]account{}}
	}
}

func (l linkUsageTable) add(name string, a account) {
	if _, ok := l.Accounts[name]; !ok && len(l.Accounts) >= maxAccounts {
		if name = "others"; a.Prices != nil {
			name += " at " + a.Prices.Name()
		}
	}
	old := l.Accounts[name]
	if a.Usage = a.Usage.Plus(old.Usage); a.Prices == nil && old.Prices != nil {
		a.billing = old.billing
	}
	l.Accounts[name] = a
}

// LinkUsage returns this month's usage and cost of each linked bucket.
func LinkUsage(ctx context.Context, d meta.Doer) (list []api.LinkUsage, err error) {
	l, err := setting.LoadJSON[linkUsageTable](ctx, d, linkUsageSetting)
	l.turn()
	for _, name := range slices.Sorted(maps.Keys(l.Accounts)) {
		a := l.Accounts[name]
		u := api.LinkUsage{Name: name, Usage: a.Usage, Public: a.Public, Prices: a.Prices}
		if a.Prices != nil {
			u.Cost = new(a.Prices.UsageCost(a.Usage))
		}
		list = append(list, u)
	}
	return list, err
}

// signal returns the channel on which the meters announce usage.
func (t *LinkTable) signal() chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.used == nil {
		t.used, t.meters = make(chan struct{}, 1), map[string]*meter{}
	}
	return t.used
}

// meter returns the meter of a link's bucket.
func (t *LinkTable) meter(r linkRecord) *bucket.Meter {
	name, used := fmt.Sprintf("s3://%s at %s", r.Location.Bucket, r.Location.Host()), t.signal()
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.meters[name]
	if m == nil {
		m = &meter{Meter: bucket.Meter{Added: used}}
		t.meters[name] = m
	}
	if r.Prices != nil || m.Prices == nil {
		m.billing = r.billing
	}
	return &m.Meter
}

// Run reports usage until ctx ends. It sleeps while no link is used.
func (t *LinkTable) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
		case <-t.signal():
		}
		if wait.For(ctx, linkReportAfter) != nil {
			return
		}
		t.Report(ctx)
	}
}

// Report adds this node's usage to the ledger. If that fails, it keeps it for the next report.
func (t *LinkTable) Report(ctx context.Context) {
	taken := map[string]account{}
	t.mu.Lock()
	meters := maps.Clone(t.meters)
	for name, m := range meters {
		if u := m.Take(); u != (bucket.Usage{}) {
			taken[name] = account{u, m.billing}
		}
	}
	t.mu.Unlock()
	if len(taken) > 0 && t.book(ctx, taken) != nil {
		for name, a := range taken {
			meters[name].Add(a.Usage)
		}
	}
}

func (t *LinkTable) book(ctx context.Context, accounts map[string]account) error {
	ctx, cancel := context.WithTimeout(ctx, linkReportTimeout)
	defer cancel()
	return setting.UpdateJSON(ctx, t.Meta, linkUsageSetting, func(l *linkUsageTable) {
		l.turn()
		for name, a := range accounts {
			l.add(name, a)
		}
	})
}
