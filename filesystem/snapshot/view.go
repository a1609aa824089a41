package snapshot

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/history"
	"github.com/honeyant/honeyant/meta/record"
)

// makeView creates a copy-on-write snapshot in place of its placeholder. It returns Unsupported if
// the snapshot must be made of clones instead.
func (k *Manager) makeView(ctx context.Context, p *worker.Pace, home honeyant.Ino, placeholder string, s Snapshot) error {
	if k.o.State == nil || s.From != "" { // a view shows a tree only under its own path
		return honeyant.Unsupported
	}
	r, err := meta.Do(ctx, k.o.Meta, &meta.OpenView{Volume: k.o.Volume, Path: split(s.Path)})
	if err != nil {
		return notThere(err, s.Path)
	}
	w, err := history.Find(k.o.State, k.o.Volume, uint64(r.First))
	if err != nil {
		return err
	}
	at := k.track(s.Name)
	defer p.Progress("", 0, 0)
	c, err := w.Tally(ctx, func(files, bytes uint64) {
		k.mu.Lock()
		defer k.mu.Unlock()
		at.files, at.bytes = files, bytes
		at.tell(p, s.Name)
	})
	if err == nil {
		err = k.addMembers(ctx, w.Base, c)
	}
	if err != nil {
		return err
	}
	s.State, s.Ended, s.Files, s.Bytes = Ready, k.o.Now(), c.Files, c.Bytes
	note, err := k.noteOf(ctx, s)
	if err != nil {
		return err
	}
	_, err = k.o.Meta.Do(ctx, &meta.PublishView{
		Volume: k.o.Volume, Base: w.Base, Home: home, Name: s.Name, Placeholder: placeholder, Note: note, Files: c.Files, Bytes: c.Bytes, Outside: c.Outside,
		Closed: s.Schedule == Nightly, // nobody has agreed that a file stays readable after a chmod
	})
	return err
}

// addMembers stores the members of the open view.
func (k *Manager) addMembers(ctx context.Context, base uint64, c *history.Tally) error {
	op := &meta.AddMembers{Volume: k.o.Volume, Base: base}
	for page := range c.Pages() {
		if len(op.Pages) == meta.MaxPages {
			if _, err := k.o.Meta.Do(ctx, op); err != nil {
				return err
			}
			op = &meta.AddMembers{Volume: k.o.Volume, Base: base}
		}
		op.Pages = append(op.Pages, page)
	}
	_, err := k.o.Meta.Do(ctx, op)
	return err
}

func (k *Manager) views() (head record.Views, err error) {
	if k.o.State == nil {
		return head, nil
	}
	raw, ok, err := k.o.State.Get(record.ViewsKey(k.o.Volume))
	if ok && err == nil {
		err = wire.Unmarshal(raw, head.Fields)
	}
	return head, err
}

// dropUnfinished drops the view that a failure or an earlier leader has left open.
func (k *Manager) dropUnfinished(ctx context.Context) error {
	head, err := k.views()
	if err == nil && head.Open {
		_, err = k.o.Meta.Do(ctx, &meta.DropView{Volume: k.o.Volume, Base: head.Base})
	}
	return err
}

// sweepSlice is how long a sweep may delay a new snapshot.
const sweepSlice = 200 * time.Millisecond

// sweep frees a part of what removed snapshots held, and reports whether there is more.
func (k *Manager) sweep(ctx context.Context) (more bool, err error) {
	head, err := k.views()
	more = err == nil && len(head.Sweep) > 0
	for began := time.Now(); more && time.Since(began) < sweepSlice; {
		r, err := meta.Do(ctx, paced{k.o.Meta}, &meta.SweepViews{Volume: k.o.Volume})
		if err != nil {
			return false, err
		}
		more = r.More
	}
	return more, err
}
