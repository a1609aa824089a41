// Package lossbook takes a machine's losses to the colony's record of losses. It holds them in a
// file while the leader is out of reach.
package lossbook

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

const (
	// deliverDeadline bounds one call to the leader.
	deliverDeadline = 10 * time.Second
	// pause is the least time between two writes of the file, and between two tries to deliver.
	pause = time.Second
)

// Options configure a Book. Save and Note need only the first two.
type Options struct {
	FS   vfs.FS // encrypts, if the node does: the file has paths
	Dir  string // the node's directory
	Meta meta.Doer
	Log  *slog.Logger // default: discards
}

// Book holds the losses that the colony's record lacks. It is safe for concurrent use.
type Book struct {
	o               Options
	unsaved, unsent chan struct{}
	saving          syncx.Turn // guards saved
	saved           uint64     // number, when the file was written

	mu     sync.Mutex // guards what follows; never held during I/O
	held   map[string]record.Loss
	listed map[record.LossKind]int
	number uint64 // of the last change
}

// Open returns the book of a node, with what its file has. An unreadable file is itself a loss.
func Open(o Options) *Book {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	b := &Book{o: o, unsaved: make(chan struct{}, 1), unsent: make(chan struct{}, 1), saving: syncx.New(1),
		held: map[string]record.Loss{}, listed: map[record.LossKind]int{}}
	all, err := readFile(o.FS, o.Dir)
	b.Note(all...)
	if b.saved = b.number; err != nil {
		o.Log.Error("cannot read this machine's list of losses", "error", err)
		b.Note(record.Loss{Kind: record.LossWrite, Detail: "a machine's own list of losses was unreadable; its log has them"})
	}
	return b
}

// Note takes losses that have happened. It does not block.
func (b *Book) Note(losses ...record.Loss) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, l := range losses {
		l.Complete(honeyant.TimeOf(time.Now()))
		if _, there := b.held[string(l.Key())]; !there && b.listed[l.Kind] >= limit.MaxHeldLosses {
			l.Fold()
		}
		key := string(l.Key())
		if old, there := b.held[key]; there {
			l.Merge(&old)
		} else if !l.Rest {
			b.listed[l.Kind]++
		}
		l.Number = b.changed()
		b.held[key] = l
		wait.Wake(b.unsent)
	}
}

// changed numbers a change, and has it saved. mu is held.
func (b *Book) changed() uint64 {
	b.number++
	wait.Wake(b.unsaved)
	return b.number
}

// Record takes losses that are about to happen. After an error they may not be on record, so the
// caller must not give anything up yet.
func (b *Book) Record(ctx context.Context, losses ...record.Loss) error {
	for batch := range slices.Chunk(losses, meta.MaxLossBatch) {
		batch = slices.Clone(batch)
		for i := range batch {
			batch[i].Complete(honeyant.TimeOf(time.Now()))
		}
		if err := b.send(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

func (b *Book) send(ctx context.Context, batch []record.Loss) error {
	ctx, cancel := context.WithTimeout(ctx, deliverDeadline)
	defer cancel()
	_, err := b.o.Meta.Do(ctx, &meta.NoteLosses{Losses: batch})
	return err
}

// Held returns what the record lacks, and the number for Ack. A directory comes before the files
// that were made in it.
func (b *Book) Held() (all []record.Loss, number uint64) {
	b.mu.Lock()
	all, number = slices.Collect(maps.Values(b.held)), b.number
	b.mu.Unlock()
	slices.SortFunc(all, func(x, y record.Loss) int { return cmp.Or(cmp.Compare(x.Ino, y.Ino), cmp.Compare(x.Number, y.Number)) })
	return all, number
}

// Ack forgets the losses that have not changed since Held returned seen.
func (b *Book) Ack(ctx context.Context, seen uint64) error {
	b.mu.Lock()
	for _, l := range b.held {
		if l.Number <= seen {
			b.forget(&l)
		}
	}
	b.mu.Unlock()
	return b.Save(ctx)
}

// forget removes an entry. mu is held.
func (b *Book) forget(l *record.Loss) {
	if delete(b.held, string(l.Key())); !l.Rest {
		b.listed[l.Kind]--
	}
	b.changed()
}

// Save makes the book durable.
func (b *Book) Save(ctx context.Context) error {
	if err := b.saving.Take(ctx); err != nil {
		return err
	}
	defer b.saving.Give()
	all, number := b.Held()
	if number == b.saved {
		return nil
	}
	err := writeFile(b.o.FS, b.o.Dir, all)
	if err == nil {
		b.saved = number
	}
	return err
}

// Run saves and delivers until ctx ends. Neither waits for the other: a loss is likeliest when the
// disk or the leader is in trouble.
func (b *Book) Run(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() { repeat(ctx, b.unsent, b.deliver) })
	repeat(ctx, b.unsaved, b.Save)
	wg.Wait()
	if err := b.Save(context.WithoutCancel(ctx)); err != nil {
		b.o.Log.Error("cannot save this machine's list of losses", "error", err)
	}
}

// repeat runs step after each signal, and again until it succeeds.
func repeat(ctx context.Context, due chan struct{}, step func(context.Context) error) {
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-due:
			if step(ctx) != nil {
				wait.Wake(due)
			}
			_ = wait.For(ctx, pause)
		}
	}
}

func (b *Book) deliver(ctx context.Context) error {
	all, _ := b.Held()
	for batch := range slices.Chunk(all, meta.MaxLossBatch) {
		if err := b.send(ctx, batch); err != nil {
			return err
		}
		b.delivered(batch)
	}
	return nil
}

// delivered keeps only what was added to the entries while they were on their way.
func (b *Book) delivered(batch []record.Loss) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, sent := range batch {
		l, there := b.held[string(sent.Key())]
		switch {
		case !there:
		case l.Number == sent.Number:
			b.forget(&l)
		default:
			l.Bytes, l.Changes, l.Count = l.Bytes-min(l.Bytes, sent.Bytes), l.Changes-min(l.Changes, sent.Changes), max(1, l.Count-min(l.Count, sent.Count))
			b.held[string(l.Key())] = l
			b.changed()
		}
	}
}

// Read returns a part of the colony's record: the entries after a cursor that keep accepts, until
// it has at least most. The numbers are those from before the first entry was read.
func Read(ctx context.Context, d meta.Doer, after []byte, most int, keep func(*record.Loss) bool) (part meta.LossesReply, err error) {
	for first := true; first || len(part.Next) > 0 && len(part.Losses) < most; first = false {
		page, err := meta.Do(ctx, d, &meta.ListLosses{After: after})
		if err != nil {
			return meta.LossesReply{}, err
		}
		if first {
			part.Number, part.Unsought = page.Number, page.Unsought
		}
		for _, l := range page.Losses {
			if keep == nil || keep(&l) {
				part.Losses = append(part.Losses, l)
			}
		}
		after, part.Next = page.Next, page.Next
	}
	return part, nil
}
