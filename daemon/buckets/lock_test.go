package buckets_test

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
	"github.com/honeyant/honeyant/meta/setting"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/objects"
	"github.com/honeyant/honeyant/storage/retention"
)

const day = 24 * time.Hour

var oneDay = bucket.Retention{Mode: bucket.Compliance, Days: 1}

// lockRig is a leader with a bucket and nothing else, so that weeks pass quickly.
type lockRig struct {
	*testing.T
	s3     *buckettest.Server
	direct *bucket.Client
	ca     *cluster.CA
	table  *buckets.Table
	id     honeyant.StoreID
	data   map[objects.Name][]byte

	transport               http.RoundTripper // of the next leader
	incomplete, unconfirmed bool

	mu   sync.Mutex
	bare *metatest.Bare
}

func withLock(t *testing.T, test func(*lockRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &lockRig{T: t, s3: buckettest.New(), bare: metatest.NewBare(t, nil), data: map[objects.Name][]byte{}}
		r.bare.Env.Level, r.bare.Env.Session = wire.Newest, 0
		r.s3.EnableLock(oneDay)
		r.direct, r.transport = r.s3.Client("c/"), r.s3
		var err error
		r.ca, err = cluster.CreateCA(cluster.NewClusterID())
		r.must(err)
		r.must(r.ca.Save(t.Context(), r))
		r.elect()
		test(r)
	})
}

func (r *lockRig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *lockRig) Do(_ context.Context, op meta.Op) (meta.Reply, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.bare.Do(op)
}

func (r *lockRig) Complete(context.Context, *honeyant.Map, honeyant.StoreID) (bool, error) {
	return !r.incomplete, nil
}

func (r *lockRig) Unconfirmed(context.Context, *honeyant.Map) (bool, error) {
	return r.unconfirmed, nil
}

func (r *lockRig) theMap() *honeyant.Map {
	reply, err := meta.Do(r.Context(), r, &meta.ListNodes{})
	r.must(err)
	return &reply.Map
}

// elect forgets all that is not in the metadata.
func (r *lockRig) elect() {
	r.table = buckets.New(buckets.Options{Meta: r, Map: r.theMap, Transport: r.transport, Log: slog.New(slog.DiscardHandler),
		Vault: func(context.Context) (*cluster.Vault, error) { return r.ca.Vault() }})
}

func (r *lockRig) add() {
	r.Helper()
	var err error
	r.id, err = r.table.Add(r.Context(), r, api.BucketRequest{Location: r.direct.Location(), Credentials: buckettest.Credentials})
	r.must(err)
}

func (r *lockRig) config() *buckets.Config {
	all, err := buckets.Load(r.Context(), r)
	r.must(err)
	return all.Of(r.id)
}

// work runs the job until it rests, with a new leader for each step.
func (r *lockRig) work() (steps int) {
	for more := true; more; steps++ {
		r.elect()
		more, _ = r.table.LockJob(r).Run(r.Context(), nil) // it records its errors
	}
	return steps
}

func (r *lockRig) age(days int) {
	for range days {
		<-time.After(day)
		r.work()
	}
}

func (r *lockRig) store() *objects.Store {
	s, err := r.table.Open(r.Context(), r.id)
	r.must(err)
	return s
}

func (r *lockRig) put() objects.Name {
	r.Helper()
	id, data := honeyant.NewChunkID(1, 1, uint64(len(r.data))), []byte(rand.Text())
	generation, err := r.store().Put(r.Context(), id, chunk.SumOf(id, data), func(p []byte) error {
		copy(p, data)
		return nil
	}, false)
	r.must(err)
	n := objects.Name{ID: id, Generation: generation}
	r.data[n] = data
	return n
}

func (r *lockRig) read(n objects.Name) {
	r.Helper()
	got := make([]byte, len(r.data[n]))
	if err := r.store().ReadAt(r.Context(), n, got, 0); err != nil || !bytes.Equal(got, r.data[n]) {
		r.Fatalf("%q: %v", got, err)
	}
}

func (r *lockRig) versions(key string) int {
	h, err := r.direct.History(r.Context(), key)
	r.must(err)
	return len(h)
}

// wantLocked checks that the colony claims so many days, and that the bucket bears it out.
func (r *lockRig) wantLocked(days int) {
	r.Helper()
	c := r.config()
	if time.Until(c.Lock.Until) < time.Duration(days)*day || c.Lock.Late() || c.Lock.Problem() != "" {
		r.Fatalf("at %s: %+v", time.Now(), c.Lock)
	}
	for _, h := range buckettest.Histories(r, r.direct) {
		if v, shown := h.Current(c.Gaps); shown {
			if l, err := r.direct.LockOf(r.Context(), v); err != nil || l.Until.Before(c.Lock.Until) {
				r.Fatalf("%s has %+v, not %s: %v", v.Key, l, c.Lock.Until, err)
			}
		}
	}
}

