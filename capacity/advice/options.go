package advice

import (
	"slices"

	"github.com/honeyant/honeyant"
)

// Account is a bucket that a colony pays for, with this month's usage.
type Account struct {
	Offer  *Offer // nil: its prices are unknown
	GB     float64
	Usage  honeyant.BucketUsage
	Linked bool
}

func (a Account) cost() *Money {
	switch {
	case a.Offer == nil:
		return nil
	case a.Linked:
		return new(a.Offer.UsageCost(a.Usage).Total)
	}
	return new(a.Offer.BucketCost(a.GB, a.Usage).Total)
}

// Option is a way to store a colony's data, with the machines that it needs. A price is nil if a
// part of it is unknown.
type Option struct {
	Key         string   `json:"key"`
	Title       string   `json:"title"`
	DiskGB      float64  `json:"disk_gb"`
	BucketGB    float64  `json:"bucket_gb"`
	BucketPlan  string   `json:"bucket_plan,omitempty"` // of an estimate
	Machines    int      `json:"machines"`              // 0: no plan of the price table is large enough
	Add         []string `json:"add,omitempty"`         // "2× lightsail/nano"
	Drop        []string `json:"drop,omitempty"`
	MachineCost *Money   `json:"machines_monthly,omitempty"`
	BucketCost  *Money   `json:"buckets_monthly,omitempty"`
	Monthly     *Money   `json:"monthly,omitempty"`
	// Saves is set for the one option that is worth a change, if there is one.
	Saves *Money `json:"saves_a_month,omitempty"`
}

// storage is what an option needs.
type storage struct {
	diskGB   float64
	live     float64 // share of diskGB that needs machines: the trash gives way
	copies   int     // on machines
	accounts []Account
	plan     string
}

// Options compares a colony's present settings with each other placement, and with doing without
// compression, the disk cache and the trash.
func Options(t *Table, fleet []Machine, d Data, accounts []Account, s Setting) []Option {
	d.Compression, d.Copies = max(1, d.Compression), max(2, d.Copies)
	var all []Option
	add := func(key, title string, need storage) {
		o := need.option(t, fleet, s)
		o.Key, o.Title = key, title
		all = append(all, o)
	}
	now := storage{diskGB: d.DiskGB, live: d.LiveShare(), copies: max(1, d.DiskCopies), accounts: accounts}
	add("present", "present settings", now)

	links := slices.DeleteFunc(slices.Clone(accounts), func(a Account) bool { return !a.Linked })
	placed := func(c Colony) storage {
		need := storage{diskGB: d.FilesGB * c.onMachines() * c.perByte() / d.Compression, live: now.live, copies: max(1, c.Copies), accounts: links}
		if c.usesBucket() {
			gb, usage := c.bucketUse()
			need.accounts, need.plan = append(slices.Clone(links), Account{Offer: &c.Bucket.Offer, GB: gb, Usage: usage}), c.Bucket.Offer.Name()
		}
		return need
	}
	base := Colony{Way: WaySpread, Copies: d.Copies, StoredGB: d.FilesGB, data: d}
	add(string(WaySpread), base.keep()+" on machines", placed(base))
	if offer := bucketFor(t, accounts, d.FilesGB); offer != nil {
		for _, l := range bucketLayouts(base, BucketOf(*offer)) {
			if l.colony.Way == WayBucket {
				l.title = "all in a bucket"
			}
			add(string(l.colony.Way), l.title, placed(l.colony))
		}
	}
	markBest(all)

	uncompressed := now
	uncompressed.diskGB *= d.Compression
	add("no-compression", "no compression", uncompressed)
	add("no-cache", "no disk cache", now.withDownloads(d.Cache.BucketHits))
	add("no-trash", "no trash", now.withoutTrash())
	return all
}

// markBest looks for a placement that saves machines and money compared with the first option. One
// that waits more for a bucket must be cheaper by a twentieth again.
func markBest(all []Option) {
	now, best := &all[0], &all[0]
	if now.Monthly == nil {
		return
	}
	for _, way := range []Way{WaySpread, WayTier, WayMirror, WayBucket} {
		for i, o := range all {
			if o.Key == string(way) && o.Monthly != nil && o.Monthly.Amount < 0.95*best.Monthly.Amount && o.MachineCost.Amount < now.MachineCost.Amount {
				best = &all[i]
			}
		}
	}
	if best != now {
		best.Saves = &Money{Amount: now.Monthly.Amount - best.Monthly.Amount, Currency: now.Monthly.Currency}
	}
}

// bucketFor returns the offer of a bucket that the colony has, or else the cheapest.
func bucketFor(t *Table, accounts []Account, gb float64) *Offer {
	for _, a := range accounts {
		if !a.Linked && a.Offer != nil && (a.Offer.ByTheGB() || a.Offer.DiskGB >= gb) {
			return a.Offer
		}
	}
	return t.CheapestBucket(gb)
}

// withDownloads shares further downloads among the buckets as their present ones are.
func (need storage) withDownloads(bytes int64) storage {
	total := 0.0
	for _, a := range need.accounts {
		total += float64(a.Usage.Downloaded + 1)
	}
	need.accounts = slices.Clone(need.accounts)
	for i, a := range need.accounts {
		need.accounts[i].Usage = a.Usage.Plus(monthlyUsage(0, float64(bytes)/1e9*float64(a.Usage.Downloaded+1)/total))
	}
	return need
}

func (need storage) withoutTrash() storage {
	need.accounts = slices.Clone(need.accounts)
	for i := range need.accounts {
		need.accounts[i].GB *= need.live
	}
	need.diskGB, need.live = need.diskGB*need.live, 1
	return need
}

// option fits the fleet to the need, and prices both.
func (need storage) option(t *Table, fleet []Machine, s Setting) Option {
	o := Option{DiskGB: need.diskGB, BucketPlan: need.plan}
	currency := "USD"
	if len(fleet) > 0 && fleet[0].Monthly != nil {
		currency = fleet[0].Monthly.Currency
	}
	var machines, buckets []*Money
	for _, a := range need.accounts {
		o.BucketGB += a.GB
		buckets = append(buckets, a.cost())
	}
	o.BucketCost = s.sum(currency, buckets)
	if gb := neededRoom(fleet, need.diskGB*need.live/float64(need.copies), need.copies); room(fleet, need.copies) >= gb {
		fleet, o.Drop = shrink(t.Rates, fleet, gb, need.copies)
	} else if added := grow(t, fleet, gb, need.copies, mostAdded); added != nil {
		fleet, o.Add = slices.Concat(fleet, added), made(added)
	} else {
		return o
	}
	for _, m := range fleet {
		machines = append(machines, m.Monthly)
	}
	o.Machines, o.MachineCost, o.Monthly = len(fleet), s.sum(currency, machines), s.sum(currency, slices.Concat(machines, buckets))
	return o
}

// sum adds up prices in the setting's unit, or else in currency. It returns nil if one is unknown.
func (s Setting) sum(currency string, prices []*Money) *Money {
	total := Money{Currency: currency}
	for _, price := range prices {
		if price == nil {
			return nil
		}
		same, err := s.Rates.Convert(*price, currency)
		if err != nil {
			return nil
		}
		total.Amount += same.Amount
	}
	total, err := s.Unit.Of(total)
	if err != nil {
		return nil
	}
	return &total
}
