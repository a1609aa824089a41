package commands

import (
	"strings"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/alerts"
	"github.com/honeyant/honeyant/node/buckets"
)

// addLock adds what keeps a bucket from being changed.
func (br *bucketReport) addLock(b *admin.BucketStatus, c *buckets.Config) {
	b.ReadOnly = c.ReadOnly
	b.DeletionRefused = br.buckets.DeletionRefused(c.Store)
	l := &c.Lock
	if l.Uploads.Mode == "" && l.Refused == "" {
		return
	}
	b.KeepsVersions = l.Last.Kept // hiding is what a locked bucket is meant to do
	b.Lock = &admin.BucketLock{Mode: strings.ToLower(l.Uploads.Mode), Late: l.Late(), Problem: l.Problem()}
	if l.Holds() {
		b.Lock.Mode = strings.ToLower(l.Mode)
		b.Lock.Since, b.Lock.Until = l.Since, l.Until
	}
}

func lockFacts(l *admin.BucketLock) alerts.BucketLock {
	if l == nil {
		return alerts.BucketLock{}
	}
	return alerts.BucketLock{Until: l.Until, Late: l.Late, Problem: l.Problem}
}
