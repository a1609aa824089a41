// A report on locks compares stored dates with the present. Both are the server's, so that a wrong
// clock on the leader cannot make an ended lock look valid.

package buckets

import (
	"cmp"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
)

// Clock returns the present time at a bucket's server, or zero if that has not answered this node.
// It sends no request.
func (t *Table) Clock(id honeyant.StoreID) time.Time {
	conn := t.entry(id).conn.Load()
	if conn == nil {
		return time.Time{}
	}
	return conn.client.LastClock()
}

// now is Clock, or else this machine's time.
func (t *Table) now(id honeyant.StoreID) time.Time { return cmp.Or(t.Clock(id), time.Now().UTC()) }

// LockStatus tells how a bucket's Object Lock stands. It is nil unless the bucket asks for locks.
func (t *Table) LockStatus(c *Config) *api.BucketLock {
	l, now := c.Lock, t.now(c.Store)
	if l.Uploads.Mode == "" && l.Refused == "" {
		return nil
	}
	problem := l.Problem()
	l.distrust(now)
	s := &api.BucketLock{Mode: strings.ToLower(l.Uploads.Mode), Late: l.late(now), Problem: problem}
	if l.holds(now) {
		s.Mode, s.Since, s.Until = strings.ToLower(l.Mode), l.Since, l.Until
	}
	return s
}
