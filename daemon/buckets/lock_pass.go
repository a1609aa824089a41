package buckets

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/objects"
)

const (
	keysAtOnce = 16
	passSlice  = time.Minute // between two records of the progress
	clockSlack = time.Hour   // between two readings of the server's clock
)

// Pass is one walk through a bucket's versions.
type Pass struct {
	Began    time.Time `json:"began"`
	Target   time.Time `json:"target"`             // locks that end earlier are renewed
	After    string    `json:"after,omitempty"`    // the last key that is done
	Complete bool      `json:"complete,omitempty"` // at its start, no needed object was hidden
	Governed bool      `json:"governed,omitempty"` // a lock is in governance mode
	InGaps   bool      `json:"in_gaps,omitempty"`  // a version is in a gap
	Kept     bool      `json:"kept,omitempty"`     // the bucket has kept a version without a lock
	Problem  string    `json:"problem,omitempty"`  // why a lock was not renewed

	Records  bool          `json:"records,omitempty"`    // it has the fields below
	From     time.Time     `json:"from,omitzero"`        // older versions are left alone
	Earliest time.Time     `json:"earliest,omitzero"`    // of the ends that the server has shown
	Granted  time.Duration `json:"granted_ns,omitempty"` // the shortest lock of a new upload
}

// versionWalk is a slice of a pass. The colony hides the objects that it no longer needs, so the
// walk renews what the bucket shows, and removes what it hides.
type versionWalk struct {
	client      *bucket.Client
	lock        Lock
	sweeps      bool // hidden versions may go
	mayDelete   func(context.Context) error
	unconfirmed bool
	incarnation uint32
	failures    atomic.Int32

	mu   sync.Mutex
	pass Pass
}

func (w *versionWalk) note(change func(*Pass)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(&w.pass)
}

// ownKey reports whether a colony has made a key. Others may share its prefix.
func ownKey(key string) bool {
	_, ok := objects.ParseKey(key)
	return ok || key == markerKey || isProbe(key)
}

func isProbe(key string) bool { return strings.HasPrefix(key, "probe-") && !strings.Contains(key, "/") }

// slice goes on for a while, and reports whether it has reached the end.
func (w *versionWalk) slice(ctx context.Context) (done bool, err error) {
	var keys errgroup.Group
	keys.SetLimit(keysAtOnce)
	defer keys.Wait()
	began := time.Now()
	for h, err := range w.client.Histories(ctx, "", w.lock.Pass.After) {
		if err != nil {
			return false, err
		}
		if !ownKey(h[0].Key) {
			continue
		}
		keys.Go(func() error {
			w.visit(ctx, h)
			return nil
		})
		w.note(func(p *Pass) { p.After = h[0].Key })
		if time.Since(began) > passSlice {
			return false, nil
		}
	}
	return true, nil
}

func (w *versionWalk) visit(ctx context.Context, h bucket.History) {
	if slices.ContainsFunc(h, w.inGap) {
		w.note(func(p *Pass) { p.InGaps = true })
	}
	needed := w.needed(h)
	for _, v := range needed {
		if err := w.renew(ctx, v); err != nil && !errors.Is(err, honeyant.NotExist) {
			w.failures.Add(1)
			w.note(func(p *Pass) { p.Problem = problemText(err) })
		}
	}
	if !w.sweeps {
		return
	}
	if err := w.sweep(ctx, h, needed); err != nil { // the next pass tries again
		w.failures.Add(1)
	}
}

func (w *versionWalk) inGap(v bucket.Version) bool { return w.client.Gaps().Contain(v.Modified) }

// needed returns the versions to keep. The colony overwrites only its marker. So if another object
// has changed, its first version may be the only sound one.
func (w *versionWalk) needed(h bucket.History) []bucket.Version {
	current, shown := h.Current(w.client.Gaps())
	if !shown {
		return nil
	}
	first := current
	for _, v := range h {
		if !v.Deleted && !w.inGap(v) {
			first = v
		}
	}
	if first.ETag == current.ETag || current.Key == markerKey {
		return []bucket.Version{current}
	}
	return []bucket.Version{current, first}
}

