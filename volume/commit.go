package volume

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/mount/handover"
	"github.com/honeyant/honeyant/internal/util/lazy"
	"github.com/honeyant/honeyant/internal/util/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/volume/extents"
	"github.com/honeyant/honeyant/volume/localstate"
	"github.com/honeyant/honeyant/volume/session"
)

// committer is what all commits of a volume need.
type committer struct {
	o        *Options
	state    *localstate.State
	client   *client
	policies *policies
}

// commit records a file's uploaded bytes in the metadata: in the journal under an exclusive lease,
// otherwise at the leader. A commit that is too large for one operation is split into parts.
type commit struct {
	by     *committer
	in     *inode
	name   string // of the call, for errors
	parent context.Context
	began  time.Time        // start of the upload; the deadline counts from here
	s      *session.Session // the session that created the chunks
	op     *meta.Commit
	todo   []*meta.Commit                              // the remaining parts of op
	upload func(context.Context) (*meta.Commit, error) // rebuilds op with new chunks

	log    meta.LogMark
	sent   time.Time // when op was first tried
	space  wait.Backoff
	expect meta.Content // expected content of the file before the next part
	second bool         // dead chunks were already replaced once
	reply  *meta.CommitReply
	err    error
	doubt  bool // it failed, but the leader may still apply it

	repeated bool // all its bytes come from calls that are handover.Repeated
}

// commitOp returns the operation that commits writebacks.
func commitOp(volume honeyant.VolumeID, batch []*writeback) *meta.Commit {
	first := batch[0]
	extents, chunks, killPriv := first.extents, first.chunks, first.killPriv
	for _, w := range batch[1:] {
		extents = append(extents[:len(extents):len(extents)], w.extents...)
		chunks = append(chunks[:len(chunks):len(chunks)], w.chunks...)
		killPriv = killPriv || w.killPriv
	}
	return &meta.Commit{
		Volume: volume, Ino: first.in.ino, Chunks: chunks, Extents: extents, KillPriv: killPriv,
		KeepTimes: first.keepTimes, At: batch[len(batch)-1].at, Written: first.since,
	}
}

// set replaces the operation to commit.
func (c *commit) set(op *meta.Commit) {
	c.op, c.todo, c.sent, c.space = op, []*meta.Commit{op}, time.Now(), wait.Backoff(20*time.Millisecond)
}

// next returns the next part.
func (c *commit) next() *meta.Commit {
	part := c.todo[0]
	part.Expect, part.Log = c.expect, c.log
	if len(c.todo) > 1 {
		part.Log = meta.LogMark{ID: c.log.ID, Below: part.Extents[len(part.Extents)-1].End()}
	}
	return part
}

// within returns the context for one attempt. A commit that has used up its deadline in the queue
// still gets a quarter of one.
func (c *commit) within() (context.Context, func()) {
	deadline := c.by.o.Deadline
	ctx := lazy.WithTimeoutCause(c.parent, max(deadline-time.Since(c.began), deadline/4), session.ErrDeadline)
	return ctx, ctx.End
}

var errWouldWait = errors.New("the commit would have to wait")

// impatient ends every wait at once.
var impatient = func() context.Context {
	ctx, cancel := context.WithCancelCause(context.Background())
	cancel(errWouldWait)
	return ctx
}()

// apply commits the next part to the journal, and reports whether the file is held exclusively. If
// not, it does nothing. It sends no request. If the journal has a backlog, it waits if patient is
// set, and otherwise fails with errWouldWait.
func (c *commit) apply(patient bool) (held bool) {
	ctx := impatient
	if patient {
		var cancel func()
		ctx, cancel = c.within()
		defer cancel()
	}
	if c.repeated {
		ctx = context.WithValue(ctx, localstate.RequestKey{}, handover.Repeated)
	}
	r, held, err := c.by.state.Apply(ctx, c.s, c.next())
	if held {
		c.note(r, err)
	}
	return held
}

// finish commits the remaining parts, until all are done or an error has no remedy. Without the
// exclusive lease it sends them to the leader. held means that apply has already tried the next
// part.
func (c *commit) finish(held bool) {
	for !c.try(held) {
		held = c.apply(true)
	}
}

