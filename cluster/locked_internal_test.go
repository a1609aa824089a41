package cluster

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

func TestOnlyAMemberCanSayThatItIsLocked(t *testing.T) {
	var ids [2]*Identity
	var notices [2][]byte
	for i := range ids {
		var err error
		if ids[i], err = Init(filepath.Join(t.TempDir(), "identity")); err == nil {
			err = ids[i].PrepareNotice()
		}
		if err == nil {
			notices[i], err = os.ReadFile(filepath.Join(ids[i].dir, fileNotice))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	own := ids[0]
	if got := own.noticeFrom(notices[0]); got != own.self {
		t.Errorf("its own notice is from %v", got)
	}
	if wire.Receive(notices[0], new(joinRequest).fields) == nil {
		t.Error("an older member would take it for a join")
	}
	unsigned := &notice{Certificate: own.cert.Load().Leaf.Raw}
	for name, raw := range map[string][]byte{
		"of another colony": notices[1], "cut short": notices[0][:len(notices[0])-1], "empty": nil,
		"without a signature": append([]byte(lockedNotice.magic), wire.First.Marshal(unsigned.fields)...),
	} {
		if got := own.noticeFrom(raw); got != 0 {
			t.Errorf("a notice %s is from %v", name, got)
		}
	}
}

// askedAgent is a network on which one agent answers.
type askedAgent struct{ *Agent }

type pipeConn struct{ net.Conn }

func (pipeConn) Peer() honeyant.NodeID { return 0 }

func (a askedAgent) Dial(ctx context.Context, _ string, _ honeyant.NodeID, _ rpc.Proto) (rpc.Conn, error) {
	near, far := net.Pipe()
	go a.serveJoinConn(ctx, pipeConn{far})
	return pipeConn{near}, nil
}

func TestOnlyACurrentMemberCanSayThatANodeWasRemoved(t *testing.T) {
	own, err := Init(filepath.Join(t.TempDir(), "identity"))
	foreign, err2 := Init(filepath.Join(t.TempDir(), "identity"))
	if err := errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	mapOf := func(incarnation uint32, id honeyant.NodeID, state honeyant.NodeState) *honeyant.Map {
		return &honeyant.Map{Incarnation: incarnation, Nodes: []honeyant.Node{{ID: id, State: state}}}
	}
	for name, c := range map[string]struct {
		colony *Identity
		m      *honeyant.Map
		want   bool
	}{
		"removed":                 {own, mapOf(2, own.self, honeyant.NodeRemoved), true},
		"removed after a restore": {own, mapOf(3, own.self, honeyant.NodeRemoved), true},
		"before a restore":        {own, mapOf(1, own.self, honeyant.NodeRemoved), false},
		"only out":                {own, mapOf(2, own.self, honeyant.NodeOut), false},
		"not in the map":          {own, mapOf(2, own.self+1, honeyant.NodeRemoved), false},
		"no map":                  {own, nil, false},
		"another colony":          {foreign, mapOf(2, own.self, honeyant.NodeRemoved), false},
	} {
		a := &Agent{o: AgentOptions{Identity: c.colony, Log: slog.New(slog.DiscardHandler)}}
		a.current.Store(c.m)
		if got := own.RemovedAccordingTo(t.Context(), askedAgent{a}, honeyant.Node{ID: 9}, 2); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
	question, err := own.sign(removalQuestion)
	if err != nil || wire.Receive(question, new(joinRequest).fields) == nil {
		t.Errorf("an older member would take the question for a join; %v", err)
	}
	if own.noticeFrom(append([]byte(lockedNotice.magic), question[len(removalQuestion.magic):]...)) != 0 {
		t.Error("the signature of a question passes for a notice")
	}
}
