package buckets

// A restore sees a locked bucket as it was at a time of the server's clock. A recovery point is
// there only from the end of its upload on, which is later than the time that it claims. This file
// finds the time that selects each point. It trusts only what the server says of the uploads.

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/objects"
	"github.com/honeyant/honeyant/storage/retention"
)

// timesDeadline bounds the questions to a bucket for a list of its points.
const timesDeadline = 10 * time.Second

// upload is the objects of one backup.
type upload struct {
	id       honeyant.ChunkID // of its manifest
	chunks   []chunk.Info
	arrived  []time.Time // of each chunk
	labelled bool        // it was a kept point
	dropped  bool        // its label is deleted
}

// finished reports whether it has its manifest.
func (u *upload) finished() bool { return u.chunks[0].ID == u.id }

func (u *upload) kept() bool { return u.labelled && !u.dropped }

func (u *upload) ended() time.Time { return slices.MaxFunc(u.arrived, time.Time.Compare) }

// uploadLog lists the backups that a bucket has got.
type uploadLog struct {
	all      []*upload // by ID
	earliest time.Time // nothing in the bucket is older
}

// add takes objects in the order of their keys.
func (u *uploadLog) add(o bucket.Object, deleted bool) {
	n, ok := objects.ParseKey(o.Key)
	if !ok {
		return
	}
	id := backup.FirstChunk(n.ID.Incarnation(), backup.Number(n.ID))
	if len(u.all) == 0 || u.all[len(u.all)-1].id != id {
		u.all = append(u.all, &upload{id: id})
	}
	last := u.all[len(u.all)-1]
	last.chunks = append(last.chunks, chunk.Info{ID: n.ID, Generation: n.Generation, Sum: honeyant.ChunkSum{Length: uint32(n.Length())}})
	at := o.Modified.UTC().Truncate(time.Second)
	u.saw(at)
	// A second copy of a chunk must not move the backup past a break-in.
	if before := len(last.chunks) - 2; before >= 0 && last.chunks[before].ID == n.ID {
		last.arrived[len(last.arrived)-1] = earlier(at, last.arrived[len(last.arrived)-1])
	} else {
		last.arrived = append(last.arrived, at)
	}
	if backup.IsLabel(n.ID) {
		last.labelled, last.dropped = true, deleted
	}
}

func (u *uploadLog) saw(t time.Time) { u.earliest = earlier(t.Truncate(time.Second), u.earliest) }

// sawMarker notes the age of the marker, which precedes all backups.
func (u *uploadLog) sawMarker(h bucket.History) {
	for _, v := range h {
		u.saw(v.Modified)
	}
}

// allUploads lists the first version of each object of a backup, also of deleted ones.
func allUploads(ctx context.Context, client *bucket.Client) (*uploadLog, error) {
	u := &uploadLog{}
	for h, err := range client.Histories(ctx, objects.Backups, "") {
		if err != nil {
			return nil, err
		}
		if v, ok := h.Current(firstVersions); ok {
			u.add(v.Object, h[0].Deleted)
		}
	}
	return u, nil
}

// shownUploads lists the backups that a client sees. That takes far fewer requests than allUploads.
func shownUploads(ctx context.Context, client *bucket.Client) (*uploadLog, error) {
	u := &uploadLog{}
	for q := (bucket.Query{Prefix: objects.Backups}); ; {
		page, err := client.List(ctx, q)
		if err != nil {
			return nil, err
		}
		for _, o := range page.Objects {
			u.add(o, false)
		}
		q.Token = page.Next
		if q.Token == "" {
			return u, nil
		}
	}
}

// index returns the place of a backup in all, if it is there.
func (u *uploadLog) index(incarnation, number uint32) (int, bool) {
	return slices.BinarySearchFunc(u.all, backup.FirstChunk(incarnation, number), func(one *upload, id honeyant.ChunkID) int {
		return cmp.Or(cmp.Compare(one.id.Incarnation(), id.Incarnation()), cmp.Compare(one.id.Counter(), id.Counter()))
	})
}

// selector returns what selects a point. chain is its number and those of its bases.
func (u *uploadLog) selector(incarnation, number uint32, chain []uint32, made time.Time) retention.Selector {
	i, ok := u.index(incarnation, number)
	if !ok {
		return retention.Selector{}
	}
	ended := u.all[i].ended()
	// If the server's dates are not those of the first uploads, no time shows the point as the
	// newest.
	redated := made.Before(u.earliest) || slices.ContainsFunc(u.all[i+1:], func(next *upload) bool {
		return next.id.Incarnation() == incarnation && next.finished() && !next.ended().After(ended)
	})
	for _, base := range chain {
		j, ok := u.index(incarnation, base)
		redated = redated || ok && u.all[j].ended().After(ended)
	}
	switch {
	case redated:
		return retention.Selector{At: made, Redated: ended}
	case made.After(ended): // the leader's clock was ahead
		return retention.Selector{At: made}
	}
	return retention.Selector{At: ended}
}

// lastUpTo returns when the last backup that fits was complete, of those up to a time.
func (u *uploadLog) lastUpTo(t time.Time, fits func(*upload) bool) (last time.Time) {
	for _, one := range u.all {
		if ended := one.ended(); fits(one) && ended.After(last) && !ended.After(t) {
			last = ended
		}
	}
	return last
}

// Selectors returns, by their numbers, what selects the kept points of a bucket in a restore.
func (t *Table) Selectors(ctx context.Context, id honeyant.StoreID, points retention.Points) (map[uint32]retention.Selector, error) {
	ctx, cancel := context.WithTimeout(ctx, timesDeadline)
	defer cancel()
	conn, err := t.connect(ctx, t.entry(id))
	if err != nil {
		return nil, err
	}
	locked, err := mayBeLocked(ctx, conn.client)
	if err != nil {
		return nil, err
	}
	all := map[uint32]retention.Selector{}
	if !locked {
		for _, p := range points {
			all[p.Number] = retention.Selector{At: p.Made}
		}
		return all, nil
	}
	u, err := shownUploads(ctx, conn.client)
	if err != nil {
		return nil, err
	}
	h, _ := conn.client.History(ctx, markerKey) // without it, the oldest point may seem redated
	u.sawMarker(h)
	for _, p := range points {
		all[p.Number] = u.selector(p.Incarnation, p.Number, p.Chain, p.Made)
	}
	return all, nil
}
