package sim_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

// noVersions is a server at which the key may ask neither for versions nor for the lock.
type noVersions struct{ http.RoundTripper }

func (s noVersions) RoundTrip(r *http.Request) (*http.Response, error) {
	if q := r.URL.Query(); q.Has("versions") || q.Has("object-lock") {
		r.Header.Del("Authorization")
	}
	return s.RoundTripper.RoundTrip(r)
}

// spoiled runs a test after a colony has ended and its locked bucket has been spoiled. The source
// has the time of f.files.
func spoiled(t *testing.T, hide bool, test func(*farColony, buckets.Source)) {
	withFar(t, ids(1), nil, func(f *farColony) {
		f.s3.EnableLock(bucket.Retention{Mode: bucket.Compliance, Days: 1})
		f.must(f.Leader().Command("store.add", coldBucket, nil))
		f.start("d", "")
		f.must(f.write("d/f"))
		f.must(f.write("d/g"))
		f.awaitCurrent()

		// The next backup is sound and claims a time before source.At, but arrives after it.
		var sent atomic.Pointer[time.Time]
		f.s3.Inject(func(method, key string) (fault buckettest.Fault) {
			if method == http.MethodPut && strings.Contains(key, "backups/") && sent.CompareAndSwap(nil, new(time.Now())) {
				fault.Delay = 4 * time.Second
			}
			return fault
		})
		f.must(f.at().Overwrite(f.TB.Context(), "d/f", make([]byte, 150_000)))
		f.awaitCurrent()
		source := f.source()
		f.PowerOff(1)
		buckettest.Spoil(f.TB, f.s3.Client("c/"), hide)
		if _, err := buckets.Recover(f.TB.Context(), source); !strings.Contains(fmt.Sprint(err), "add --at") {
			t.Errorf("without a time: %v", err)
		}
		source.At = time.Now().Add(-time.Hour)
		if _, err := buckets.Recover(f.TB.Context(), source); !strings.Contains(fmt.Sprint(err), "the oldest is of") {
			t.Errorf("too early: %v", err)
		}
		source.At = sent.Load().Add(2 * time.Second)
		narrow := source
		narrow.Transport = noVersions{f.s3}
		if _, err := buckets.Recover(f.TB.Context(), narrow); !strings.Contains(fmt.Sprint(err), "s3:ListBucketVersions") {
			t.Errorf("with too few rights: %v", err)
		}
		test(f, source)
	})
}

// restoreAgain checks that a restored colony has a far copy, which needs no time to be restored.
func (f *farColony) restoreAgain(prefix string) {
	f.TB.Helper()
	f.must(f.write("d/new"))
	f.awaitCurrent()
	source := f.source()
	source.Location.Prefix = prefix
	f.Stop(2) // the second host, whatever its node ID
	f.readAll(f.Rebuild(source))
}

func TestLockedBucketIsTakenOver(t *testing.T) {
	spoiled(t, false, func(f *farColony, source buckets.Source) {
		h := f.Rebuild(source)
		f.readAll(h)
		f.await("all is locked", func() bool { return !status(f.Cluster).Buckets[0].Lock.Until.IsZero() })
		f.restoreAgain("c/")
	})
}

func TestLockedBucketRestoresWithoutWrites(t *testing.T) {
	for name, prefix := range map[string]string{"cold": "c/", "other": "o/"} {
		spoiled(t, true, func(f *farColony, source buckets.Source) {
			source.Credentials = buckettest.Reader
			h, report := f.RebuildWithReport(source)
			if report.Lost > 0 || !strings.Contains(fmt.Sprint(report.Again), "only reads") {
				t.Errorf("%+v", report)
			}
			f.readAll(h)
			f.awaitFinding("only reads bucket cold")
			f.awaitCopies("d/f", 1, 1)
			f.awaitCopies("d/g", 1, 1)
			next := coldBucket
			next.Name, next.Location.Prefix = name, prefix
			f.must(h.Command("store.add", next, nil))
			f.must(f.policy("d", "far="+name))
			if name != "cold" {
				f.must(h.Command("store.rm", api.StoreRequest{Store: "cold"}, nil))
			}
			f.restoreAgain(prefix)
		})
	}
}