func TestLocksOverWeeks(t *testing.T) {
	withLock(t, func(r *lockRig) {
		r.add()
		old := r.put()
		var garbage []objects.Name
		for range 60 {
			garbage = append(garbage, r.put())
			r.age(1)
			r.wantLocked(retention.Default + 1)
			r.must(r.store().Delete(r.Context(), garbage[len(garbage)-1]))
		}
		const ofMarker = 1 + 60                                     // by Add and by each leader
		if n := r.s3.Renewals() - ofMarker - len(garbage); n != 6 { // each upload is renewed once
			t.Errorf("%d renewals for one old object and the marker", n)
		}
		all := buckettest.Histories(r, r.direct)
		for i, n := range garbage {
			if age, left := 60-i, len(all[n.Key()]); age > 28 && left != 0 || age < 22 && left != 2 {
				t.Errorf("garbage of %d days has %d versions", age, left)
			}
		}
		r.must(r.store().Delete(r.Context(), old))
		r.age(42)
		if all := buckettest.Histories(r, r.direct); len(all) != 1 || r.config().Lock.Last.Kept {
			t.Errorf("more than the marker is left: %v", all)
		}
	})
}

func TestLocksFollowTheDaysToKeep(t *testing.T) {
	withLock(t, func(r *lockRig) {
		r.add()
		for _, days := range []int{7, 60, 0} {
			r.must(retention.Set(r.Context(), r, days))
			r.work()
			r.put()
			r.age(1)
			r.wantLocked(days + 1)
		}
	})
}

func TestLocksOnlyWhenAsked(t *testing.T) {
	withLock(t, func(r *lockRig) {
		r.s3.EnableLock(bucket.Retention{})
		r.add()
		r.put()
		r.age(2)
		if l := r.config().Lock; r.s3.Renewals() > 0 || l != (buckets.Lock{}) {
			t.Fatalf("%+v", l)
		}
		for _, mode := range []string{bucket.Governance, bucket.Compliance} {
			r.s3.EnableLock(bucket.Retention{Mode: mode, Days: 1})
			r.age(2)
			r.wantLocked(8)
			if l := r.config().Lock; l.Mode != bucket.Governance || l.Uploads.Mode != mode {
				t.Errorf("%+v", l)
			}
		}
		r.s3.EnableLock(bucket.Retention{})
		r.age(1)
		if l := r.config().Lock; l.Holds() || !strings.Contains(l.Problem(), "default retention") {
			t.Errorf("%+v", l)
		}
		r.add()
		if l := r.config().Lock; l.Problem() != "" {
			t.Errorf("%+v", l)
		}
	})
}

func TestPassOutlivesLeadersAndFaults(t *testing.T) {
	withLock(t, func(r *lockRig) {
		r.add()
		bad := r.put()
		for range 100 {
			r.put()
		}
		<-time.After(10 * day)
		looks := 0
		r.s3.Inject(func(method, key string) buckettest.Fault {
			if method == http.MethodHead && strings.Contains(key, objects.Chunks) {
				looks++
			}
			return buckettest.Fault{Delay: 9 * time.Second, Deny: method == http.MethodPut && key == "c/"+bad.Key()}
		})
		steps := r.work()
		const want = 101 + 100 // each renewal is read back
		if l := r.config().Lock; steps < 2 || looks != want || l.Holds() || l.Problem() == "" {
			t.Errorf("%d steps, %d looks, %+v", steps, looks, l)
		}
		r.s3.Inject(nil)
		r.age(1)
		r.wantLocked(8)
		r.s3.Play(buckettest.Provider{NoRetention: true})
		r.work()
		r.put()
		if l := r.config().Lock; l.Holds() || !strings.Contains(l.Problem(), "AccessDenied") {
			t.Errorf("%+v", l)
		}
		r.s3.Play(buckettest.Provider{})
		r.age(2)
		r.wantLocked(8)
	})
}

// failing has the server refuse the requests that it picks.
type failing struct {
	http.RoundTripper
	picks func(*http.Request) bool
}

func (f failing) RoundTrip(r *http.Request) (*http.Response, error) {
	if f.picks(r) {
		r.Header.Del("Authorization")
	}
	return f.RoundTripper.RoundTrip(r)
}

