package buckets

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/retention"
)

const (
	reviewEvery   = 6 * time.Hour
	reviewRefused = time.Hour
	reviewFailing = 2 * time.Minute // uploads may fail because they ask for a lock
	uploadsSettle = 5 * time.Minute // outlasts an upload with its retries
	passRetry     = 6 * time.Hour   // after a pass in which some objects failed
)

// Auditor gives the evidence for removing versions. maintenance.Service implements it.
type Auditor interface {
	// Complete reports whether a bucket shows all the objects that the metadata lists there.
	Complete(ctx context.Context, m *honeyant.Map, id honeyant.StoreID) (bool, error)
	// Unconfirmed reports whether objects from before a restore or promotion must stay.
	Unconfirmed(ctx context.Context, m *honeyant.Map) (bool, error)
}

// lockRenewer is the leader's job. Its progress is in the buckets' settings.
type lockRenewer struct {
	t       *Table
	auditor Auditor
}

// LockJob returns the job that renews locks, and removes hidden versions once their locks end.
func (t *Table) LockJob(a Auditor) worker.Job {
	k := &lockRenewer{t, a}
	return worker.Job{Name: "lock", Every: time.Minute, Delay: 10 * time.Second, Pace: 1, Backoff: time.Minute, MaxBackoff: 10 * time.Minute, Run: k.step}
}

func (k *lockRenewer) step(ctx context.Context, _ *worker.Pace) (more bool, last error) {
	m := k.t.o.Map()
	if m == nil {
		return false, nil
	}
	for _, id := range m.Buckets() {
		unfinished, err := k.visit(ctx, k.t.entry(id))
		more = more || unfinished
		last = errors.Join(last, err)
	}
	if more {
		return true, nil // a failing bucket must not slow the pass of another
	}
	return false, last
}

// visit does a slice of the work for one bucket, and records the outcome.
func (k *lockRenewer) visit(ctx context.Context, e *entry) (more bool, err error) {
	conn, err := k.t.connect(ctx, e)
	if err != nil || conn.config.readOnly() != nil {
		return false, err
	}
	all, err := Load(ctx, k.t.o.Meta) // a connection outlasts changes of the progress
	c := all.Of(e.id)
	if err != nil || c == nil || !c.same(&conn.config) {
		return false, err
	}
	before := c.Lock
	c.Lock.Failure = ""
	err = k.review(ctx, e, conn, c)
	more, failure := k.work(ctx, conn, c) // also after a failed review: the locks end all the same
	err = cmp.Or(err, failure)
	if err != nil && before.inUse() {
		c.Lock.Failure = problemText(err)
	}
	if c.Lock != before {
		unsaved := k.t.amend(ctx, conn, func(stored *Config) { stored.Lock, stored.Gaps = c.Lock, c.Gaps })
		more = more && unsaved == nil
		err = errors.Join(err, unsaved)
	}
	if err != nil {
		e.reviewed.Store(nil) // its outcome may not be recorded
	}
	return more, err
}

// work does a slice of a pass, if one is due by the server's clock.
func (k *lockRenewer) work(ctx context.Context, conn *connection, c *Config) (more bool, err error) {
	if !c.Lock.inUse() && len(c.Gaps) == 0 {
		return false, nil
	}
	now, err := conn.client.Now(ctx)
	if err != nil {
		return false, err
	}
	c.Lock.distrust(now)
	if !c.passDue(now) {
		return false, nil
	}
	err = k.advance(ctx, conn, c)
	return err == nil && c.passDue(conn.client.LastClock()), err
}

// inUse reports whether the bucket has ever asked for locks, or had a pass.
func (l *Lock) inUse() bool { return *l != Lock{Unasked: l.Unasked} }

// review asks the bucket for its default retention, if that is due.
func (k *lockRenewer) review(ctx context.Context, e *entry, conn *connection, c *Config) error {
	l := &c.Lock
	keep, err := retention.Days(ctx, k.t.o.Meta)
	if err != nil {
		return err
	}
	every := reviewEvery
	switch locks := l.Uploads.Mode != ""; {
	case locks && keep != l.Keep:
		every = 0
	case locks && e.failure.Load() != nil:
		every = reviewFailing
	case l.Refused != "":
		every = reviewRefused
	}
	if at := e.reviewed.Load(); at != nil && time.Since(*at) < every {
		return nil
	}
	e.reviewed.Store(new(time.Now()))
	return c.reviewLock(ctx, conn.client, keep)
}

