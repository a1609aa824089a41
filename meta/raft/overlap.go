package raft

import (
	"context"
	"encoding/binary"
	"slices"
	"sync/atomic"

	hraft "github.com/hashicorp/raft"

	"github.com/honeyant/honeyant/internal/kv"
)

// raft syncs an entry on the leader before it sends it, so a commit would take two syncs in a row.
// Here they overlap: overlappedLog lets raft continue during the leader's sync, and gatedTransport
// withholds the followers' acknowledgements until that sync has ended. A quorum needs at least one
// acknowledgement, so an entry commits only when the leader has it on disk too (C12).

// overlappedLog is the logStore as raft sees it. At most one write runs in the background, and all
// other changes wait for it.
type overlappedLog struct {
	*logStore
	past    *lossGuard
	raft    atomic.Pointer[hraft.Raft] // nil while raft starts
	pending atomic.Pointer[logWrite]   // stays set after a failure, which halts the node
	terms   termBarrier

	voteTerm uint64 // of the vote that raft's main goroutine is about to record
}

// raft's keys in the stable store.
const (
	termKey     = "CurrentTerm"
	voteTermKey = "LastVoteTerm"
	voteKey     = "LastVoteCand"
)

type logWrite struct {
	entries []*hraft.Log
	done    chan struct{}
	err     error // set before done is closed
}

// StoreLog implements raft.LogStore.
func (l *overlappedLog) StoreLog(entry *hraft.Log) error { return l.StoreLogs([]*hraft.Log{entry}) }

// StoreLogs implements raft.LogStore. Only raft's main goroutine calls it.
func (l *overlappedLog) StoreLogs(entries []*hraft.Log) error {
	if err := l.settle(); err != nil {
		return err
	}
	if !l.mayOverlap(entries) {
		return l.logStore.StoreLogs(entries)
	}
	w := &logWrite{entries: entries, done: make(chan struct{})}
	l.pending.Store(w)
	go func() {
		defer close(w.done)
		if w.err = l.logStore.StoreLogs(entries); w.err == nil {
			l.pending.Store(nil)
		}
	}()
	return nil
}

// mayOverlap reports whether this node leads and cannot commit the entries by itself.
func (l *overlappedLog) mayOverlap(entries []*hraft.Log) bool {
	r := l.raft.Load()
	if r == nil || r.State() != hraft.Leader || len(entries) == 0 {
		return false
	}
	voters := 0
	for _, s := range r.GetConfiguration().Configuration().Servers {
		if s.Suffrage == hraft.Voter {
			voters++
		}
	}
	return voters > 1 && !slices.ContainsFunc(entries, func(e *hraft.Log) bool { return e.Type != hraft.LogCommand })
}

// settle waits for the background write, for as long as the disk takes.
func (l *overlappedLog) settle() error {
	w := l.pending.Load()
	if w == nil {
		return nil
	}
	<-w.done
	return w.err
}

// awaitDurable returns when entries that were sent are on this node's disk.
func (l *overlappedLog) awaitDurable(ctx context.Context, sent []*hraft.Log) error {
	w := l.pending.Load()
	if w == nil || len(sent) == 0 || sent[len(sent)-1].Index < w.entries[0].Index {
		return nil
	}
	select {
	case <-w.done:
		return w.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// GetLog implements raft.LogStore.
func (l *overlappedLog) GetLog(index uint64, entry *hraft.Log) error {
	if w := l.pending.Load(); w != nil {
		if first := w.entries[0].Index; index >= first && index-first < uint64(len(w.entries)) {
			*entry = *w.entries[index-first]
			return nil
		}
	}
	return l.logStore.GetLog(index, entry)
}

// DeleteRange implements raft.LogStore.
func (l *overlappedLog) DeleteRange(lower, upper uint64) error {
	if err := l.settle(); err != nil {
		return err
	}
	if err := l.past.mayDelete(lower, upper); err != nil {
		return err
	}
	return l.logStore.DeleteRange(lower, upper)
}

// SetUint64 implements raft.StableStore. A new term waits for the background write, because as a
// follower this node acknowledges the entries in its log without storing them again.
func (l *overlappedLog) SetUint64(key []byte, value uint64) error {
	if string(key) == termKey {
		l.terms.raise(value)
	}
	if err := l.settle(); err != nil {
		return l.stop(err)
	}
	if string(key) == voteTermKey {
		// Store the term together with the candidate, which follows in Set. Next to the candidate
		// of an earlier vote, it would look like a vote that was never given.
		l.voteTerm = value
		return nil
	}
	return l.logStore.SetUint64(key, value)
}

// Set implements raft.StableStore. raft records each vote here, including one for itself, and
// withholds the vote after an error.
func (l *overlappedLog) Set(key, value []byte) error {
	if string(key) != voteKey {
		return l.logStore.Set(key, value)
	}
	if err := l.past.mayVote(nodeOf(string(value))); err != nil {
		return err
	}
	var b kv.Batch
	b.Put(stableKey([]byte(voteTermKey)), binary.BigEndian.AppendUint64(nil, l.voteTerm))
	b.Put(stableKey(key), value)
	if err := l.db.ApplySync(&b); err != nil {
		return l.stop(err)
	}
	return nil
}

// gatedTransport withholds each acknowledgement until the leader has the entries on disk.
type gatedTransport struct {
	*transport
	log *overlappedLog
}

// AppendEntries implements raft.Transport.
func (t gatedTransport) AppendEntries(id hraft.ServerID, target hraft.ServerAddress, args *hraft.AppendEntriesRequest, resp *hraft.AppendEntriesResponse) error {
	if err := t.transport.AppendEntries(id, target, args, resp); err != nil {
		return err
	}
	return t.log.awaitDurable(t.life, args.Entries)
}

// AppendEntriesPipeline implements raft.Transport.
func (t gatedTransport) AppendEntriesPipeline(id hraft.ServerID, target hraft.ServerAddress) (hraft.AppendPipeline, error) {
	inner, err := t.transport.AppendEntriesPipeline(id, target)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(t.life)
	p := &gatedPipeline{AppendPipeline: inner, replies: make(chan hraft.AppendFuture), cancel: cancel}
	go p.forward(ctx, t.log)
	return p, nil
}

type gatedPipeline struct {
	hraft.AppendPipeline
	replies chan hraft.AppendFuture
	cancel  context.CancelFunc
}

func (p *gatedPipeline) forward(ctx context.Context, log *overlappedLog) {
	for {
		select {
		case reply := <-p.AppendPipeline.Consumer():
			if log.awaitDurable(ctx, reply.Request().Entries) != nil {
				return
			}
			select {
			case p.replies <- reply:
			case <-ctx.Done():
			}
		case <-ctx.Done():
			return
		}
	}
}

// Consumer implements raft.AppendPipeline.
func (p *gatedPipeline) Consumer() <-chan hraft.AppendFuture { return p.replies }

// Close implements raft.AppendPipeline.
func (p *gatedPipeline) Close() error {
	p.cancel()
	return p.AppendPipeline.Close()
}