func (c *commit) try(held bool) (done bool) {
	ctx, cancel := c.within()
	defer cancel()
	if !held {
		c.request(ctx)
	}
	return len(c.todo) == 0 || c.err != nil && !c.remedy(ctx)
}

// request sends the next part to the leader.
func (c *commit) request(ctx context.Context) {
	if c.s.Over() {
		c.err = honeyant.Fenced
		return
	}
	op := c.next()
	op.LowWater = c.s.Chunks.LowWater()
	c.note(c.by.state.Request(ctx, c.s, op))
	c.doubt = session.OutcomeUnknown(c.err)
	if honeyant.KindOf(c.err) == honeyant.Fenced {
		c.by.client.fence(c.s)
	}
}

// note records the result of the next part, and advances on success.
func (c *commit) note(r meta.Reply, err error) {
	reply, ok := r.(*meta.CommitReply)
	if err == nil && !ok {
		err = honeyant.E(c.name, honeyant.Internal, c.in.object(), fmt.Errorf("reply has type %T", r))
	}
	if c.err = err; err == nil {
		c.reply, c.todo = reply, c.todo[1:]
		c.expect = c.expect.After(&reply.Attr)
	}
}

// remedy tries to remove the cause of a refused commit, and reports whether to retry. It is the
// only retry policy for commits:
//
//	NoSpace                deleted data may free space: wait, up to Options.SpaceWait
//	TooLarge, OutOfRange   it replaces too many extents at once: halve it; or an inline append
//	                       now ends beyond the inline limit: upload it as a chunk
//	Conflict               policy or members changed since the chunks were placed: upload again
//	Stale                  a chunk is already dead, or the file is gone: upload again, once
func (c *commit) remedy(ctx context.Context) bool {
	switch honeyant.KindOf(c.err) {
	case honeyant.NoSpace:
		return time.Since(c.sent) < c.by.o.SpaceWait && c.space.Wait(ctx) == nil
	case honeyant.TooLarge, honeyant.OutOfRange:
		if c.op.Append {
			return len(c.op.Chunks) == 0 && c.renew(ctx)
		}
		return c.halve()
	case honeyant.Stale:
		if c.second {
			return false
		}
		c.second = true
	case honeyant.Conflict:
		if time.Since(c.began) >= c.by.o.Deadline {
			return false
		}
	default:
		return false
	}
	if wait.For(ctx, 100*time.Millisecond) != nil {
		return false
	}
	c.by.policies.forgetPolicies(c.in)
	return c.renew(ctx)
}

// renew uploads the bytes again, and reports whether that succeeded.
func (c *commit) renew(ctx context.Context) bool {
	op, err := c.upload(ctx)
	if c.err = err; err == nil {
		c.set(op)
	}
	return err == nil
}

// halve splits the next part in two, and reports whether it could.
func (c *commit) halve() bool {
	op := c.todo[0]
	lower, upper := extents.Halves(op.Extents)
	if lower == nil {
		return false
	}
	c.todo = append([]*meta.Commit{partOf(op, lower), partOf(op, upper)}, c.todo[1:]...)
	return true
}

// partOf returns a copy of op with only the given extents and their chunks.
func partOf(op *meta.Commit, some []honeyant.Extent) *meta.Commit {
	part := *op
	part.Extents, part.Chunks = some, nil
	for _, c := range op.Chunks {
		for i := range some {
			if some[i].Chunk == c.ID {
				part.Chunks = append(part.Chunks, c)
				break
			}
		}
	}
	return &part
}

// failure returns the commit's error as programs see it. Conflict and Exist become Unavailable:
// they would suggest that nothing was lost and that a retry helps.
func (c *commit) failure() error {
	if c.err == nil {
		return nil
	}
	if kind := honeyant.KindOf(c.err); kind == honeyant.Conflict || kind == honeyant.Exist {
		return honeyant.E(c.name, honeyant.Unavailable, c.in.object(), c.err)
	}
	return fault(c.parent, c.name, c.in.object(), c.err)
}
