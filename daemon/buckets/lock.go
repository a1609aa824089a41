package buckets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/objects"
	"github.com/honeyant/honeyant/storage/retention"
)

const day = 24 * time.Hour

// All that the colony keeps in a bucket stays locked for the reach: a day more than it keeps its
// past. These are the days beyond that.
const (
	lateDays    = 1  // left when the alert comes
	dueDays     = 2  // left when a pass begins
	uploadDays  = 3  // of an upload: each minute's version is billed so long
	passDays    = 8  // left after a pass, at least
	firstDays   = 14 // after the first pass, so that most garbage dies before the next renewal
	renewalDays = 28 // of a renewed lock
)

var errNoDefault = errors.New("it has no default retention any more")

// Lock is the state of a bucket's Object Lock. All its times are the server's.
type Lock struct {
	Uploads bucket.Retention `json:"uploads,omitzero"` // zero: the colony locks nothing
	Changed time.Time        `json:"changed,omitzero"` // when Uploads did
	Keep    int              `json:"keep,omitempty"`   // retention.Days

	Mode  string    `json:"mode,omitempty"` // the weakest that the last whole pass has seen
	Since time.Time `json:"since,omitzero"` // all has been locked from then on
	Until time.Time `json:"until,omitzero"` // no lock of a present object ends earlier

	// Most passes look only at recent uploads. The other objects have these.
	Checked  time.Time     `json:"checked,omitzero"`     // when the last pass without a failure began
	Whole    time.Time     `json:"whole,omitzero"`       // the target of the last whole one
	Earliest time.Time     `json:"earliest,omitzero"`    // the earliest end that was seen since that began
	Granted  time.Duration `json:"granted_ns,omitempty"` // by the last pass that saw an upload

	Pass Pass `json:"pass,omitzero"` // under way
	Last Pass `json:"last,omitzero"`

	Refused string `json:"refused,omitempty"` // why Uploads is zero against the owner's wish
	Failure string `json:"failure,omitempty"` // of the job's last step
	Unasked bool   `json:"unasked,omitempty"` // the key may not read the default retention
}

// ahead returns the reach plus some days.
func (l *Lock) ahead(days int) time.Duration { return time.Duration(l.Keep+1+days) * day }

// Holds reports whether all that the colony keeps in the bucket is locked, by this machine's clock.
func (l *Lock) Holds() bool { return l.holds(time.Now()) }

func (l *Lock) holds(now time.Time) bool { return now.Before(l.Until) }

// Late reports whether a pass should have ended, by this machine's clock.
func (l *Lock) Late() bool { return l.late(time.Now()) }

func (l *Lock) late(now time.Time) bool {
	return l.Uploads.Mode != "" && l.Until.Sub(now) < l.ahead(lateDays)
}

// distrust forgets what was recorded in the future. A clock was wrong then, so the record proves
// nothing, and it would put the next pass off.
func (l *Lock) distrust(now time.Time) {
	ahead := func(t time.Time) bool { return t.Sub(now) > clockSlack }
	longest := max(l.Uploads.Period(), l.ahead(renewalDays))
	if ahead(l.Changed) {
		l.Changed = now
	}
	if ahead(l.Pass.Began) || ahead(l.Last.Began) || ahead(l.Checked) || ahead(l.Since) || ahead(l.Until.Add(-longest)) {
		l.Since, l.Until = time.Time{}, time.Time{}
		l.forgetPasses()
	}
}

// forgetPasses makes the next pass a whole one.
func (l *Lock) forgetPasses() {
	l.Pass, l.Last = Pass{}, Pass{}
	l.Checked, l.Whole, l.Earliest, l.Granted = time.Time{}, time.Time{}, time.Time{}, 0
}

// Problem returns why locks are not renewed, or nothing.
func (l *Lock) Problem() string {
	return cmp.Or(l.Refused, l.Failure, l.Pass.Problem, l.Last.Problem)
}

// problemText keeps the settings small.
func problemText(err error) string { return fmt.Sprintf("%.250s", honeyant.Plain(bucket.Reason(err))) }

// setUploads changes how uploads are locked, and takes back what no longer holds for new ones.
func (l *Lock) setUploads(r bucket.Retention, now time.Time) {
	if r == l.Uploads {
		return
	}
	l.Changed = now
	if r.Mode != l.Uploads.Mode {
		l.Until = time.Time{}
	} else if end := l.Changed.Add(r.Period()); end.Before(l.Until) {
		l.Until = end
	}
	l.Uploads = r
	l.forgetPasses()
}

