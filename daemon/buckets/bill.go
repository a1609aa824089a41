// The estimate of a bucket's bill. It prices what the bucket was seen to hold, never less than the
// present files, and says so early what locks and a least storage time will add.

package buckets

import (
	"context"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/meta"
)

// renewedDays is for how long beyond the reach a deleted object stays, on average, once its lock
// was renewed.
const renewedDays = 16

var builtinPrices = sync.OnceValues(advice.Builtin)

// terms returns for how long the bucket bills deleted objects.
func (c *Config) terms() (t BillingTerms) {
	if l := &c.Lock; l.Uploads.Mode != "" {
		betweenPasses := min(max(l.Uploads.Period()-l.ahead(dueDays), day), (passDays-dueDays)*day)
		t.Locked, t.Renewed = l.Uploads.Period()+betweenPasses/2, l.ahead(renewedDays)
	}
	if c.Prices == nil {
		return t
	}
	days := c.Prices.LeastDays
	if table, err := builtinPrices(); err == nil && days == 0 { // an older program may have stored them
		known, _ := table.Find(c.Prices.Name())
		days = known.LeastDays
	}
	t.Least = time.Duration(days * float64(day))
	return t
}

func (t *Table) mark(m *honeyant.Map, l Accounts, id honeyant.StoreID) SizeSample {
	store, _ := m.Store(id)
	return SizeSample{At: t.now(id).Truncate(time.Second), Uploaded: l[id].Uploaded, Stored: store.Used}
}

// AddBill adds to a bucket's status what it holds, its usage, and the prices of both.
func (t *Table) AddBill(ctx context.Context, d meta.Doer, m *honeyant.Map, l Accounts, c *Config, b *api.BucketStatus) error {
	r, err := loadSize(ctx, d, c.Store)
	if err != nil {
		return err
	}
	now, account := t.mark(m, l, c.Store), l.at(m, c.Store, t.now(c.Store))
	b.Usage, b.Holdings = account.Usage, r.Estimate(now, c.terms())
	if c.Prices == nil {
		return nil
	}
	billed, expected := float64(max(now.Stored, b.Holdings.BilledBytes))/1e9, float64(max(now.Stored, b.Holdings.ExpectedBytes))/1e9
	b.Plan, b.Cost = c.Prices.Name(), new(c.Prices.BucketCost(billed, account.Usage))
	month, known := account.Projected()
	if known {
		b.Projected = new(c.Prices.BucketCost(expected, month))
	}
	b.Lasting = new(c.Prices.BucketCost(expected, r.Lasting(month)))
	return nil
}
