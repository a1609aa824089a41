package handlers

import (
	"context"
	"encoding/json"
	"log/slog"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
	"github.com/honeyant/honeyant/meta/timeouts"
)

// A silence has two ends, and neither can tell alone which of them was away. So a machine reports
// that it was out of touch, and the leader compares that with what it has heard itself. A daemon
// that has restarted has nothing to report.

const (
	// maxComebacks bounds the reports that wait to be sent. One silence causes up to three.
	maxComebacks = 8
	// silencePrecision keeps silences of nearly the same length from costing a commit each.
	silencePrecision = 100 * time.Millisecond
)

// comeback is a machine's report that its session was out of touch with the leader.
type comeback struct {
	Node    honeyant.NodeID    `json:"node"`
	Session honeyant.SessionID `json:"session"`
	Length  time.Duration      `json:"length_nanoseconds"` // by its own clock
	Paused  bool               `json:"paused,omitempty"`   // it knows that it stood still itself
}

// silenceReporter sends this machine's comebacks to the leader.
type silenceReporter struct {
	self   honeyant.NodeID
	log    *slog.Logger
	ask    askFunc
	pauses *timeouts.Pauses
	queue  chan comeback
}

// NoteComeback is metaclient.Options.OnComeback.
func (n *Node) NoteComeback(session honeyant.SessionID, after time.Duration) {
	sr := n.families().silences
	select {
	case sr.queue <- comeback{Node: sr.self, Session: session, Length: after, Paused: sr.pauses.Explain(after)}:
	default:
	}
}

// ReportSilences passes on what NoteComeback is told, until ctx ends.
func (n *Node) ReportSilences(ctx context.Context) {
	sr := n.families().silences
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { sr.pauses.Watch(ctx) })
	for {
		select {
		case <-ctx.Done():
			return
		case c := <-sr.queue:
			sr.send(ctx, c)
		}
	}
}

// send tries twice, since a machine that is just back may first ask a former leader.
func (sr *silenceReporter) send(ctx context.Context, c comeback) {
	var err error
	for range 2 {
		if err = silenceNoteMethod.Call(ctx, sr.ask.patiently, c, nil); err == nil {
			return
		}
	}
	sr.log.Debug("cannot tell the leader of a silence", "length", c.Length, "error", err)
}

// leaderSilences keeps the record of silences.
type leaderSilences struct {
	self   honeyant.NodeID
	direct meta.Doer
	known  func() *honeyant.Map
	missed func(honeyant.NodeID, honeyant.SessionID) time.Duration // meta.Leader.Missed
	paused func(silence time.Duration) bool                        // timeouts.Pauses.Explain
}

// note records a comeback if the silence was that machine's own.
func (ls *leaderSilences) note(ctx context.Context, c comeback) (none api.None, _ error) {
	m := ls.known()
	one, member := m.Node(c.Node)
	length := ls.blame(c).Round(silencePrecision)
	if !member || m.IsLaptop(one) || length < timeouts.Noticeable {
		return none, nil
	}
	now := time.Now().UTC().Truncate(time.Second)
	return none, setting.Update(ctx, ls.direct, timeouts.SilencesName, func(old []byte) ([]byte, error) {
		all := timeouts.ParseSilences(old, now)
		all.Add(timeouts.Silence{Node: uint32(c.Node), Length: length, Ended: now})
		return json.Marshal(all)
	})
}

// blame returns how long the machine was silent, or 0 if it was the leader that did not answer.
func (ls *leaderSilences) blame(c comeback) time.Duration {
	if c.Paused {
		return c.Length
	}
	missed := ls.missed(c.Node, c.Session)
	switch {
	case c.Node == ls.self: // it has waited for its quorum
		return 0
	case missed < c.Length/2: // most of the time, there was no leader to hear it
		return 0
	case ls.paused(missed):
		return 0
	case c.Length < timeouts.Noticeable: // a hypervisor may stop the clock with the machine
		return missed
	}
	return c.Length
}
