package consistency

// The leader decides when to compare, and whether its own state is confirmed. Until it is, the jobs
// delete nothing that a sound replica might still need.

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/raft"
	"github.com/honeyant/honeyant/meta/setting"
)

const (
	compareEvery = 24 * time.Hour
	retryFirst   = 5 * time.Second // after a round that left something open; it doubles
	awayPatience = 5 * time.Minute // then a leader that nobody contradicts counts as confirmed

	settingName = "comparison"
)

// Record is what outlasts a leader, in the setting settingName.
type Record struct {
	Agreed time.Time `json:"agreed,omitzero"` // when a majority was last equal to the leader
	// Doubted is since when no leader has been confirmed. It is zero while this one is.
	Doubted time.Time `json:"doubted,omitzero"`
	// Disputed lists the replicas if they differ and no digest has a majority.
	Disputed []Copy `json:"disputed,omitempty"`
}

// Copy is one replica in a dispute.
type Copy struct {
	Node    honeyant.NodeID `json:"node"`
	Digest  string          `json:"digest"`
	Records uint64          `json:"records"`
	Copied  bool            `json:"copied,omitempty"`
}

// Status is what a leader knows about the replicas.
type Status struct {
	Record
	Sound, Odd  []honeyant.NodeID // in this leader's last round
	Unconfirmed bool
}

// Referee runs the comparisons during one epoch. It is safe for concurrent use.
type Referee struct {
	replica *Replica
	quorum  Quorum
	direct  meta.Doer
	began   time.Time

	wanted  atomic.Bool
	waiting atomic.Int32 // callers of Now

	turn  syncx.Turn // held during a round; guards the fields up to mu
	last  *round     // nil before the first
	ended time.Time  // of the last round
	retry time.Duration
	saved Record

	mu         sync.Mutex // guards the rest
	status     Status
	trustAfter time.Time // zero while the leader's state is not to be trusted
}

// NewReferee is for a leader that has just opened an epoch. direct is that leader.
func NewReferee(ctx context.Context, r *Replica, q Quorum, direct meta.Doer) *Referee {
	f := &Referee{replica: r, quorum: q, direct: direct, began: time.Now(), turn: syncx.New(1)}
	f.status.Record, _ = setting.LoadJSON[Record](ctx, direct, settingName) // the first round renews it
	f.saved = f.status.Record
	members, err := q.Members()
	if err == nil && len(members) == 1 { // as after a promotion, which settles a dispute
		f.status.Disputed = nil
		r.standAlone()
		f.confirm()
	}
	return f
}

// Job returns the job that compares when that is due.
func (f *Referee) Job() worker.Job {
	return worker.Job{Name: "compare", Every: time.Second, Run: f.step}
}

// want asks for a round. A nil Referee is that of a node that does not lead.
func (f *Referee) want() error {
	if f == nil {
		return honeyant.E("compare.Want", honeyant.NotLeader, "", nil)
	}
	f.wanted.Store(true)
	return nil
}

// Status returns the outcome of the comparisons so far.
func (f *Referee) Status() Status {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := &f.status
	s.Unconfirmed = f.trustAfter.IsZero() || time.Now().Before(f.trustAfter)
	switch {
	case !s.Unconfirmed:
		s.Doubted = time.Time{}
	case s.Doubted.IsZero():
		s.Doubted = time.Now().UTC().Truncate(time.Second)
	}
	return *s
}

// Unconfirmed reports whether this leader's state may still turn out to be wrong.
func (f *Referee) Unconfirmed() bool { return f.Status().Unconfirmed }

func (f *Referee) confirm() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.trustAfter = f.began
}

// Now compares the replicas at once and at full speed.
func (f *Referee) Now(ctx context.Context) (Status, error) {
	f.waiting.Add(1)
	defer f.waiting.Add(-1)
	err := f.compareIf(ctx, func([]raft.Member) bool { return true })
	return f.Status(), err
}

func (f *Referee) step(ctx context.Context, _ *worker.Pace) (more bool, err error) {
	return false, f.compareIf(ctx, f.due)
}

// due reports whether the job should begin a round.
func (f *Referee) due(members []raft.Member) bool {
	switch {
	case f.replica.resting():
		return false
	case f.last == nil, f.wanted.Load(), time.Since(f.ended) >= compareEvery:
		return true
	case !slices.EqualFunc(members, f.last.members, sameSeat):
		return true
	case time.Since(f.ended) < f.retry:
		return false
	}
	returned := func(m raft.Member) bool {
		return m.LastContact.After(f.ended) && m.Applied >= f.last.mark && slices.Contains(f.last.absent, m.Node)
	}
	return f.last.refill != 0 || slices.ContainsFunc(members, returned)
}

func sameSeat(a, b raft.Member) bool { return a.Node == b.Node && a.Role == b.Role }

