package snapshot

import (
	"context"
	"errors"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
)

// deletions is how many deletions run concurrently, so that the leader can batch them.
const deletions = 64

// purge deletes a directory entry and everything below it.
func (k *Manager) purge(ctx context.Context, parent honeyant.Ino, name string) error {
	a, err := k.lookup(ctx, parent, name)
	if err != nil {
		return ignoreGone(err)
	}
	p := &purger{k: k}
	p.group, ctx = errgroup.WithContext(ctx)
	p.group.SetLimit(deletions)
	p.group.Go(worker.Guard(ctx, func() error { return p.entry(ctx, parent, name, a.Ino, a.Mode&honeyant.ModeType) }))
	return p.group.Wait()
}

type purger struct {
	k     *Manager
	group *errgroup.Group
}

func ignoreGone(err error) error {
	if errors.Is(err, honeyant.NotExist) || errors.Is(err, honeyant.Stale) {
		return nil
	}
	return err
}

// entry deletes one entry. It empties a directory first.
func (p *purger) entry(ctx context.Context, parent honeyant.Ino, name string, ino honeyant.Ino, kind uint32) error {
	if kind != honeyant.ModeDir {
		_, err := meta.Do(ctx, p.k.o.Meta, &meta.Unlink{Volume: p.k.o.Volume, Parent: parent, Name: name})
		return ignoreGone(err)
	}
	var below sync.WaitGroup
	err := p.k.entries(ctx, ino, func(e meta.DirEntry) error {
		work := func() error {
			defer below.Done()
			return p.entry(ctx, ino, e.Name, e.Ino, e.Type)
		}
		below.Add(1)
		if p.group.TryGo(worker.Guard(ctx, work)) {
			return nil
		}
		return work()
	})
	below.Wait()
	if err != nil || ctx.Err() != nil {
		return ignoreGone(err)
	}
	_, err = meta.Do(ctx, p.k.o.Meta, &meta.Rmdir{Volume: p.k.o.Volume, Parent: parent, Name: name})
	return ignoreGone(err)
}