// reviewLock follows the bucket's default retention, which is how the owner asks for locks.
func (c *Config) reviewLock(ctx context.Context, client *bucket.Client, keep int) error {
	l := &c.Lock
	_, _ = client.Now(ctx) // so that the one refusal of a wrong clock is not taken for a missing right
	_, asked, err := client.ObjectLock(ctx)
	if err != nil && l.Uploads.Mode != "" {
		return err
	}
	if !errors.Is(err, honeyant.Unavailable) {
		l.Unasked = errors.Is(err, honeyant.Permission)
	}
	if asked.Mode == "" { // many keys may not ask, and many servers cannot answer
		if l.Uploads.Mode != "" {
			l.giveUp(errNoDefault, client.LastClock())
		}
		return nil
	}
	days := uploadDays
	if c.Former != nil { // no daily pass would extend them
		days = firstDays
	}
	asked.Days = max(asked.Days, keep+1+days)
	err = tryRights(ctx, client, asked)
	if err == nil {
		if keep > l.Keep { // their targets are too near, even if uploads are locked as before
			l.forgetPasses()
		}
		l.Keep, l.Refused = keep, ""
		l.setUploads(asked, client.LastClock())
	} else if errors.Is(err, honeyant.Permission) || errors.Is(err, honeyant.Invalid) {
		l.giveUp(err, client.LastClock()) // or the bucket would refuse all uploads too
		return nil
	}
	return err
}

func (l *Lock) giveUp(why error, now time.Time) {
	l.Refused = problemText(why)
	l.setUploads(bucket.Retention{}, now)
}

// tryRights extends the marker's lock, which tries each right that a renewal needs. If that fails,
// a second object tells whether the fault is only the marker's.
func tryRights(ctx context.Context, client *bucket.Client, r bucket.Retention) error {
	failure := lockMarker(ctx, client, r)
	if failure == nil {
		return nil
	}
	for h, err := range client.Histories(ctx, "", "") {
		if err != nil {
			break
		}
		v, shown := h.Current(client.Gaps())
		_, isChunk := objects.ParseKey(v.Key)
		if shown && isChunk {
			return tryLock(ctx, client, v, r)
		}
	}
	return failure
}

func lockMarker(ctx context.Context, client *bucket.Client, r bucket.Retention) error {
	h, err := client.History(ctx, markerKey)
	if err != nil {
		return err
	}
	v, ok := h.Current(client.Gaps())
	if !ok {
		return errNoMarker
	}
	return tryLock(ctx, client, v, r)
}

// tryLock extends a version's lock, and reads it back.
func tryLock(ctx context.Context, client *bucket.Client, v bucket.Version, r bucket.Retention) error {
	old, err := client.LockOf(ctx, v)
	if err != nil {
		return err
	}
	want := extended(old, r.Mode, r.Period(), client.LastClock())
	if err := client.Retain(ctx, v, want); err != nil {
		return err
	}
	got, err := client.LockOf(ctx, v)
	if err == nil && got.Until.Before(want.Until) {
		return honeyant.E("buckets.Lock", honeyant.Permission, "", errors.New("the server does not show the locks; the key needs s3:GetObjectRetention"))
	}
	return err
}

// extended returns a lock for a period from now. Servers let none in force shrink or change mode.
func extended(old bucket.Lock, mode string, period time.Duration, now time.Time) bucket.Lock {
	left := old.Until.Sub(now)
	if left > 0 {
		mode = old.Mode
	}
	return bucket.Lock{Mode: mode, Until: now.Add(max(period, left+time.Second)).Truncate(time.Second)}
}

// reviewAdded is reviewLock for Add, by which the owner also accepts that locking has ended.
func (t *Table) reviewAdded(ctx context.Context, leader meta.Doer, client *bucket.Client, c *Config) error {
	keep, err := retention.Days(ctx, leader)
	if err != nil {
		return err
	}
	l := &c.Lock
	l.Refused, l.Failure = "", ""
	if l.Last.Problem != "" {
		l.Last = Pass{} // try again at once
	}
	if err := c.reviewLock(ctx, client, keep); errors.Is(err, honeyant.Permission) {
		l.giveUp(err, client.LastClock())
	} else if err != nil {
		return err
	}
	if l.Refused == errNoDefault.Error() {
		l.Refused = ""
	}
	if c.Store == 0 {
		l.Changed = time.Time{} // no upload is under way
	}
	return nil
}