// compareIf runs one round, if wanted says so.
func (f *Referee) compareIf(ctx context.Context, wanted func([]raft.Member) bool) error {
	err := f.turn.Take(ctx)
	if err != nil {
		return err
	}
	defer f.turn.Give()
	f.save(ctx) // the next election may come before the round ends
	members, err := f.quorum.Members()
	if err != nil || !wanted(members) {
		return err
	}
	r, err := f.run(ctx, members)
	if err != nil {
		f.wanted.Store(true)
		return err
	}
	f.last, f.ended = r, time.Now()
	f.retry = wait.Next(f.retry, retryFirst, compareEvery)
	if len(r.absent)+len(r.odd) == 0 {
		f.retry = 0
	}
	f.conclude(r)
	err = f.announce(ctx, r)
	if err != nil {
		f.replica.log.Warn("a machine with differing metadata cannot be refilled now", "node", r.refill, "error", err)
	}
	switch {
	case !slices.Contains(r.odd, r.leader):
		f.save(ctx)
		if better := r.betterLeader(); better != 0 && r.right == "" {
			f.replica.giveWay(ctx, f.quorum, better)
		}
		return nil
	case r.refill == r.leader && err == nil:
		return nil // this node is stopping
	}
	return f.quorum.TransferLeadership(ctx)
}

// run collects the digests at a new mark.
func (f *Referee) run(ctx context.Context, members []raft.Member) (*round, error) {
	if len(members) == 1 {
		f.wanted.Store(false)
		f.replica.standAlone()
		return &round{ballot: ballot{members: members}}, nil
	}
	at, err := f.nextMark()
	if err != nil {
		return nil, err
	}
	return f.collect(ctx, members, at.Index)
}

// nextMark prefers the mark of Replica.Vet for the first round. What an odd leader has written
// since then could hide the difference.
func (f *Referee) nextMark() (meta.Position, error) {
	_, p := f.replica.present()
	if f.last == nil && f.waiting.Load() == 0 && p != nil && p.vetted.Swap(false) && !wait.Over(p.done) {
		return p.at, nil
	}
	f.wanted.Store(false) // only a new mark meets a wish
	return mark(f.quorum)
}

// conclude updates the status after a round.
func (f *Referee) conclude(r *round) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := &f.status
	s.Sound, s.Odd = r.sound, r.odd
	if r.right != "" {
		s.Disputed = nil
	}
	if len(r.odd) > 0 {
		f.replica.log.Error("the metadata differs between machines", "odd", r.odd, "sound", r.sound)
	}
	switch {
	case len(r.members) == 1:
		s.Record = Record{}
		f.trustAfter = f.began
	case r.right == "":
		s.Disputed = r.copies(s.Disputed)
		f.trustAfter = time.Time{}
		f.replica.log.Error("the metadata differs between machines, and no version has a majority", "odd", s.Disputed)
	case r.agreed:
		s.Record = Record{Agreed: time.Now().UTC().Truncate(time.Second)}
		f.trustAfter = f.began
	case slices.Contains(r.odd, r.leader):
		f.trustAfter = time.Time{}
	case len(r.absent) == 0: // the others are about to be refilled
		f.trustAfter = f.began
	case f.trustAfter.IsZero():
		f.trustAfter = f.began.Add(awayPatience)
	}
}

// copies describes the versions in a dispute. A member that is away or was overwritten keeps its
// earlier description.
func (r *round) copies(earlier []Copy) []Copy {
	var all []Copy
	for _, id := range slices.Sorted(slices.Values(idsOf(r.members))) {
		a, answered := r.answers[id]
		i := slices.IndexFunc(earlier, func(c Copy) bool { return c.Node == id })
		switch {
		case i >= 0 && (!answered || a.Copied && !earlier[i].Copied):
			all = append(all, earlier[i])
		case answered:
			all = append(all, Copy{Node: id, Digest: a.Digest, Records: a.Records, Copied: a.Copied})
		}
	}
	return all
}

func (r Record) equal(other Record) bool {
	return r.Agreed.Equal(other.Agreed) && r.Doubted.Equal(other.Doubted) && slices.Equal(r.Disputed, other.Disputed)
}

// save stores the record for later leaders, if it has changed. The round counts without that, as
// on a full disk.
func (f *Referee) save(ctx context.Context) {
	record := f.Status().Record
	if record.equal(f.saved) {
		return
	}
	f.saved = record
	err := setting.Update(ctx, f.direct, settingName, func([]byte) ([]byte, error) {
		if record.equal(Record{}) {
			return nil, nil
		}
		return json.Marshal(record)
	})
	if err != nil && ctx.Err() == nil {
		f.replica.log.Warn("cannot store the outcome of a comparison", "error", err)
	}
}
