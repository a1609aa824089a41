package buckets_test

import (
	"context"
	"log/slog"
	"math"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta/setting"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/objects"
)

const billedObject = 10_000 // bytes

// till counts what the server gets, as its provider would.
type till struct {
	http.RoundTripper
	mu      sync.Mutex
	month   time.Month
	usage   bucket.Usage
	uploads map[string]time.Time
}

func (t *till) RoundTrip(r *http.Request) (*http.Response, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if month := time.Now().UTC().Month(); month != t.month {
		t.month, t.usage = month, bucket.Usage{}
	}
	switch q := r.URL.Query(); {
	case r.Method == http.MethodDelete:
		t.usage.Deletes++
	case r.Method == http.MethodPut && !q.Has("retention"):
		t.uploads[r.URL.Path] = time.Now()
		t.usage.Uploaded += r.ContentLength
		fallthrough
	case r.Method == http.MethodPut, q.Has("versions"), q.Has("list-type"):
		t.usage.Writes++
	default:
		t.usage.Reads++
	}
	return t.RoundTripper.RoundTrip(r)
}

// billRig is a leader that runs its jobs and its report once an hour.
type billRig struct {
	*lockRig
	till   *till
	jobs   []worker.Job
	prices advice.Offer
	stored int64
	made   uint64
}

func withBill(t *testing.T, locked bool, leastDays float64, test func(*billRig)) {
	withLock(t, func(l *lockRig) {
		if !locked {
			l.s3 = buckettest.New()
			l.direct = l.s3.Client("c/")
		}
		r := &billRig{lockRig: l, till: &till{RoundTripper: l.s3, uploads: map[string]time.Time{}}}
		r.prices = advice.Offer{Kind: api.KindBucket, Monthly: advice.Money{Amount: 1e9, Currency: "USD"}, LeastDays: leastDays} // a dollar a byte
		r.table = buckets.New(buckets.Options{Meta: r, Map: r.usedMap, Transport: r.till, Log: slog.New(slog.DiscardHandler),
			Vault: func(context.Context) (*cluster.Vault, error) { return r.ca.Vault() }})
		r.jobs = []worker.Job{r.table.LockJob(r), r.table.BillJob(nil)}
		var err error
		r.id, err = r.table.Add(r.Context(), r, api.BucketRequest{Location: r.direct.Location(), Credentials: buckettest.Credentials, Prices: &r.prices})
		r.must(err)
		test(r)
	})
}

func (r *billRig) usedMap() *honeyant.Map {
	m := r.theMap()
	for i := range m.Stores {
		m.Stores[i].Used = r.stored
	}
	return m
}

func (r *billRig) upload() objects.Name {
	r.made++
	id := honeyant.NewChunkID(1, 1, r.made)
	generation, err := r.store().Put(r.Context(), id, chunk.SumOf(id, make([]byte, billedObject)), func(p []byte) error {
		clear(p)
		return nil
	}, false)
	r.must(err)
	return objects.Name{ID: id, Generation: generation}
}

func (r *billRig) report() {
	ctx, cancel := context.WithTimeout(r.Context(), 15*time.Second)
	defer cancel()
	r.table.Run(ctx)
}

func (r *billRig) hour() { r.pass(time.Hour) }

func (r *billRig) pass(d time.Duration) {
	next := time.After(d)
	r.report()
	for _, job := range r.jobs {
		_, err := job.Run(r.Context(), nil)
		r.must(err)
	}
	r.report()
	<-next
}

func (r *billRig) status() (b api.BucketStatus) {
	ledger, err := buckets.LoadLedger(r.Context(), r)
	r.must(err)
	r.must(r.table.AddBill(r.Context(), r, r.usedMap(), ledger, r.config(), &b))
	return b
}

// billed returns the bytes that the provider charges for.
func (r *billRig) billed(locked bool) (bytes float64) {
	if locked {
		for _, h := range buckettest.Histories(r, r.direct) {
			for _, v := range h {
				bytes += float64(v.Size)
			}
		}
		return bytes
	}
	for path, at := range r.till.uploads {
		if data, there := r.s3.Get(path[len("/"+buckettest.Name+"/"):]); there {
			bytes += float64(len(data))
		} else if strings.Contains(path, objects.Chunks) && time.Since(at).Hours() < 24*r.prices.LeastDays {
			bytes += billedObject
		}
	}
	return bytes
}

func within(got, want, share float64) bool { return math.Abs(got-want) <= share*want }

