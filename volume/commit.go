package volume

import (
	"context"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/lazy"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/volume/extents"
	"github.com/honeyant/honeyant/volume/session"
)

// commit brings stored bytes of a file into the metadata: here if the file is held, else at the
// leader. What is too much for one operation is committed in parts.
type commit struct {
	in     *inode
	name   string // of the call, for errors
	parent context.Context
	began  time.Time        // of the upload; all is over a deadline later
	s      *session.Session // that made the chunks
	op     *meta.Commit
	todo   []*meta.Commit                              // the parts of op that are left
	upload func(context.Context) (*meta.Commit, error) // makes op again, with new chunks

	sent   time.Time // when op was asked for
	space  wait.Backoff
	expect meta.Content // of the file before the next part
	second bool         // chunks that were dead have been replaced
	reply  *meta.CommitReply
	err    error
	doubt  bool // it failed, but the leader may still carry it out
}

// commitOf makes one commit of writebacks that follow each other.
func (in *inode) commitOf(batch []*writeback) *commit {
	first := batch[0]
	c := &commit{
		in: in, name: "volume.Flush", parent: in.v.ctx, began: first.began, s: first.session, expect: in.expectedBy(batch),
		upload: func(ctx context.Context) (*meta.Commit, error) {
			for _, w := range batch {
				if err := w.uploadAgain(ctx); err != nil {
					return nil, err
				}
			}
			return commitOp(batch), nil
		},
	}
	c.set(commitOp(batch))
	return c
}

// commitOp returns the operation that commits writebacks.
func commitOp(batch []*writeback) *meta.Commit {
	first := batch[0]
	extents, chunks, killPriv := first.extents, first.chunks, first.killPriv
	for _, w := range batch[1:] {
		extents = append(extents[:len(extents):len(extents)], w.extents...)
		chunks = append(chunks[:len(chunks):len(chunks)], w.chunks...)
		killPriv = killPriv || w.killPriv
	}
	return &meta.Commit{
		Volume: first.in.v.o.Volume, Ino: first.in.ino, Chunks: chunks, Extents: extents, KillPriv: killPriv,
		KeepTimes: first.keepTimes, At: batch[len(batch)-1].at, Written: first.since,
	}
}

// set makes op what is to be committed.
func (c *commit) set(op *meta.Commit) {
	c.op, c.todo, c.sent, c.space = op, []*meta.Commit{op}, time.Now(), wait.Backoff(20*time.Millisecond)
}

// next returns the next part.
func (c *commit) next() *meta.Commit {
	c.todo[0].Expect = c.expect
	return c.todo[0]
}

// within bounds one try. A commit that has waited long for its turn gets some time all the same.
func (c *commit) within() (context.Context, func()) {
	deadline := c.in.v.o.Deadline
	ctx := lazy.WithTimeoutCause(c.parent, max(deadline-time.Since(c.began), deadline/4), session.ErrDeadline)
	return ctx, ctx.End
}

// apply makes the next part here; false: the file is not held. It asks nobody, but waits while the
// leader is behind with what was done before.
func (c *commit) apply() (held bool) {
	ctx, cancel := c.within()
	defer cancel()
	r, held, err := c.in.v.state.Apply(ctx, c.s, c.next())
	if held {
		c.note(r, err)
	}
	return held
}

// finish makes what is left, at the leader where the file is not held, until all is done or a
// refusal has no remedy. held says that the next part was tried here.
func (c *commit) finish(held bool) {
	for !c.try(held) {
		held = c.apply()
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

// request has the leader make the next part.
func (c *commit) request(ctx context.Context) {
	if c.s.Over() {
		c.err = honeyant.Fenced
		return
	}
	op := c.next()
	op.LowWater = c.s.Chunks.LowWater()
	c.note(c.in.v.state.Request(ctx, c.s, op))
	c.doubt = session.OutcomeUnknown(c.err)
	if honeyant.KindOf(c.err) == honeyant.Fenced {
		c.in.v.fence(c.s)
	}
}

// note takes in the answer to the next part.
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

// remedy does what may let a refused commit succeed, and reports whether to try again. This is the
// one place that decides it:
//
//	NoSpace                deleted bytes come back: wait, for Options.SpaceWait
//	TooLarge, OutOfRange   it replaces too many extents at a time: halve it; an append of inline bytes
//	                       goes too far into the file by now: put them into a chunk
//	Conflict               policy or members have changed since the chunks were placed: upload again
//	Stale                  a chunk is dead already, or the file is gone: upload again, once
func (c *commit) remedy(ctx context.Context) bool {
	v := c.in.v
	switch honeyant.KindOf(c.err) {
	case honeyant.NoSpace:
		return time.Since(c.sent) < v.o.SpaceWait && c.space.Wait(ctx) == nil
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
		if time.Since(c.began) >= v.o.Deadline {
			return false
		}
	default:
		return false
	}
	if wait.For(ctx, 100*time.Millisecond) != nil {
		return false
	}
	v.forgetPolicies(c.in)
	return c.renew(ctx)
}

// renew uploads the bytes again; false: that failed.
func (c *commit) renew(ctx context.Context) bool {
	op, err := c.upload(ctx)
	if c.err = err; err == nil {
		c.set(op)
	}
	return err == nil
}

// halve divides the next part; false: it cannot be.
func (c *commit) halve() bool {
	op := c.todo[0]
	lower, upper := extents.Halves(op.Extents)
	if lower == nil {
		return false
	}
	c.todo = append([]*meta.Commit{partOf(op, lower), partOf(op, upper)}, c.todo[1:]...)
	return true
}

// partOf returns the commit of some of an operation's extents.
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

// failure is the error of a commit for programs. A Conflict would say that nothing was lost and
// that they should try again.
func (c *commit) failure() error {
	if c.err == nil {
		return nil
	}
	if kind := honeyant.KindOf(c.err); kind == honeyant.Conflict || kind == honeyant.Exist {
		return honeyant.E(c.name, honeyant.Unavailable, c.in.object(), c.err)
	}
	return c.in.v.fault(c.parent, c.name, c.in.object(), c.err)
}
