package buckets_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/meta/setting"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/storage/objects"
	"github.com/honeyant/honeyant/storage/retention"
)

const reach = (retention.Default + 1) * day

func (r *lockRig) serverTime() time.Time {
	now, err := r.direct.Now(r.Context())
	r.must(err)
	return now
}

// lockLeft returns for how long the oldest version of a key stays locked.
func (r *lockRig) lockLeft(key string) time.Duration {
	h, err := r.direct.History(r.Context(), key)
	r.must(err)
	l, err := r.direct.LockOf(r.Context(), h[len(h)-1])
	r.must(err)
	return l.Until.Sub(r.serverTime())
}

// wantPromise checks, by the server's clock, that status claims the reach, that each shown object
// bears it out, and that none is locked for longer than the manual says.
func (r *lockRig) wantPromise() {
	r.Helper()
	all, now := buckettest.Histories(r, r.direct), r.serverTime()
	s := r.table.LockStatus(r.config())
	if s.Until.Sub(now) < reach || s.Late || s.Problem != "" || s.Since.After(now.Add(time.Second)) {
		r.Fatalf("at %s: %+v", now, s)
	}
	for key, h := range all {
		v, shown := h.Current(nil)
		if !shown {
			continue
		}
		l, err := r.direct.LockOf(r.Context(), v)
		if err != nil || l.Until.Before(s.Until.Add(-time.Second)) || l.Until.Sub(now) > 36*day+time.Hour {
			r.Fatalf("at %s, status says %s, and %s has %+v: %v", now, s.Until, key, l, err)
		}
	}
}

func TestLocksFollowTheServersClock(t *testing.T) {
	for _, ahead := range []time.Duration{-3650 * day, -80 * day, 365 * day} {
		withLock(t, func(r *lockRig) {
			r.s3.ShiftClock(ahead)
			r.add()
			garbage := r.put()
			r.must(r.store().Delete(r.Context(), garbage))
			for range 6 {
				r.put()
				<-time.After(5 * day)
				r.work()
				r.wantPromise()
			}
			<-time.After(2 * day)
			r.work()
			if n := r.versions(garbage.Key()); n != 0 {
				t.Errorf("garbage has %d versions", n)
			}
		})
	}
}

// An older program has stored these while its clock was ahead.
func TestTimesInTheFutureAreDistrusted(t *testing.T) {
	for name, spoil := range map[string]func(l *buckets.Lock, then time.Time){
		"a pass that failed": func(l *buckets.Lock, then time.Time) {
			l.Pass = buckets.Pass{Began: then, Target: then.Add(16 * day)}
		},
		"a pass that ended": func(l *buckets.Lock, then time.Time) {
			l.Last, l.Until = buckets.Pass{Began: then, Target: then.Add(16 * day)}, then.Add(16*day)
		},
		"only the end":    func(l *buckets.Lock, then time.Time) { l.Until = then },
		"a change of key": func(l *buckets.Lock, then time.Time) { l.Changed = then },
	} {
		t.Run(name, func(t *testing.T) {
			withLock(t, func(r *lockRig) {
				r.add()
				r.put()
				r.age(1)
				r.must(setting.UpdateJSON(r.Context(), r, "buckets", func(all *buckets.Configs) {
					spoil(&(*all)[0].Lock, time.Now().Add(365*day))
				}))
				if s := r.table.LockStatus(r.config()); time.Until(s.Until) > 36*day {
					t.Errorf("status repeats it: %+v", s)
				}
				r.work()
				for range 8 {
					<-time.After(5 * day)
					r.work()
					r.wantPromise()
				}
			})
		})
	}
}

