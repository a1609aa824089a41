package daemon

import (
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cluster/health"
	"github.com/honeyant/honeyant/internal/rpc"
)

// methodExam asks a node to test its disks, and its connections to others. Request and reply are an
// examCall in JSON.
const methodExam = cluster.MethodFree + 6

const (
	examWait    = 3 * time.Second // for the connection and the answer
	connectWait = 2 * time.Second // for a connection that the exam asks for
)

// examPadding fills a packet, so that a link that loses large ones fails the exam.
var examPadding = strings.Repeat(" ", 1500)

// examCall is the request and the reply of methodExam. Unknown keys are ignored.
type examCall struct {
	Connect []honeyant.NodeID `json:"connect,omitempty"` // asks for a new connection to each
	Reached []bool            `json:"reached,omitempty"` // the answers
	Report  health.Report     `json:"report,omitzero"`
	Padding string            `json:"padding,omitempty"` // comes back
}

// exams tests this node for the examiner, and asks other nodes to test themselves.
type exams struct {
	self    honeyant.NodeID
	log     *slog.Logger
	net     rpc.Network
	control rpc.Caller
	resolve func(honeyant.NodeID) (string, bool)
	probes  func() []*probe           // of the stores
	trouble func() (cause, do string) // with the metadata

	metadata  *probe
	unchecked func() bool // the leader has yet to compare the stores with the metadata
}

// selfReport tests this node's disks.
func (x *exams) selfReport(ctx context.Context) health.Report {
	disks := probeAll(ctx, append([]*probe{x.metadata}, x.probes()...))
	past, do := x.trouble()
	return health.Report{Disks: disks, Past: past, PastDo: do, Unchecked: x.unchecked()}
}

// serve answers methodExam.
func (x *exams) serve(ctx context.Context, peer honeyant.NodeID, _ rpc.Method, raw []byte) ([]byte, error) {
	var req examCall
	if err := json.Unmarshal(raw, &req); err != nil {
		return nil, honeyant.E("node.Exam", honeyant.Invalid, peer.String(), err)
	}
	reply := examCall{Reached: make([]bool, len(req.Connect)), Padding: req.Padding}
	var all sync.WaitGroup
	for i, id := range req.Connect {
		all.Go(func() { reply.Reached[i] = x.connects(ctx, id) })
	}
	reply.Report = x.selfReport(ctx)
	all.Wait()
	return json.Marshal(reply)
}

// connects reports whether a new connection to a node comes about.
func (x *exams) connects(ctx context.Context, id honeyant.NodeID) bool {
	ctx, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	address, _ := x.resolve(id)
	conn, err := x.net.Dial(ctx, address, id, rpc.ProtoControl)
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return err == nil
}

// examine asks a node, which may be this one. It makes a new connection, since a firewall may spare
// the old ones.
func (x *exams) examine(ctx context.Context, id honeyant.NodeID, connect []honeyant.NodeID) (examCall, error) {
	if id == x.self {
		return examCall{Report: x.selfReport(ctx)}, nil
	}
	client := rpc.NewClient(x.net, x.resolve, rpc.ProtoControl, rpc.Options{Log: x.log})
	defer client.Close()
	return askExam(ctx, client, id, examCall{Connect: connect, Padding: examPadding})
}

func askExam(ctx context.Context, over rpc.Caller, id honeyant.NodeID, req examCall) (answer examCall, err error) {
	ctx, cancel := context.WithTimeout(ctx, examWait)
	defer cancel()
	raw, err := json.Marshal(req)
	if err == nil {
		raw, err = over.Call(ctx, id, methodExam, raw)
	}
	if err != nil {
		return answer, err
	}
	return answer, json.Unmarshal(raw, &answer)
}

// reportOf is handlers.Node.Examine. Any connection will do.
func (x *exams) reportOf(ctx context.Context, id honeyant.NodeID) (health.Report, error) {
	answer, err := askExam(ctx, x.control, id, examCall{})
	return answer.Report, err
}
