package consistency

// All calls share one control method, with requests and answers in JSON. An older program refuses
// that method as Unsupported. doc/format/raft.md lists the keys.

import (
	"context"
	"encoding/json"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/meta"
)

// Method is the control method that Replica.Serve answers.
const Method = cluster.MethodFree + 26

// callDeadline bounds one call. It is longer than answerWithin.
const callDeadline = 5 * time.Second

// request has one of Want, Mark and Verdict.
type request struct {
	Want    bool        `json:"want,omitempty"`  // to the leader: compare soon
	Mark    uint64      `json:"mark,omitempty"`  // asks for the digest at the mark with this index
	Peek    bool        `json:"peek,omitempty"`  // the position at that mark is enough
	Hurry   bool        `json:"hurry,omitempty"` // a person waits for that digest
	Verdict *conclusion `json:"verdict,omitempty"`
}

// answer describes a replica at the mark that was asked for. Before it has reached the mark, it
// tells its present position.
type answer struct {
	At      meta.Position `json:"at"`
	Digest  string        `json:"digest,omitempty"` // empty until all records are read
	Records uint64        `json:"records,omitempty"`
	replicaState
}

// conclusion is what the leader has concluded from the digests at a mark.
type conclusion struct {
	Mark   uint64          `json:"mark"`
	Right  string          `json:"right"`            // the digest; "" in a dispute
	Proven bool            `json:"proven,omitempty"` // it does not rest on one replica and its copies
	Refill honeyant.NodeID `json:"refill,omitempty"` // the odd replica that stops now

	Unanimous bool          `json:"unanimous,omitempty"` // every member has the right digest
	Furthest  meta.Position `json:"furthest,omitzero"`   // of all replicas at the mark
}

func call(ctx context.Context, over rpc.Caller, id honeyant.NodeID, req request) (a answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, callDeadline)
	defer cancel()
	raw, err := json.Marshal(req)
	if err != nil {
		return a, err
	}
	raw, err = over.Call(ctx, id, Method, raw)
	if err != nil {
		return a, err
	}
	err = json.Unmarshal(raw, &a)
	return a, err
}
