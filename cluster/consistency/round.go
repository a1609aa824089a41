package consistency

// A round must end although members die, lag or run an older program. Each of them counts as
// absent, and the verdict is drawn from those that have answered.

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta/raft"
)

const (
	reachDeadline = 10 * time.Second // for a member to reach the mark
	stallDeadline = time.Minute      // for a pass that reads nothing
	askPause      = 100 * time.Millisecond
)

var errNoProgress = honeyant.E("compare.Digest", honeyant.Unavailable, "", errors.New("the replica makes no progress"))

// round is a finished comparison.
type round struct {
	ballot
	judgement
	mark   uint64
	absent []honeyant.NodeID // did not answer, although their programs may be able to
}

// collect gathers the digests at a mark. It stops early if the leader is odd, because every moment
// of its leadership may do harm.
func (f *Referee) collect(ctx context.Context, members []raft.Member, mark uint64) (*round, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	self := f.replica.self
	if !slices.Contains(idsOf(members), self) {
		return nil, honeyant.E("compare.Round", honeyant.NotLeader, "", nil)
	}
	r := &round{mark: mark, ballot: ballot{leader: self, members: members, answers: map[honeyant.NodeID]answer{}}}
	r.disputed = len(f.Status().Disputed) > 0
	replies := askAll(idsOf(members), func(id honeyant.NodeID) (answer, error) { return f.await(ctx, id, mark) })
	for range members {
		one := <-replies
		switch {
		case one.err == nil:
			r.answers[one.from] = one.answer
		case one.from == self:
			return nil, one.err
		case !errors.Is(one.err, honeyant.Unsupported):
			r.absent = append(r.absent, one.from)
		}
		if _, own := r.answers[self]; !own {
			continue
		}
		r.judgement = r.judge()
		if r.refill == self {
			break
		}
		if r.agreed {
			f.confirm() // without waiting for the slowest member
		}
	}
	return r, ctx.Err()
}

// await asks a member for its digest, for as long as it makes progress.
func (f *Referee) await(ctx context.Context, id honeyant.NodeID, mark uint64) (answer, error) {
	deadline := time.Now().Add(reachDeadline)
	var records uint64
	for time.Now().Before(deadline) {
		a, err := call(ctx, f.replica.host, id, request{Mark: mark, Hurry: f.waiting.Load() > 0})
		if err != nil || a.Digest != "" {
			return a, err
		}
		if a.Records > records {
			records = a.Records
			deadline = time.Now().Add(stallDeadline)
		}
		err = wait.For(ctx, askPause)
		if err != nil {
			return a, err
		}
	}
	return answer{}, errNoProgress
}

// announce sends the verdict to all that have answered, and last to the replica that is to stop.
// It returns the error of that last call.
func (f *Referee) announce(ctx context.Context, r *round) error {
	v := conclusion{Mark: r.mark, Right: r.right, Proven: r.proven, Refill: r.refill, Furthest: r.furthest()}
	v.Unanimous = len(r.sound) == len(r.members)
	req := request{Verdict: &v}
	send := func(id honeyant.NodeID) (answer, error) { return call(ctx, f.replica.host, id, req) }
	staying := slices.DeleteFunc(slices.Collect(maps.Keys(r.answers)), func(id honeyant.NodeID) bool { return id == r.refill })
	replies := askAll(staying, send)
	for range staying {
		one := <-replies
		if r.refill != 0 && one.err != nil {
			return one.err // the quorum may need the odd replica after all
		}
	}
	if r.refill == 0 {
		return nil
	}
	_, err := send(r.refill)
	return err
}

func idsOf(members []raft.Member) []honeyant.NodeID {
	var ids []honeyant.NodeID
	for _, m := range members {
		ids = append(ids, m.Node)
	}
	return ids
}
