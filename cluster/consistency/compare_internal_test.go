package consistency

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/raft"
)

// ballotOf reads a word for each member, the leader first. A word is the digest, or "-" for no
// answer. Signs follow it: l for a learner, < for a missed batch, c for a copy, o for odd before,
// g for a gap, d for a dispute before.
func ballotOf(text string) *ballot {
	b := &ballot{leader: 1, answers: map[honeyant.NodeID]answer{}}
	for i, word := range strings.Fields(text) {
		m := raft.Member{Node: honeyant.NodeID(i + 1), Role: honeyant.RoleVoter}
		if strings.Contains(word, "l") {
			m.Role = honeyant.RoleLearner
		}
		b.members = append(b.members, m)
		a := answer{Digest: word[:1], At: meta.Position{Epoch: 5, Seq: 9}}
		a.replicaState = replicaState{Copied: strings.Contains(word, "c"), Odd: strings.Contains(word, "o"), Disputed: strings.Contains(word, "d")}
		if strings.Contains(word, "g") {
			a.Gaps = []gap{{Epoch: 2, Seq: 3}}
		}
		if strings.Contains(word, "<") {
			a.At.Seq--
		}
		if a.Digest != "-" {
			b.answers[m.Node] = a
		}
	}
	return b
}

func TestJudge(t *testing.T) {
	for _, c := range []struct {
		ballot, right string
		agreed        bool
		refill        honeyant.NodeID
	}{
		{"A A A", "A", true, 0},
		{"A A -", "A", true, 0},
		{"A - -", "A", false, 0},
		{"A Ac Ac", "A", true, 0},
		{"A A B", "A", true, 3},
		{"B A A", "A", false, 1},
		{"B< A A", "A", false, 1},
		{"A B C", "", false, 0},
		{"A B -", "", false, 0},
		{"A Bl", "", false, 0},
		{"A< Bl", "", false, 0},
		{"A Bl<", "A", false, 2},
		{"A Ac B", "", false, 0}, // the copy only repeats the leader
		{"A Bc Bc", "", false, 0},
		{"A A Bc", "A", true, 3},
		{"A B< B<", "A", false, 2}, // the leader has acknowledged what they lack
		{"A B< -", "A", false, 0},  // the quorum needs it
		{"A Bo -", "A", false, 0},
		{"Ao B< -", "", false, 0},
		{"B Al Al", "A", false, 0}, // nobody else can lead yet
		{"B B A A A", "A", false, 1},
		{"A A B B -", "", false, 0},
		{"B< B< A", "", false, 0}, // the majority is behind
		{"Bg Bg A", "", false, 0}, // and a new epoch hides that
		{"A Bg Bg", "", false, 0},
		{"Bg Bg -", "B", false, 0},
		{"Ag Ag Ag", "A", true, 0}, // a failed proposal
		{"Ag Ag Bg", "A", true, 3},
		{"A A Bg", "A", true, 3},
		{"Ag Ag B<", "A", true, 3},
		{"Ad Acl", "", false, 0}, // the other version was overwritten
		{"Ad -l", "", false, 0},
		{"Bgd Bgd -", "", false, 0},
		{"Bgd Bgd Bc", "", false, 0},
		{"Ad Ac A", "A", true, 0},
		{"Agd Bgd Ag", "A", true, 2},
	} {
		j := ballotOf(c.ballot).judge()
		if j.right != c.right || j.agreed != c.agreed || j.refill != c.refill {
			t.Errorf("%s: %+v", c.ballot, j)
		}
	}
}

// records is a state of so many records of 1 KiB. It counts the records that are read.
type records struct {
	count int
	read  *atomic.Int64
	last  byte // of the last value
}