func TestOnlyWhatLivesOnGetsALongLock(t *testing.T) {
	withLock(t, func(r *lockRig) {
		r.add()
		old := r.put()
		r.age(1)
		r.age(2)
		var brief []objects.Name
		for range 20 {
			lasting, n := r.put(), r.put()
			if left := r.lockLeft(n.Key()); left != 11*day {
				t.Fatalf("an upload is locked for %v", left)
			}
			r.wantPromise()
			r.must(r.store().Delete(r.Context(), n))
			brief = append(brief, n)
			<-time.After(time.Minute)
			r.work()
			<-time.After(day)
			r.wantPromise() // just before a pass
			r.work()
			if left := r.lockLeft(lasting.Key()); left != 22*day {
				t.Fatalf("after its first pass, an object is locked for %v", left)
			}
		}
		for i, n := range brief {
			if age, left := len(brief)-i, r.versions(n.Key()); age >= 12 && left != 0 || age < 11 && left != 2 {
				t.Errorf("garbage of %d days has %d versions", age, left)
			}
		}
		looks := 0
		r.s3.Inject(func(method, key string) buckettest.Fault {
			if method == http.MethodHead && key == "c/"+old.Key() {
				looks++
			}
			return buckettest.Fault{}
		})
		r.age(12)
		if looks < 2 || looks > 3 { // two whole passes, and perhaps a renewal
			t.Errorf("%d looks at an old object in 12 days", looks)
		}
	})
}

// forgetful is a server that accepts some requests for locks, and ignores them.
type forgetful struct {
	http.RoundTripper
	uploads, renewals bool
}

func (f forgetful) RoundTrip(r *http.Request) (*http.Response, error) {
	if f.uploads {
		r.Header.Del("X-Amz-Object-Lock-Mode")
	}
	if f.renewals && r.URL.Query().Has("retention") && strings.Contains(r.URL.Path, objects.Chunks) {
		return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody}, nil
	}
	return f.RoundTripper.RoundTrip(r)
}

func TestStatusStatesOnlyLocksThatWereSeen(t *testing.T) {
	for _, server := range []forgetful{{uploads: true}, {renewals: true}} {
		withLock(t, func(r *lockRig) {
			r.add()
			r.age(1)
			server.RoundTripper = r.s3
			r.transport = server
			r.elect()
			n := r.put()
			r.age(3)
			s := r.table.LockStatus(r.config())
			if server.uploads { // the passes have mended the first
				n = r.put()
			}
			if time.Until(s.Until) > r.lockLeft(n.Key()) || !s.Late {
				t.Errorf("%+v: status says %+v, and %v are left", server, s, r.lockLeft(n.Key()))
			}
		})
	}
}

func TestKeyThatMayNotAskForLocks(t *testing.T) {
	withLock(t, func(r *lockRig) {
		r.transport = failing{r.s3, func(q *http.Request) bool { return q.URL.Query().Has("object-lock") }}
		r.elect()
		r.add()
		r.age(1)
		if c := r.config(); !c.Lock.Unasked || r.table.LockStatus(c) != nil {
			t.Errorf("%+v", c.Lock)
		}
		r.transport = r.s3
		r.age(2)
		r.wantPromise()
		if l := r.config().Lock; l.Unasked || l.Uploads.Mode != bucket.Compliance {
			t.Errorf("%+v", l)
		}
	})
}

func TestUploadsDuringAMoveGetTheLongLock(t *testing.T) {
	withLock(t, func(r *lockRig) {
		r.add()
		r.must(setting.UpdateJSON(r.Context(), r, "buckets", func(all *buckets.Configs) {
			(*all)[0].Former = new(r.s3.Client("old/").Location())
		}))
		r.work()
		if left := r.lockLeft(r.put().Key()); left != 22*day {
			t.Errorf("an upload is locked for %v", left)
		}
	})
}

// Under a long default retention, more days change nothing for uploads.
func TestMoreDaysAreLockedWithinMinutes(t *testing.T) {
	for _, c := range []struct{ byDefault, age, keep int }{{1, 0, 14}, {1, 2, 14}, {30, 12, 25}} {
		withLock(t, func(r *lockRig) {
			r.s3.EnableLock(bucket.Retention{Mode: bucket.Compliance, Days: c.byDefault})
			r.add()
			r.put()
			r.work()
			r.age(c.age)
			r.must(retention.Set(r.Context(), r, c.keep))
			for range 7 {
				r.put() // the first still gets the old period
				r.work()
				stated := r.table.LockStatus(r.config()).Until
				for n := range r.data {
					if left := r.lockLeft(n.Key()); stated.Sub(r.serverTime()) > left+time.Second {
						t.Errorf("%+v: status says %s, and %v are left", c, stated, left)
					}
				}
				<-time.After(time.Minute)
			}
			r.wantLocked(c.keep + 1)
		})
	}
}
