package daemon

import (
	"errors"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/raft"
)

func trustOf(m *honeyant.Map, past raft.LogLoss) *trust {
	return &trust{self: 1, known: always(m), past: always(past), damage: newDamage()}
}

func TestUnsureVoterSkipsNumbersBeforeItServes(t *testing.T) {
	unseen := raft.LogLoss{Unseen: []honeyant.NodeID{2}}
	if !trustOf(colonyOf("v", "lr"), unseen).mayServe() {
		t.Error("it waits for a node that was removed")
	}
	tr, skips, fault := trustOf(colonyOf("v", "ld"), unseen), 0, error(honeyant.Unavailable)
	tr.direct = doerFunc(func(meta.Op) (meta.Reply, error) { skips++; return nil, fault })
	if tr.skipNumbers(t.Context()) == nil || tr.mayServe() {
		t.Error("it serves though the skip has failed")
	}
	fault = nil
	if err := errors.Join(tr.skipNumbers(t.Context()), tr.skipNumbers(t.Context())); err != nil || !tr.mayServe() || skips != 2 {
		t.Errorf("%d attempts, serves: %v, %v", skips, tr.mayServe(), err)
	}
}

func TestTroubleSaysWhatToDo(t *testing.T) {
	lost := raft.LogLoss{Refilling: true}
	for want, tr := range map[string]*trust{
		"":                                     trustOf(colonyOf("", "v"), lost),
		"until a leader has refilled it":       trustOf(colonyOf("v", "v", "v"), lost),
		"honeyant backup restore":              trustOf(colonyOf("v"), lost),
		"The mirror has a copy. Run on n2":     trustOf(colonyOf("v", "l"), lost),
		"n2 has the newer metadata. Run on n2": trustOf(colonyOf("v", "l"), raft.LogLoss{Ahead: 2}),
		"Choose whose changes to keep":         trustOf(colonyOf("v", "l"), raft.LogLoss{Ahead: 2, Forked: true}),
	} {
		if got := tr.troubleText(); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestOnlyOneOfSeveralVotersYields(t *testing.T) {
	for m, want := range map[*honeyant.Map]error{colonyOf("v", "l"): nil, colonyOf("v", "v", "v"): raft.ErrDiverged} {
		var halted error
		tr := trustOf(m, raft.LogLoss{Ahead: 2})
		m.Leader, tr.halt = 2, func(err error) { halted = err }
		if tr.yield(); !errors.Is(halted, want) {
			t.Errorf("%d nodes: halted with %v", len(m.Nodes), halted)
		}
	}
}
