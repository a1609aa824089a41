package handlers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
)

// bucketReport tells how the buckets stand. It runs on the leader.
type bucketReport struct {
	direct  meta.Doer // this node's own leader
	meta    meta.Doer // wherever the leader is
	state   State
	leading Leading
	buckets *buckets.Table
	known   func() *honeyant.Map // this node's newest map
}

// status describes the buckets, on the leader.
func (br *bucketReport) status(ctx context.Context, m *honeyant.Map) (list []api.BucketStatus, err error) {
	if len(m.Buckets()) == 0 {
		return nil, nil
	}
	all, err := buckets.Load(ctx, applied{br.state})
	if err != nil {
		return nil, err
	}
	ledger, err := buckets.LoadLedger(ctx, applied{br.state})
	if err != nil {
		return nil, err
	}
	backups, err := backup.Summary(ctx, applied{br.state})
	if err != nil {
		backups = &backup.List{} // backupFacts reports it
	}
	for _, c := range all {
		store, _ := m.Store(c.Store)
		account := ledger.Current(m, c.Store)
		b := api.BucketStatus{Store: c.Store.String(), Name: c.Name, URL: c.Location.String(), Endpoint: c.Location.Endpoint,
			Encrypted: !c.Plain, StoredBytes: store.Used, Prices: c.Prices, Trial: c.Trial, KeepsVersions: br.buckets.KeepsVersions(c.Store)}
		b.Overtaken = c.Overtaken
		if time.Now().Before(c.TakenBack.Until) {
			b.SparedUntil = c.TakenBack.Until
		}
		br.addLock(&b, &c)
		if c.Former != nil {
			b.MovingFrom = locationText(*c.Former)
		}
		if jobs, ok := br.leading.Jobs(); ok {
			if held, counted := jobs.State().Buckets[c.Store]; counted { // the map learns it later
				b.StoredBytes, b.PendingBytes = held.Stored, held.Pending
			}
		}
		if k := backups.NewestIn(c.Store); k != nil && br.buckets.Doubt(ctx, applied{br.state}, c.Store) == nil {
			b.BackupAge = new(time.Since(k.Made).Seconds())
		}
		if err := br.buckets.AddBill(ctx, applied{br.state}, m, ledger, &c, &b); err != nil {
			return nil, err
		}
		if nodes := slices.Sorted(maps.Keys(account.Problems)); len(nodes) > 0 {
			b.Problem = fmt.Sprintf("%s reports: %s", nodes[0], account.Problems[nodes[0]])
			b.CanRead = !br.buckets.AffectsReads(c.Store, account, nodes[0])
		}
		list = append(list, b)
	}
	return list, nil
}

// faults says why buckets cannot restore the colony, and which do not answer.
func (br *bucketReport) faults(ctx context.Context) (faults, unreached []string) {
	all, _ := buckets.Load(ctx, br.meta) // without them, the stores' IDs serve as names
	for _, id := range br.known().Buckets() {
		err := br.buckets.Restorable(ctx, br.direct, id)
		if err == nil {
			continue
		}
		if text := fmt.Sprintf("bucket %s: %s", all.Name(id), honeyant.Plain(err)); errors.Is(err, honeyant.Unavailable) {
			unreached = append(unreached, text)
		} else {
			faults = append(faults, text)
		}
	}
	return faults, unreached
}

// discount takes the buckets that cannot restore a new backup out of its count.
func (br *bucketReport) discount(ctx context.Context, made *api.BackupStatus, k *backup.Kept) error {
	all, err := buckets.Load(ctx, br.meta)
	var warnings []string
	for _, c := range all {
		if !br.known().FarPlaceOf(c.Store).IsZero() {
			continue // it gets recovery points instead
		}
		why := br.buckets.Problem(c.Store)
		if !k.In(c.Store) {
			why = cmp.Or(why, "honeyant status says why")
		} else if why != "" {
			made.Copies--
		}
		if why != "" && !c.Guest() {
			warnings = append(warnings, fmt.Sprintf("Bucket %s cannot restore this backup: %s.", c.Name, why))
		}
	}
	made.Warning = strings.Join(warnings, " ")
	return err
}

// addTo adds the buckets to a picture.
func (br *bucketReport) addTo(ctx context.Context, p *picture) (err error) {
	if p.buckets, err = br.status(ctx, p.m); err != nil {
		return err
	}
	if p.links, err = buckets.LinkUsage(ctx, applied{br.state}); err != nil {
		return err
	}
	for _, l := range p.links {
		if !l.Public {
			p.now.Buckets = append(p.now.Buckets, alerts.Bucket{Name: l.Name, Cost: l.Cost})
		}
	}
	for _, b := range p.buckets {
		id, _ := honeyant.ParseStoreID(b.Store)
		one := alerts.Bucket{Store: id, Name: b.Name, URL: b.URL, Endpoint: b.Endpoint, Problem: b.Problem, Cost: b.Cost, Trial: b.Trial, MovingFrom: b.MovingFrom,
			Unreadable: p.jobs.Buckets[id].OnlyCopies && !b.CanRead}
		one.Overtaken, one.SparedUntil = b.Overtaken, b.SparedUntil
		one.ReadOnly, one.Lock = b.ReadOnly, lockFacts(b.Lock)
		one.Clock, one.Lasting, one.Holdings = br.buckets.Clock(id), b.Lasting, b.Holdings
		one.Behind = p.m.FarPlaceOf(id).IsZero() && (b.BackupAge == nil || *b.BackupAge > time.Since(p.now.Backup.Made).Seconds())
		if jobs, ok := br.leading.Jobs(); ok {
			if one.Unconfirmed, err = jobs.Unconfirmed(ctx, p.m); err != nil {
				return err
			}
		}
		p.now.Buckets = append(p.now.Buckets, one)
	}
	return nil
}