// One file is rewritten at each step, and every 24th version is kept for a week.
func TestEstimateMatchesTheBillOverWeeks(t *testing.T) {
	every := time.Hour
	if testing.Short() {
		every = 6 * time.Hour
	}
	for name, c := range map[string]struct {
		locked    bool
		leastDays float64
	}{"Object Lock": {true, 0}, "a least storage time": {false, 20}, "neither": {}} {
		t.Run(name, func(t *testing.T) {
			withBill(t, c.locked, c.leastDays, func(r *billRig) {
				var kept []objects.Name
				var forecast float64
				present := r.upload()
				r.stored = billedObject
				r.hour()
				for step := range int(35 * day / every) {
					gone := present
					present = r.upload()
					if step%24 == 0 {
						kept = append(kept, gone)
						gone = objects.Name{}
					}
					if len(kept) > int(7*day/(24*every)) {
						gone, kept = kept[0], kept[1:]
					}
					if gone != (objects.Name{}) {
						r.must(r.store().Delete(r.Context(), gone))
					}
					r.pass(every)
					if step == 2 {
						forecast = r.status().Lasting.Storage.Amount
					}
					if step%29 != 5 {
						continue
					}
					b, want := r.status(), r.billed(c.locked)
					if !within(b.Cost.Storage.Amount, want, 0.1) {
						t.Fatalf("step %d: %.0f bytes are billed, and status says %v: %+v", step, want, b.Cost, b.Holdings)
					}
					got, real := b.Usage, r.till.usage
					if got.Writes != real.Writes || got.Reads != real.Reads || got.Deletes != real.Deletes || got.Uploaded != real.Uploaded {
						t.Fatalf("step %d: the server got %+v, and status says %+v", step, real, got)
					}
				}
				want, late := r.billed(c.locked), r.status().Lasting.Storage.Amount
				t.Logf("%.0f bytes are billed; forecast after three steps %.0f, at the end %.0f", want, forecast, late)
				if (c.locked || c.leastDays > 0) && !within(forecast, want, 0.15) || !within(late, want, 0.15) {
					t.Error("the forecast is too far off")
				}
			})
		})
	}
}

func TestFirstCopyIsNoPace(t *testing.T) {
	withBill(t, true, 90, func(r *billRig) {
		for range 6 {
			for range 20 {
				r.upload()
				r.stored += billedObject
			}
			r.hour()
			if b := r.status(); !within(b.Lasting.Storage.Amount, float64(r.stored), 1.5) {
				t.Fatalf("%d bytes are stored: %+v", r.stored, b.Holdings)
			}
		}
	})
}

func TestNightlyJobIsKnownAfterDays(t *testing.T) {
	withBill(t, true, 0, func(r *billRig) {
		for hour := range 50 {
			if hour%24 == 3 {
				r.must(r.store().Delete(r.Context(), r.upload()))
			}
			r.hour()
		}
		if h := r.status().Holdings; !within(float64(h.ReplacedPerDay), billedObject, 0.1) || h.ExpectedBytes < 11*billedObject {
			t.Errorf("%+v", h)
		}
	})
}

// The colony lists no file there any more, as after a wipe.
func TestHiddenVersionsAreCounted(t *testing.T) {
	withBill(t, true, 0, func(r *billRig) {
		for range 10 {
			r.must(r.direct.Delete(r.Context(), r.upload().Key()))
		}
		r.must(setting.UpdateJSON(r.Context(), r, "buckets", func(all *buckets.Configs) { (*all)[0].ReadOnly = true }))
		r.hour()
		if h := r.status().Holdings; !within(float64(h.HiddenBytes), 10*billedObject, 0.05) {
			t.Errorf("%+v", h)
		}
	})
}

func TestBillOutlivesOldDataAndAWrongClock(t *testing.T) {
	withBill(t, true, 0, func(r *billRig) {
		r.must(setting.UpdateJSON(r.Context(), r, "buckets", func(all *buckets.Configs) {
			(*all)[0].Prices.Provider, (*all)[0].Prices.Plan = "wasabi", "hot" // without least_days
		}))
		r.upload()
		r.hour()
		future := buckets.SizeSample{At: time.Now().Add(3650 * day)}
		r.must(buckets.UpdateSize(r.Context(), r, r.id, func(h *buckets.SizeRecord) { h.Listing.SizeSample, h.Hours = future, []buckets.SizeSample{future} }))
		r.must(setting.UpdateJSON(r.Context(), r, "buckets.usage", func(l *buckets.Accounts) { (*l)[r.id] = buckets.Account{Month: "2099-01"} }))
		for range 3 {
			r.upload()
			r.hour()
		}
		ledger, err := buckets.LoadLedger(r.Context(), r)
		r.must(err)
		h := r.status().Holdings
		if h.Listed.After(time.Now()) || h.ReplacedPerDay == 0 || h.BilledDays != 90 || ledger[r.id].Month != time.Now().UTC().Format("2006-01") {
			t.Errorf("%+v, %+v", h, ledger)
		}
	})
}
