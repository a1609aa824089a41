package vfs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/filesystem/vfs/extents"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

// committer is what all commits of a volume need.
type committer struct {
	o        *Options
	state    *metacache.State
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
	s      *session.Session // the session that created the chunks
	op     *meta.Commit
	todo   []*meta.Commit                              // the remaining parts of op
	upload func(context.Context) (*meta.Commit, error) // rebuilds op with new chunks

	log      meta.LogMark
	sent     time.Time // when op was first tried
	space    wait.Backoff
	expect   meta.Content // expected content of the file before the next part
	fallback meta.Content // the same once it is overdue, if it expects nothing before
	second   bool         // dead chunks were already replaced once
	reply    *meta.CommitReply
	err      error
	doubt    bool // it failed, but the leader may still apply it

	repeated bool // all its bytes come from calls that are handover.Repeated
	authors  fence.Authors

	batch    []*writeback  // nil if its caller waits, and can fail instead
	conflict func()        // gives the file's uncommitted writebacks a copy to go to
	aside    bool          // it went to that copy
	pause    time.Duration // before the last upload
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
	if c.log.ID.Session() != c.s.Meta.ID() { // the leader replays the logs of an expired session
		part.Log = meta.LogMark{}
	} else if len(c.todo) > 1 {
		part.Log = meta.LogMark{ID: c.log.ID, Below: part.Extents[len(part.Extents)-1].End()}
	}
	if c.batch != nil {
		c.in.mu.Lock()
		part.ExpectFrom(c.batch[0].due, c.fallback)
		c.in.mu.Unlock()
	}
	return part.AsOf(time.Now())
}

// within returns the context for one attempt. The parent has the deadline, if there is one.
func (c *commit) within() (context.Context, func()) { return session.Patient(c.parent) }

// firstUploadPause doubles each time that the leader refuses a commit's chunks.
const firstUploadPause = 100 * time.Millisecond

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
	if c.copy() != nil {
		return false
	}
	ctx := impatient
	if patient {
		var cancel func()
		ctx, cancel = c.within()
		defer cancel()
	}
	if c.repeated {
		ctx = context.WithValue(ctx, metacache.RequestKey{}, handover.Repeated)
	}
	r, held, err := c.by.state.Apply(c.signed(ctx), c.s, c.next())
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
		c.err = honeyant.E(c.name, honeyant.Fenced, "", meta.ErrExpired) // it has not run
		return
	}
	if c.copy() != nil {
		c.setAside()
		return
	}
	op := c.next()
	op.LowWater = c.s.Chunks.LowWater()
	r, err := c.by.state.Request(c.signed(ctx), c.s, op)
	reply, _ := r.(*meta.CommitReply)
	if err == nil && reply != nil && reply.Attr.Nlink == 0 && c.expect.Known && c.deletedElsewhere(ctx) && c.turnAside() {
		c.setAside() // whoever deleted the file had not seen these bytes
		return
	}
	c.note(r, err)
	c.doubt = session.OutcomeUnknown(c.err)
	if honeyant.KindOf(c.err) == honeyant.Fenced {
		c.by.client.fence(c.s)
	}
}

// signed returns the context that tells the journal who wrote the bytes.
func (c *commit) signed(ctx context.Context) context.Context {
	if c.authors == nil {
		return ctx
	}
	return context.WithValue(ctx, metacache.AuthorsKey{}, c.authors)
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
		c.fallback = c.fallback.After(&reply.Attr)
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
//	Exist, Stale again     another machine changed or deleted the file: commit to a copy
//	ReadOnly               another machine owns its directory: the same
//	Fenced                 the session has expired: upload again under the next one
func (c *commit) remedy(ctx context.Context) bool {
	switch honeyant.KindOf(c.err) {
	case honeyant.NoSpace:
		return time.Since(c.sent) < c.by.o.SpaceWait && c.space.Wait(ctx) == nil
	case honeyant.TooLarge, honeyant.OutOfRange:
		if c.op.Append {
			return len(c.op.Chunks) == 0 && c.renew(ctx)
		}
		return c.halve()
	case honeyant.Fenced:
		return errors.Is(c.err, meta.ErrExpired) && c.changeSession(ctx) && c.renew(ctx)
	case honeyant.Exist, honeyant.ReadOnly:
		return c.turnAside()
	case honeyant.Stale:
		if c.second {
			return c.deletedElsewhere(ctx) && c.turnAside()
		}
		c.second = true
	case honeyant.Conflict:
		if c.batch != nil && !c.batch[0].wanted() {
			return false
		}
	default:
		return false
	}
	c.pause = wait.Next(c.pause, firstUploadPause, c.by.o.Deadline)
	if wait.For(ctx, c.pause) != nil {
		return false
	}
	c.by.policies.forgetPolicies(c.in)
	return c.renew(ctx)
}

// changeSession waits for the next session, and reports whether the commit may go on under it.
func (c *commit) changeSession(ctx context.Context) bool {
	client := c.by.client
	client.fence(c.s) // the fenced bytes are marked before the next session is live
	if c.batch != nil && !c.batch[0].wanted() {
		return false
	}
	s, err := client.link.Live(ctx)
	if err != nil {
		return false
	}
	c.s, c.doubt = s, false
	if c.batch == nil {
		return client.checkCaller(ctx) == nil
	}
	return c.batch[0].wanted()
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