func (s records) Scan(lower, _ []byte, fn func(key, value []byte) bool) error {
	value := make([]byte, 1<<10)
	first := 0
	_, _ = fmt.Sscanf(string(lower), "k%d", &first) // no bound leaves 0
	for i := first; i < s.count; i++ {
		if i == s.count-1 {
			value[0] = s.last
		}
		if !fn(fmt.Appendf(nil, "k%d", i), value) {
			break
		}
		s.read.Add(1)
	}
	return nil
}

func (records) Close() error { return nil }

// colony is three voters, of which the first leads.
type colony struct {
	replicas []*Replica // nil for an older program
	states   []records
	referee  *Referee
	index    uint64
	read     atomic.Int64
	refilled atomic.Uint32
}

type host struct {
	*colony
	self honeyant.NodeID
}

func newColony(t *testing.T, count int) *colony {
	c := &colony{}
	for id := range honeyant.NodeID(3) {
		r := NewReplica(id+1, host{c, id + 1}, vfs.NewMem(), "", slog.New(slog.DiscardHandler))
		t.Cleanup(r.Drop)
		c.replicas = append(c.replicas, r)
		c.states = append(c.states, records{count: count, read: &c.read})
	}
	c.elect(t)
	return c
}

func (c *colony) elect(t *testing.T) {
	c.replicas[0].Vet(t.Context(), c)
	c.referee = NewReferee(t.Context(), c.replicas[0], c, c)
}

func (c *colony) step(t *testing.T) {
	t.Helper()
	_, err := c.referee.step(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
}

// Do is a leader that forgets what is stored.
func (c *colony) Do(_ context.Context, op meta.Op) (meta.Reply, error) {
	if _, puts := op.(*meta.PutSetting); puts {
		return &meta.Done{}, nil
	}
	return &meta.SettingReply{}, nil
}

func (c *colony) Members() ([]raft.Member, error)                 { return ballotOf("A A A").members, nil }
func (c *colony) Nudge()                                          {}
func (c *colony) HandOver(context.Context, honeyant.NodeID) error { return errors.ErrUnsupported }
func (c *colony) TransferLeadership(context.Context) error        { return errors.ErrUnsupported }
func (c *colony) Position() meta.Position                         { return meta.Position{Index: c.index} }
func (c *colony) Leader() honeyant.NodeID                         { return 1 }
func (c *colony) Referee() *Referee                               { return c.referee }
func (c *colony) RenewSnapshot() error                            { return nil }

func (c *colony) Propose([]byte) func() (any, error) {
	synctest.Wait() // for calls that nobody waits for
	c.index++
	for i, r := range c.replicas {
		if r != nil {
			r.Marked(c.Position(), c.states[i])
		}
	}
	return func() (any, error) { return c.Position(), nil }
}

func (h host) Refill(bool) error {
	h.refilled.Store(uint32(h.self))
	return nil
}

func (h host) Call(ctx context.Context, id honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
	if h.replicas[id-1] == nil {
		return nil, honeyant.Unsupported
	}
	return h.replicas[id-1].Serve(ctx, h.self, m, req)
}

// A pass is paced, reads each record once, and covers the last page too.
func TestPassIsPacedAndComplete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 12 << 10
		c := newColony(t, count)
		c.states[2].last = 1
		c.elect(t)
		began := time.Now()
		c.step(t)
		if took := time.Since(began); took < time.Second || c.read.Load() != 3*count || c.refilled.Load() != 3 {
			t.Errorf("%d records were read in %v, and n%d is refilled", c.read.Load(), took, c.refilled.Load())
		}
	})
}

func TestFrequentElectionsAddNoWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 4 << 10 // half a second
		c := newColony(t, count)
		for range 20 {
			c.elect(t)
			c.step(t)
			time.Sleep(50 * time.Millisecond)
		}
		if c.read.Load() != 3*count || !c.referee.Unconfirmed() {
			t.Fatalf("%d records were read: %+v", c.read.Load(), c.referee.Status())
		}
		time.Sleep(2 * time.Second)
		c.step(t)
		if c.referee.Unconfirmed() {
			t.Error("the last leader is not confirmed")
		}
	})
}

