package raft

import (
	"context"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	hraft "github.com/hashicorp/raft"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
)

// A starting node asks the others where their logs end. It uses the progress protocol, which all
// versions answer.
const (
	// Time for the others to answer; votes wait for the first round.
	surveyRound = 1500 * time.Millisecond
	surveyRetry = 50 * time.Millisecond // between two dials within a round
	// Time for the most advanced voter to win, which it may be unable to do.
	surveyDoubt = 6 * time.Second
	surveyLook  = 300 * time.Millisecond // between checks of a refill's progress
	surveyHeld  = time.Second            // between a held voter's calls to the node that is ahead
)

func (r *report) end() position { return position{r.lastTerm, r.last} }

// run performs the checks that follow a start.
func (p *lossGuard) run() {
	n := p.n
	voters, learners := n.roles()
	sole := n.soleVoter()
	others := slices.DeleteFunc(slices.Concat(voters, learners, n.o.Others), func(id honeyant.NodeID) bool { return id == n.o.Self })
	if p.change(func(r *pastRecord) {
		maps.DeleteFunc(r.unseen, func(id honeyant.NodeID, _ position) bool { return !sole || !slices.Contains(others, id) })
		for _, id := range others {
			if _, earlier := r.unseen[id]; sole && !earlier {
				r.unseen[id] = n.end()
			}
		}
	}) != nil {
		return
	}
	close(p.begun)
	switch r := p.get(); {
	case r.refilling:
		close(p.asked)
		p.refill()
	case sole:
		p.leadAlone(slices.Collect(maps.Keys(r.unseen)))
	case slices.Contains(voters, n.o.Self):
		p.doubt(slices.DeleteFunc(voters, func(id honeyant.NodeID) bool { return id == n.o.Self }))
	default:
		close(p.asked)
	}
}

// leadAlone lets a sole voter lead unless another node is ahead. Nodes that do not answer now are
// checked at their first contact.
func (p *lossGuard) leadAlone(unseen []honeyant.NodeID) {
	n := p.n
	for id, answer := range n.survey(unseen, true) {
		_ = p.meet(id, answer) // the result is in the record
	}
	ahead := p.get().ahead
	if ahead != 0 {
		n.pacer.hold()
	}
	close(p.asked)
	for ahead != 0 && n.wait(surveyHeld) {
		_, _ = n.ask(n.ctx, ahead) // its hello reveals when it has been promoted
	}
}

// refill waits until this node has everything that its leader had at some time since the start.
// That includes all entries that this node acknowledged earlier.
func (p *lossGuard) refill() {
	n := p.n
	var goal report
	for goal.term == 0 || n.end().before(goal.end()) {
		if !n.wait(surveyLook) {
			return
		}
		if leader, ok := n.Leader(); ok && goal.term != n.Term() {
			if r, err := n.ask(n.ctx, leader); err == nil && r.term == n.Term() && r.lastTerm == r.term {
				goal = r
			}
		}
	}
	if p.change(func(r *pastRecord) { r.refilling = false }) == nil {
		n.o.Log.Info("the metadata of this node is refilled")
	}
}

// doubt restricts this node's votes to the voters with the longest logs, while it lags behind them,
// for at most surveyDoubt. It may have acknowledged their entries and lost that.
func (p *lossGuard) doubt(voters []honeyant.NodeID) {
	n := p.n
	choose := func(best []honeyant.NodeID) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.best = best
	}
	defer choose(nil)
	asked := sync.OnceFunc(func() { close(p.asked) })
	defer asked()
	// Only the first round waits for voters that are starting. Later, waiting for one that has
	// died would withhold the vote from its successor.
	for end, first := time.Now().Add(surveyDoubt), true; time.Now().Before(end); first = false {
		answers := n.survey(voters, first)
		var best []honeyant.NodeID
		most := n.end()
		for id, r := range answers {
			if most.before(r.end()) {
				most, best = r.end(), []honeyant.NodeID{id}
			} else if best != nil && most == r.end() {
				best = append(best, id)
			}
		}
		if best == nil {
			return
		}
		choose(best)
		asked()
		if !n.wait(dialRetry) || !n.end().before(most) {
			return
		}
	}
}

// survey returns the reports of the nodes that answer within surveyRound.
func (n *Node) survey(nodes []honeyant.NodeID, redial bool) map[honeyant.NodeID]report {
	ctx, cancel := context.WithTimeout(n.ctx, surveyRound)
	defer cancel()
	var mu sync.Mutex // guards answers
	answers := map[honeyant.NodeID]report{}
	var asking sync.WaitGroup
	for _, id := range nodes {
		asking.Go(func() {
			r, err := n.ask(ctx, id)
			for err != nil && redial && n.wait(surveyRetry) && ctx.Err() == nil {
				r, err = n.ask(ctx, id)
			}
			if err == nil {
				mu.Lock()
				defer mu.Unlock()
				answers[id] = r
			}
		})
	}
	asking.Wait()
	return answers
}

// ask gets one report from a node.
func (n *Node) ask(ctx context.Context, id honeyant.NodeID) (report, error) {
	ctx, cancel := context.WithTimeout(ctx, n.o.Timings.Network)
	defer cancel()
	c, err := n.connect(ctx, id, rpc.ProtoMirror)
	if err != nil {
		return report{}, err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	var b [reportBytes]byte
	if _, err = c.Write(b[:requestBytes]); err == nil {
		_, err = io.ReadFull(c, b[:])
	}
	return decodeReport(b[:]), err
}

// roles lists the members of the newest configuration.
func (n *Node) roles() (voters, learners []honeyant.NodeID) {
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if s.Suffrage == hraft.Voter {
			voters = append(voters, nodeOf(s.ID))
		} else {
			learners = append(learners, nodeOf(s.ID))
		}
	}
	return voters, learners
}

func (n *Node) soleVoter() bool {
	voters, _ := n.roles()
	return len(voters) == 1 && voters[0] == n.o.Self
}
