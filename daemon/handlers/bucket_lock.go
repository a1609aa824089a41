package handlers

import (
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/buckets"
)

// addLock adds what keeps a bucket from being changed.
func (br *bucketReport) addLock(b *api.BucketStatus, c *buckets.Config) {
	b.ReadOnly = c.ReadOnly
	b.DeletionRefused = br.buckets.DeletionRefused(c.Store)
	b.LockUnknown = c.Lock.Unasked
	b.Lock = br.buckets.LockStatus(c)
	if b.Lock != nil {
		b.KeepsVersions = c.Lock.Last.Kept // hiding is what a locked bucket is meant to do
	}
}

func lockFacts(l *api.BucketLock) alerts.BucketLock {
	if l == nil {
		return alerts.BucketLock{}
	}
	return alerts.BucketLock{Until: l.Until, Late: l.Late, Problem: l.Problem}
}