// passDue reports whether a pass should begin or go on.
func (c *Config) passDue(now time.Time) bool {
	l := &c.Lock
	switch {
	case c.Former != nil, now.Sub(l.Changed) < uploadsSettle:
		return false
	case !l.Pass.Began.IsZero():
		return true
	case l.Uploads.Mode != "":
		return (l.due(l.Until, now) || l.due(cmp.Or(l.Whole, l.Until), now)) && now.Sub(l.Last.Began) >= passRetry
	}
	hasHidden := !l.Changed.IsZero() || len(c.Gaps) > 0
	return hasHidden && now.Sub(l.Last.Began) >= (passDays-dueDays)*day
}

// due reports whether locks that end at a time need a pass.
func (l *Lock) due(end, now time.Time) bool { return end.Sub(now) <= l.ahead(dueDays) }

// beginPass leaves out the objects that earlier passes have locked for long enough.
func (l *Lock) beginPass(now time.Time) {
	l.Pass = Pass{Began: now, Target: now.Add(l.ahead(passDays)), Records: true}
	if l.Uploads.Mode != "" && !l.due(l.Whole, now) {
		l.Pass.From = l.Checked.Add(-clockSlack)
	}
}

// advance begins, continues or ends a pass.
func (k *lockRenewer) advance(ctx context.Context, conn *connection, c *Config) error {
	// A renewal destroys nothing. So another owner stops it, but an unreadable marker does not.
	unproven := k.t.Owned(ctx, c.Store)
	if errors.Is(unproven, errRestored) || errors.Is(unproven, errOvertaken) {
		return unproven
	}
	m := k.t.o.Map()
	unconfirmed, err := k.auditor.Unconfirmed(ctx, m)
	if err != nil {
		return err
	}
	l := &c.Lock
	if l.Pass.Began.IsZero() {
		l.beginPass(conn.client.LastClock())
		complete, _ := k.auditor.Complete(ctx, m, c.Store) // renewals do not depend on it
		l.Pass.Complete = complete && l.Pass.Began.After(c.TakenBack.Until) && time.Now().After(c.TakenBack.Until)
	}
	if errors.Is(unproven, errNoMarker) { // the version that a restore needs is not renewed
		l.Pass.Problem = problemText(errNoMarker)
	}
	w := &versionWalk{client: conn.client, lock: *l, pass: l.Pass, unconfirmed: unconfirmed, incarnation: m.Incarnation,
		sweeps:    l.Pass.Complete && unproven == nil,
		mayDelete: func(ctx context.Context) error { return k.t.mayDelete(ctx, conn) }}
	done, err := w.slice(ctx)
	if err == nil && w.failures.Load() > 0 {
		_, err = conn.client.History(ctx, markerKey) // if the whole bucket fails, the slice is repeated
	}
	if err != nil {
		return err
	}
	l.Pass = w.pass
	if done {
		c.endPass(conn.client.LastClock())
	}
	return nil
}

// endPass records what a pass has established.
func (c *Config) endPass(now time.Time) {
	l := &c.Lock
	l.Last, l.Pass = l.Pass, Pass{}
	l.Last.After = ""
	if !l.Last.InGaps {
		c.Gaps = nil
	}
	if l.Uploads.Mode == "" || l.Last.Problem != "" {
		return
	}
	if !l.holds(now) {
		l.Since = now
	}
	whole := l.Last.From.IsZero()
	if whole {
		l.Mode = l.Uploads.Mode
	}
	if l.Last.Governed {
		l.Mode = bucket.Governance
	}
	if !l.Last.Records {
		l.Until = l.Last.Target
		return
	}
	if whole {
		l.Whole, l.Earliest = l.Last.Target, time.Time{}
	}
	l.Checked, l.Earliest = l.Last.Began, earlier(l.Earliest, l.Last.Earliest)
	l.Granted = cmp.Or(l.Last.Granted, l.Granted)
	period := l.Uploads.Period() // of the uploads that no pass has seen yet
	if l.Granted != 0 && l.Granted < period-clockSlack {
		period = l.Granted
	}
	l.Until = earlier(l.Earliest, l.Checked.Add(period))
}

// earlier returns the earlier of two times. Zero is none.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