func TestOneFailingObjectCostsNoOtherItsLock(t *testing.T) {
	const marker = "honeyant.json"
	fail := func(r *lockRig, bad string, fault buckettest.Fault) {
		r.s3.Inject(func(_, key string) buckettest.Fault {
			if key == "c/"+bad {
				return fault
			}
			return buckettest.Fault{}
		})
	}
	for name, spoil := range map[string]func(r *lockRig, chunk string){
		"chunk refused":  func(r *lockRig, chunk string) { fail(r, chunk, buckettest.Fault{Deny: true}) },
		"chunk fails":    func(r *lockRig, chunk string) { fail(r, chunk, buckettest.Fault{SlowDown: true}) },
		"marker refused": func(r *lockRig, _ string) { fail(r, marker, buckettest.Fault{Deny: true}) },
		"marker fails":   func(r *lockRig, _ string) { fail(r, marker, buckettest.Fault{SlowDown: true}) },
		"marker hidden":  func(r *lockRig, _ string) { r.must(r.direct.Delete(r.Context(), marker)) },
		"marker damaged": func(r *lockRig, _ string) {
			_, err := r.direct.Put(r.Context(), marker, []byte("other"))
			r.must(err)
		},
		"retention unreadable": func(r *lockRig, _ string) {
			r.transport = failing{r.s3, func(q *http.Request) bool { return q.URL.Query().Has("object-lock") }}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withLock(t, func(r *lockRig) {
				r.add()
				bad, good, hidden := r.put().Key(), r.put().Key(), r.put().Key()
				r.must(r.direct.Delete(r.Context(), hidden))
				r.age(1)
				spoil(r, bad)
				for range 5 { // past the locks of the uploads
					<-time.After(5 * day)
					r.work()
				}
				h, err := r.direct.History(r.Context(), good)
				r.must(err)
				if l, err := r.direct.LockOf(r.Context(), h[0]); err != nil || time.Until(l.Until) < 8*day {
					r.Errorf("at %s a sound object has %+v: %v", time.Now(), l, err)
				}
				if l := r.config().Lock; l.Problem() == "" {
					r.Errorf("no problem is told: %+v", l)
				}
				if strings.HasPrefix(name, "marker") && r.versions(hidden) != 2 {
					r.Error("a version was removed without proof of the owner")
				}
			})
		})
	}
}

func TestPassKeepsWhatMayBeTheLastCopy(t *testing.T) {
	withLock(t, func(r *lockRig) {
		r.add()
		hidden, overwritten := r.put().Key(), r.put().Key()
		for _, key := range []string{overwritten, "foreign"} {
			_, err := r.direct.Put(r.Context(), key, []byte("other"))
			r.must(err)
		}
		r.must(r.direct.Delete(r.Context(), hidden))
		r.must(r.direct.Delete(r.Context(), "foreign"))
		r.incomplete = true
		r.age(30)
		if r.versions(hidden) != 2 {
			t.Error("a missing object has lost its version")
		}
		r.incomplete = false
		r.s3.Play(buckettest.Provider{KeepsVersions: true})
		r.age(6)
		if !r.config().Lock.Last.Kept {
			t.Error("a refused removal is not told")
		}
		r.s3.Play(buckettest.Provider{})
		r.age(6)
		if r.versions(hidden) != 0 || r.versions(overwritten) != 2 || r.versions("foreign") != 2 {
			t.Error(buckettest.Histories(r, r.direct))
		}
	})
}

// forge overwrites an object with other bytes that the colony accepts.
func (r *lockRig) forge(n objects.Name) {
	vault, err := r.ca.Vault()
	r.must(err)
	var secrets struct{ Key []byte }
	r.must(vault.Open("bucket "+r.config().ID, r.config().Secrets, &secrets))
	key, err := hkdf.Expand(sha256.New, secrets.Key, n.Key(), 32)
	r.must(err)
	block, err := aes.NewCipher(key)
	r.must(err)
	aead, err := cipher.NewGCMWithRandomNonce(block)
	r.must(err)
	_, err = r.direct.Put(r.Context(), n.Key(), aead.Seal(nil, nil, make([]byte, n.Length()), []byte{0}))
	r.must(err)
	_, err = r.store().Verify(r.Context(), n)
	r.must(err)
}

func TestGapEndsWithItsVersions(t *testing.T) {
	withLock(t, func(r *lockRig) {
		r.add()
		n := r.put()
		r.age(30)
		gaps := bucket.Gaps{{After: time.Now()}}
		<-time.After(retention.Default * day)
		buckettest.Spoil(r, r.direct, true)
		r.forge(n)
		r.must(setting.UpdateJSON(r.Context(), r, "buckets", func(all *buckets.Configs) {
			(*all)[0].Gaps, (*all)[0].ReadOnly = gaps, true
		}))
		r.elect()
		r.read(n)
		r.add()
		r.unconfirmed = true
		r.age(30)
		r.wantLocked(8)
		if r.versions(n.Key()) != 4 {
			t.Error("the gap has lost versions before the restore was confirmed")
		}
		r.unconfirmed = false
		r.age(18)
		r.read(n)
		if r.versions(n.Key()) != 1 || r.config().Gaps != nil {
			t.Error(buckettest.Histories(r, r.direct))
		}
	})
}