func TestComparisonsAreDaily(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newColony(t, 1)
		for range 49 {
			c.step(t)
			time.Sleep(time.Hour)
		}
		if rounds := c.read.Load() / 3; rounds != 3 {
			t.Errorf("%d rounds in two days", rounds)
		}
	})
}

func TestMembersThatCannotCompareAreNotJudged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newColony(t, 1)
		synctest.Wait()
		c.replicas[1], c.replicas[2] = nil, nil
		c.elect(t)
		c.step(t)
		if s := c.referee.Status(); s.Unconfirmed || !s.Agreed.IsZero() || len(s.Odd)+len(s.Disputed) > 0 {
			t.Errorf("%+v", s)
		}
	})
}

// A conclusion counts only from the leader, and only for the digest that the replica still holds.
func TestStaleVerdictsAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newColony(t, 1)
		c.step(t)
		send := func(from honeyant.NodeID, mark uint64) error {
			raw, _ := json.Marshal(request{Verdict: &conclusion{Mark: mark, Right: "other", Refill: 3}})
			_, err := c.replicas[2].Serve(t.Context(), from, Method, raw)
			return err
		}
		refusals := []error{send(2, c.index), send(1, c.index-1)}
		err := c.replicas[2].Replacing()
		if err != nil {
			t.Fatal(err)
		}
		for i, err := range append(refusals, send(1, c.index)) {
			if !errors.Is(err, honeyant.Stale) || c.refilled.Load() != 0 {
				t.Errorf("verdict %d: %v", i, err)
			}
		}
	})
}

func TestWhoGivesWay(t *testing.T) {
	for text, want := range map[string]honeyant.NodeID{
		"Bg Bg A": 3, "B< B< A": 3, "Ao Bo A": 3,
		"A Bg Bg": 0, "Ag Ag Ag": 0, "Ag B< -": 0, "Bg Ac -": 0, "Bg Al": 0,
	} {
		if got := ballotOf(text).betterLeader(); got != want {
			t.Errorf("%s: the leader gives way to %d", text, got)
		}
	}
}

// What speaks against a replica outlasts a power cut, and ends when all members agree.
func TestStandingOutlastsACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newColony(t, 1)
		synctest.Wait()
		fs := vfs.NewCrashableMem()
		r := c.replicas[2]
		r.file.fs = fs
		afterCrash := func() replicaState {
			return NewReplica(3, r.host, fs.CrashClone(vfs.CrashCloneCfg{}), "", r.log).standing
		}
		r.Missed(meta.Position{Epoch: 2, Seq: 3})
		err := r.Replacing()
		if s := afterCrash(); err != nil || !s.equal(replicaState{Copied: true, Gaps: []gap{{2, 3}}}) {
			t.Errorf("a copy with a gap: %+v, %v", s, err)
		}
		c.states[2].last = 1
		_, err = c.referee.Now(t.Context())
		if s := afterCrash(); err != nil || !s.Odd || !s.Copied || len(s.Gaps) != 1 {
			t.Errorf("an odd copy: %+v, %v", s, err)
		}
		c.states[2].last = 0
		_, err = c.referee.Now(t.Context())
		if s := afterCrash(); err != nil || !s.equal(replicaState{}) {
			t.Errorf("after an agreement: %+v, %v", s, err)
		}
	})
}

// The loss of an epoch's last batch shows only in the position, which the next epoch hides.
func TestDisputeRemembersWhoWasBehind(t *testing.T) {
	v := &conclusion{Furthest: meta.Position{Epoch: 5, Seq: 9}}
	behind := replicaState{}.after(v, &pass{at: meta.Position{Epoch: 5, Seq: 8}})
	ahead := replicaState{}.after(v, &pass{at: v.Furthest})
	if !behind.missedMore(ahead) || !ahead.equal(replicaState{Disputed: true}) {
		t.Errorf("behind: %+v, ahead: %+v", behind, ahead)
	}
}