// renew extends a version's lock if that would end before the next pass has had its time.
func (w *versionWalk) renew(ctx context.Context, v bucket.Version) error {
	uploads := w.lock.Uploads
	if uploads.Mode == "" || isProbe(v.Key) || v.Modified.Before(w.lock.Pass.From) {
		return nil
	}
	l, err := w.client.LockOf(ctx, v)
	if err != nil {
		return err
	}
	days := renewalDays
	if w.isNew(v) {
		days = firstDays
		w.noteGranted(l.Until.Sub(v.Modified))
	}
	if l.Until.Before(w.lock.Pass.Target) {
		l, err = w.extend(ctx, v, extended(l, uploads.Mode, max(uploads.Period(), w.lock.ahead(days)), w.client.LastClock()))
	}
	if err != nil {
		return err
	}
	w.note(func(p *Pass) {
		p.Governed = p.Governed || l.Mode != bucket.Compliance
		if p.Records {
			p.Earliest = earlier(p.Earliest, l.Until)
		}
	})
	return nil
}

// isNew reports whether a version was uploaded since the last pass, and so with the present period.
func (w *versionWalk) isNew(v bucket.Version) bool {
	return !w.lock.Checked.IsZero() && v.Modified.Unix() >= w.lock.Checked.Unix() && v.Key != markerKey
}

// noteGranted records for how long the server has locked an upload. The next ones will get no more.
func (w *versionWalk) noteGranted(period time.Duration) {
	period = max(period, time.Second) // zero is for a pass that has seen no upload
	w.note(func(p *Pass) { p.Granted = min(cmp.Or(p.Granted, period), period) })
}

// extend sets a lock. If its end goes on record, it returns the one that the server then shows.
func (w *versionWalk) extend(ctx context.Context, v bucket.Version, want bucket.Lock) (bucket.Lock, error) {
	err := w.client.Retain(ctx, v, want)
	if err != nil || !w.lock.Pass.Records {
		return want, err
	}
	got, err := w.client.LockOf(ctx, v)
	if err == nil && got.Until.Before(want.Until) {
		err = errors.New("the server accepts a longer lock, but does not show it")
	}
	return got, err
}

// sweep removes hidden versions, the oldest first, so that none comes to light again.
func (w *versionWalk) sweep(ctx context.Context, h bucket.History, needed []bucket.Version) error {
	for i, v := range slices.Backward(h) {
		if slices.Contains(needed, v) {
			continue
		}
		if !w.spent(v, h[:i]) {
			return nil
		}
		if gone, err := w.remove(ctx, v); !gone {
			return err
		}
	}
	return nil
}

// spent reports whether no restore needs a hidden version, and its lock may have ended.
func (w *versionWalk) spent(v bucket.Version, newer bucket.History) bool {
	n, _ := objects.ParseKey(v.Key)
	if w.unconfirmed && (w.inGap(v) || n.ID.Incarnation() != w.incarnation) {
		return false
	}
	if v.Deleted {
		return true
	}
	if w.client.LastClock().Sub(v.Modified) < w.lock.Uploads.Period() {
		return false
	}
	hidden := w.hiddenSince(v, newer)
	if !w.lock.Pass.From.IsZero() && hidden.Sub(v.Modified) > day { // it was renewed: no daily try
		return false
	}
	return w.lock.Pass.Began.Sub(hidden) > w.lock.ahead(0)
}

// hiddenSince returns a time from which the colony has not seen a version.
func (w *versionWalk) hiddenSince(v bucket.Version, newer bucket.History) time.Time {
	if gaps := w.client.Gaps(); w.inGap(v) {
		return gaps[len(gaps)-1].Until
	}
	for _, next := range slices.Backward(newer) {
		if !w.inGap(next) {
			return next.Modified
		}
	}
	return w.client.LastClock()
}

func (w *versionWalk) remove(ctx context.Context, v bucket.Version) (gone bool, err error) {
	if err := w.mayDelete(ctx); err != nil {
		return false, err
	}
	err = w.client.DeleteVersion(ctx, v)
	if v.Deleted || !errors.Is(err, honeyant.Permission) && !errors.Is(err, honeyant.Invalid) {
		return err == nil, err
	}
	l, err := w.client.LockOf(ctx, v) // servers refuse in the same words for a lock and for a right
	if err == nil && w.client.LastClock().Sub(l.Until) > clockSlack {
		w.note(func(p *Pass) { p.Kept = true })
	}
	return false, err
}
