package sim_test

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/storage/retention"
	"github.com/honeyant/honeyant/test/sim"
)

// withLockedPast runs a test on a colony whose locked bucket has several kept points. files are
// those of the point of the time first.
func withLockedPast(t *testing.T, p buckettest.Provider, test func(f *farColony, first time.Time, files map[string][]byte)) {
	withFar(t, ids(1), nil, func(f *farColony) {
		f.s3.Play(p)
		f.s3.EnableLock(bucket.Retention{Mode: bucket.Compliance, Days: 1})
		f.must(f.Leader().Command("store.add", coldBucket, nil))
		f.start("d", "")
		f.s3.Inject(func(method, key string) (fault buckettest.Fault) {
			if method == http.MethodPut && strings.Contains(key, "backups/") {
				fault.Delay = time.Second
			}
			return fault
		})
		files := f.overwrite()
		f.awaitKept(f.backUpNow)
		first := f.keptPoints()[0].At
		f.overwrite()
		f.awaitKept(f.backUpNow)
		f.s3.Inject(nil)
		test(f, first, files)
	})
}

func (f *farColony) keptPoints() []retention.PointStatus {
	var s retention.Status
	f.must(f.Leader().Command("backup.past", retention.ListRequest{Selectors: true}, &s))
	return s.Points
}

// chosen returns the backup that a restore would take without a warning.
func (f *farColony) chosen(source buckets.Source) (*backup.Found, error) {
	r, err := buckets.Recover(f.TB.Context(), source)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if r.PassedOver != nil {
		return nil, r.PassedOver
	}
	return r.Choose()
}

// expectSelects checks that a listed time takes its point. Only a redated one gets the trust.
func (f *farColony) expectSelects(source buckets.Source, s retention.Selector, number uint32, trusted time.Time) {
	f.TB.Helper()
	source.At, source.Credentials = s.At, buckettest.Reader
	if !s.Redated.IsZero() {
		source.TrustUntil = trusted
	}
	if got, err := f.chosen(source); err != nil || s.At.IsZero() || got.Number != number {
		f.TB.Errorf("%+v of point %d takes %+v: %v", s, number, got, err)
	}
}

// expectListed checks the list from the bucket, and that of the colony.
func (f *farColony) expectListed(source buckets.Source, kept []retention.PointStatus, trusted time.Time) {
	f.TB.Helper()
	r, err := buckets.Scan(f.TB.Context(), source)
	f.must(err)
	defer r.Close()
	listed := map[uint32]bool{}
	for _, b := range r.Backups {
		listed[b.Number] = b.Kept && b.Check(nil) == nil
		f.expectSelects(source, r.Selectors[b], b.Number, trusted)
	}
	for _, p := range kept {
		f.expectSelects(source, p.Selector, p.Number, trusted)
		if !listed[p.Number] {
			f.TB.Errorf("point %d is not among %v", p.Number, listed)
		}
	}
	if len(kept) < 3 {
		f.TB.Errorf("kept are %+v", kept)
	}
}

func (f *farColony) hide(prefix string) {
	sim.Sleep(2 * time.Second)
	for _, key := range f.s3.Keys(prefix) {
		f.must(f.s3.Client("").Delete(f.TB.Context(), key))
	}
}

func TestListedTimesRestoreTheirPoints(t *testing.T) {
	withLockedPast(t, buckettest.Provider{}, func(f *farColony, first time.Time, files map[string][]byte) {
		f.overwrite() // the newest point is no kept one
		kept, source := f.keptPoints(), f.source()
		f.PowerOff(1)
		newest, err := f.chosen(source)
		f.must(err)
		f.expectListed(source, kept, time.Time{})

		// At each moment of a wipe, the newest point is still whole.
		for _, prefix := range []string{"c/chunks/", "c/packs/", "c/backups/", "c/"} {
			f.hide(prefix)
			for _, allow := range []bool{false, true} {
				amid := source
				amid.At, amid.AllowMissing = time.Now(), allow
				if got, err := f.chosen(amid); err != nil || got.Number != newest.Number {
					t.Errorf("without %s: %+v, %v", prefix, got, err)
				}
			}
		}
		sim.Sleep(time.Second)
		buckettest.Spoil(f.TB, f.s3.Client("c/"), true)
		f.expectListed(source, kept, time.Time{})
		source.At, f.files = first, files
		f.readAll(f.Rebuild(source))
	})
}

