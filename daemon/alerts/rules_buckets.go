package alerts

import (
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
)

// Bucket is a bucket that the colony uses as a store. A linked one has only Name and Cost.
type Bucket struct {
	Store               honeyant.StoreID
	Name, URL, Endpoint string
	Problem             string
	MovingFrom          string          // the former location, while it is still needed
	Trial               bool            // the colony is a trial restore
	Overtaken           bool            // it has a backup from another copy of the colony
	SparedUntil         time.Time       // it was taken back, and keeps that copy's data so long
	ReadOnly            bool            // the restore could not write there
	Lock                BucketLock      // its Object Lock
	Unreadable          bool            // the problem affects data that is nowhere else
	Behind              bool            // it lacks the newest backup
	Unconfirmed         bool            // old objects are kept after a restore or promotion
	Cost                *api.BucketCost // of this month; nil without prices
	Lasting             *api.BucketCost // of a month, once the pace has had its effect; may be nil
	Holdings            honeyant.BucketHoldings
	Clock               time.Time // its server's time now; zero: not known
}

// address returns the arguments that name a bucket in a command.
func (b *Bucket) address() string {
	if b.Endpoint == "" {
		return b.URL
	}
	return b.URL + " --endpoint " + b.Endpoint
}

func (v *view) buckets() {
	for _, b := range v.Buckets {
		v.bucketLock(&b)
		v.otherCopy(&b)
		if b.Overtaken && !b.Unreadable {
			continue // the rest follows from it, and its advice would mislead
		}
		if b.Trial {
			v.add(Finding{Key: "trial/" + b.Store.String(), Level: Notice, Shown: true,
				Title: fmt.Sprintf("This colony is a trial restore, and only reads bucket %s.", b.Name),
				Do:    "Check your files, then delete this colony. To replace the original, restore again without --trial."})
		}
		if b.MovingFrom != "" {
			v.add(Finding{Key: "moving/" + b.Store.String(), Level: Notice, Shown: true,
				Title: fmt.Sprintf("Bucket %s is fetching what its copy lacks from %s.", b.Name, b.MovingFrom),
				Do:    "Keep the old bucket and its key until this notice ends. If it is gone, run honeyant store add again."})
		}
		if b.Unconfirmed && !b.onlyRead() {
			v.add(Finding{Key: "unconfirmed/" + b.Store.String(), Level: Notice, Shown: true,
				Title: fmt.Sprintf("Bucket %s keeps all objects from before the last restore or promotion.", b.Name),
				Do:    "If your files are all there, let it delete unused ones: honeyant fsck --confirm-incarnation"})
		}
		if b.Behind && !b.onlyRead() {
			v.add(Finding{Key: "behind/" + b.Store.String(), Level: Warning, Hold: 3 * time.Hour, Repeat: day,
				Title: fmt.Sprintf("Bucket %s lacks the newest metadata backup.", b.Name), Over: fmt.Sprintf("Bucket %s has the newest backup again.", b.Name),
				Cause: "A restore from it would lose more than usual, and deleted data stays there.", Do: "Run honeyant backup now, and check the leader's log."})
		}
		if b.Problem == "" {
			continue
		}
		f := Finding{Key: "bucket/" + b.Store.String(), Level: Warning, Effect: Weaker, Hold: time.Minute, Repeat: day,
			Title: fmt.Sprintf("Bucket %s does not work.", b.Name), Over: fmt.Sprintf("Bucket %s works again.", b.Name), Cause: b.Problem + ".",
			Do: "Check it at the provider. To test it, replace its key or repair it: honeyant store add " + b.address()}
		if b.Unreadable {
			f.Level, f.Effect = Critical, Unreadable
		}
		v.add(f)
	}
}

// addBuckets adds the buckets to the bill: storage at its present size, and requests and egress so
// far. These come in bursts, so only what lasts is extrapolated.
func (b *Bill) addBuckets(s *Snapshot) {
	from, until := monthOf(s.Now)
	elapsed := float64(s.Now.Sub(from)) / float64(until.Sub(from))
	for _, one := range s.Buckets {
		name := "bucket " + one.Name
		if one.Cost == nil {
			b.Unknown = append(b.Unknown, name)
			continue
		}
		rate, err := s.Rates.Convert(advice.Money{Amount: 1, Currency: one.Cost.Total.Currency}, b.Spent.Currency)
		if err != nil {
			b.Unknown = append(b.Unknown, name)
			continue
		}
		total := one.Cost.Total.Amount * rate.Amount
		spent := total - (1-elapsed)*one.Cost.Storage.Amount*rate.Amount
		expected := total
		if one.Lasting != nil {
			lasting := one.Lasting.Total.Amount * rate.Amount
			expected = max(total, spent+(1-elapsed)*lasting)
			total = max(total, lasting)
		}
		b.Spent.Amount += spent
		b.Expected.Amount += expected
		b.Monthly.Amount += total
		b.Each = append(b.Each, fmt.Sprintf("%s %s", name, advice.Money{Amount: total, Currency: rate.Currency}.Rounded()))
	}
}