// outliving ends a colony whose locked bucket has a kept point, and a later one with the file
// d/late. Then the locks of the objects that doomed returns end first, and their versions go.
func outliving(t *testing.T, doomed func(kept, later []string) []string, test func(*farColony, buckets.Source)) {
	withFar(t, ids(1), nil, func(f *farColony) {
		ctx, client := f.TB.Context(), f.s3.Client("")
		f.s3.EnableLock(bucket.Retention{Mode: bucket.Compliance, Days: 1})
		f.must(f.Leader().Command("store.add", coldBucket, nil))
		f.start("d", "")
		f.must(f.write("d/alone"))
		f.awaitCurrent()
		f.writeRound("d/packed", 5)
		f.awaitKept(f.backUpNow)
		kept, files := slices.Concat(f.objects(), f.packs()), maps.Clone(f.files)
		f.must(f.write("d/late"))
		f.awaitCurrent()
		later := slices.DeleteFunc(slices.Concat(f.objects(), f.packs()), func(key string) bool { return slices.Contains(kept, key) })
		source := f.source()
		source.At = time.Now()
		f.PowerOff(1)

		gone := doomed(kept, later)
		renewed := bucket.Lock{Mode: bucket.Compliance, Until: time.Now().AddDate(0, 0, 36)}
		for key, h := range buckettest.Histories(f.TB, client) {
			if v, shown := h.Current(nil); shown && !slices.Contains(gone, key) {
				f.must(client.Retain(ctx, v, renewed))
			}
		}
		sim.Sleep(23 * 24 * time.Hour)
		for _, key := range gone {
			h, err := client.History(ctx, key)
			f.must(err)
			f.must(client.DeleteVersion(ctx, h[0]))
		}
		f.files = files
		test(f, source)
	})
}

func TestRestorePassesOverAPointWithoutItsVersions(t *testing.T) {
	outliving(t, func(_, later []string) []string { return later }, func(f *farColony, source buckets.Source) {
		found, err := buckets.Recover(f.TB.Context(), source)
		f.must(err)
		found.Close()
		if !strings.Contains(fmt.Sprint(found.PassedOver), "--allow-missing") {
			f.TB.Errorf("the reason is %v", found.PassedOver)
		}
		h, report := f.RebuildWithReport(source)
		if report.Lost > 0 {
			f.TB.Errorf("%+v", report)
		}
		f.readAll(h)
	})
}

func TestRestoreRefusesAKeptPointWithoutItsVersions(t *testing.T) {
	packs := func(kept, _ []string) []string {
		return slices.DeleteFunc(kept, func(key string) bool { return !strings.Contains(key, "packs/") })
	}
	outliving(t, packs, func(f *farColony, source buckets.Source) {
		_, err := buckets.Recover(f.TB.Context(), source)
		if !strings.Contains(fmt.Sprint(err), "--allow-missing") {
			f.TB.Fatalf("got %v", err)
		}
		source.AllowMissing = true
		_, report := f.RebuildWithReport(source)
		if report.Lost == 0 || !strings.HasPrefix(report.LostFiles[0].Path, "/d/packed") {
			f.TB.Errorf("%+v", report)
		}
	})
}

func TestLostLockRaisesAnAlert(t *testing.T) {
	withFar(t, ids(1), nil, func(f *farColony) {
		f.s3.EnableLock(bucket.Retention{Mode: bucket.Governance, Days: 1})
		f.must(f.Leader().Command("store.add", coldBucket, nil))
		f.start("d", "")
		f.s3.Play(buckettest.Provider{NoRetention: true})
		f.must(f.write("d/f"))
		f.awaitFinding("locks in bucket cold are not being renewed")
		f.awaitCurrent()
	})
}

func TestBucketThatRefusesDeletions(t *testing.T) {
	withFar(t, ids(1), nil, func(f *farColony) {
		f.start("d", "")
		f.s3.Play(buckettest.Provider{BucketLock: time.Hour})
		tried := map[string]bool{}
		var data atomic.Bool
		f.s3.Inject(func(method, key string) buckettest.Fault {
			if method == http.MethodDelete {
				if tried[key] {
					t.Errorf("%s is deleted again", key)
				}
				tried[key] = true
				data.CompareAndSwap(false, strings.Contains(key, "chunks/") || strings.Contains(key, "packs/"))
			}
			return buckettest.Fault{}
		})
		f.must(f.write("d/f"))
		overwrite := func() bool {
			f.files["d/f"] = randomBytes(150_000)
			f.must(f.at().Overwrite(f.TB.Context(), "d/f", f.files["d/f"]))
			f.awaitCurrent()
			sim.Sleep(time.Minute)
			return data.Load()
		}
		f.Eventually("a deletion of data", 30*time.Minute, overwrite)
		overwrite()
		overwrite()
		if b := status(f.Cluster).Buckets[0]; b.Problem != "" || !strings.Contains(b.DeletionRefused, "lock") {
			t.Errorf("%+v", b)
		}
		f.must(f.Leader().Command("store.add", coldBucket, nil))
		f.readAll(f.destroyNear())
		f.awaitFinding("only reads bucket cold")
	})
}

func TestTrialMakesNoFarCopy(t *testing.T) {
	withFar(t, ids(1), nil, func(f *farColony) {
		f.start("d", "")
		source := f.source()
		source.Trial = true
		f.PowerOff(1)
		f.Rebuild(source)
		f.awaitFinding("trial restore")
		sim.Sleep(time.Minute)
		if s := status(f.Cluster); strings.Contains(fmt.Sprint(s.Summary), "far copy in") || s.Far[0].Problem != "" {
			t.Errorf("%q, %+v", s.Summary, s.Far)
		}
	})
}