func TestRestoreFromAServerThatRedates(t *testing.T) {
	withLockedPast(t, buckettest.Provider{Redates: true}, func(f *farColony, first time.Time, files map[string][]byte) {
		ctx, client := f.TB.Context(), f.s3.Client("c/")
		kept, source := f.keptPoints(), f.source()
		f.PowerOff(1)
		ours := buckettest.Histories(f.TB, client)
		renew := func(prefix string) {
			sim.Sleep(time.Minute)
			for key, h := range ours {
				for _, v := range h {
					if _, gone := client.LockOf(ctx, v); strings.HasPrefix(key, prefix) && gone == nil {
						f.must(client.Retain(ctx, v, bucket.Lock{Mode: bucket.Compliance, Until: time.Now().AddDate(0, 0, 40)}))
					}
				}
			}
		}
		renew("honeyant.json")
		buckettest.Spoil(f.TB, client, true)
		f.expectListed(source, kept, time.Time{})

		source.At = first
		for _, prefix := range []string{"chunks/", "packs/", "backups/"} {
			renew(prefix)
			if _, err := f.chosen(source); prefix != "chunks/" && !strings.Contains(fmt.Sprint(err), "--trust-until") {
				t.Errorf("after a renewal of %s: %v", prefix, err)
			}
		}
		source.TrustUntil, f.files = time.Now(), files
		f.readAll(f.Rebuild(source))
		f.restoreAgain("c/")
	})
}

func TestMoveKeepsThePastOfALockedBucket(t *testing.T) {
	withLockedPast(t, buckettest.Provider{}, func(f *farColony, first time.Time, files map[string][]byte) {
		marker, _ := f.s3.Get("c/honeyant.json")
		_, err := f.s3.Client("n/").Put(f.TB.Context(), "honeyant.json", marker)
		f.must(err)
		next := coldBucket
		next.Location.Prefix = "n/"
		f.must(f.Leader().Command("store.add", next, nil))
		f.await("the move ends", func() bool { return status(f.Cluster).Buckets[0].MovingFrom == "" })
		f.overwrite()
		f.awaitKept(f.backUpNow)
		kept, source, before := f.keptPoints(), f.source(), time.Now()
		source.Location.Prefix = "n/"
		f.PowerOff(1)
		f.hide("c/")
		buckettest.Spoil(f.TB, f.s3.Client("n/"), true)
		f.expectListed(source, kept, before)
		if !kept[0].Redated.IsZero() || kept[len(kept)-1].Redated.IsZero() {
			t.Errorf("redated must be those from before the move: %+v", kept)
		}

		source.At = first
		for _, source.TrustUntil = range []time.Time{{}, first.Add(time.Second)} {
			if _, err := f.chosen(source); !strings.Contains(fmt.Sprint(err), "--trust-until") {
				t.Errorf("with trust until %v: %v", source.TrustUntil, err)
			}
		}
		source.TrustUntil, f.files = before, maps.Clone(files)
		f.readAll(f.Rebuild(source))
		f.restoreAgain("n/")
	})
}

func TestRestoreOutlastsSlowDown(t *testing.T) {
	withFar(t, ids(1), nil, func(f *farColony) {
		f.start("d", "")
		f.overwrite()
		source, told := f.source(), false
		source.Waiting = new(func(error) { told = true })
		f.PowerOff(1)
		until := time.Now().Add(5 * time.Minute)
		f.s3.Inject(func(_, key string) buckettest.Fault {
			return buckettest.Fault{SlowDown: strings.Contains(key, "backups/") && time.Now().Before(until), RetryAfter: "4"}
		})
		f.readAll(f.Rebuild(source))
		if !told {
			t.Error("the person was not told of the wait")
		}
	})
}

func TestEmptyFirstPageIsNotTheEnd(t *testing.T) {
	withFar(t, ids(1), nil, func(f *farColony) {
		f.start("d", "")
		f.overwrite()
		r, err := buckets.Recover(f.TB.Context(), f.source())
		f.must(err)
		defer r.Close()
		f.s3.Play(buckettest.Provider{EmptyPages: true})
		f.s3.Put("c/chunks/00000007000000000000000000000001-00000000000001", nil)
		if got, err := r.Objects().Incarnation(f.TB.Context(), 0); got != 7 || err != nil {
			t.Errorf("incarnation %d, %v", got, err)
		}
		f.s3.Put("used/photo", nil)
		used := coldBucket
		used.Name, used.Location.Prefix = "used", "used/"
		if err := f.Leader().Command("store.add", used, nil); !strings.Contains(fmt.Sprint(err), "not empty") {
			t.Errorf("a used prefix: %v", err)
		}
	})
}
