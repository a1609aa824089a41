package daemon

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/capacity/netbench"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/version"
)

// benchRoute is the socket's route for measuring the colony. It takes a BenchRequest and streams
// BenchLines.
const benchRoute = "POST /bench"

// BenchRequest asks for measurements in the colony. One of AllPairs, AllNodes and To.
type BenchRequest struct {
	AllPairs bool          `json:"all_pairs,omitempty"` // every ordered pair of nodes
	AllNodes bool          `json:"all_nodes,omitempty"` // the groups of Work on every node
	To       []string      `json:"to,omitempty"`        // from this node to these, by ID or name
	Keep     bool          `json:"keep,omitempty"`      // in the colony's history
	Work     netbench.Work `json:"work"`
}

// BenchLine is a progress step, a finished run, a skipped measurement or a final error.
type BenchLine struct {
	Step  *netbench.Step `json:"step,omitempty"`
	Run   *bench.Run     `json:"run,omitempty"`
	Skip  *bench.Skip    `json:"skip,omitempty"`
	Kept  *Kept          `json:"kept,omitempty"` // the last line, if BenchRequest.Keep
	Error string         `json:"error,omitempty"`
	Kind  honeyant.Kind  `json:"kind,omitempty"`
}

// measurer runs the measurements of `honeyant bench` that need the colony.
type measurer struct {
	self    honeyant.NodeID
	name    string
	path    string // the node's directory
	log     *slog.Logger
	nodeCtx context.Context // ends when the node closes
	net     rpc.Network
	known   func() *honeyant.Map // this node's newest map
	archive *archive
}

// serve answers other nodes on the protocol of measurements.
func (ms *measurer) serve(ctx context.Context) {
	s := netbench.NewServer(netbench.ServerOptions{Log: ms.log, Pairs: ms.benchPairs, Groups: ms.benchGroups, SSH: ms.lendSSH, Archive: ms.archive, Listen: func() (net.Listener, error) {
		host, _, err := net.SplitHostPort(ms.net.Addr())
		if err != nil {
			return nil, err
		}
		return net.Listen("tcp", net.JoinHostPort(host, "0"))
	}})
	if err := s.Serve(ctx, ms.net.Listen(rpc.ProtoBench)); err != nil && ctx.Err() == nil {
		ms.log.Warn("stopped serving measurements for other nodes", "error", err)
	}
}

// lendSSH starts an sshd on this node's address for one measurement by another node.
func (ms *measurer) lendSSH(ctx context.Context) (bench.Login, func() error, error) {
	host, _, err := net.SplitHostPort(ms.net.Addr())
	if err != nil {
		return bench.Login{}, nil, err
	}
	s, err := bench.ServeSSH(ctx, ms.path, host)
	if err != nil {
		return bench.Login{}, nil, err
	}
	return s.Login(), s.Close, nil
}

// benchPairs measures the links from this node to others, one at a time.
func (ms *measurer) benchPairs(ctx context.Context, to []honeyant.NodeID, w netbench.Work, tell func(netbench.Step)) (*bench.Run, error) {
	run := bench.NewRun(ctx, ms.benchOptions(w))
	m := ms.known()
	for _, id := range to {
		other, ok := honeyant.Node{}, false
		if m != nil {
			other, ok = m.Node(id)
		}
		if !ok {
			return nil, honeyant.E("node.Bench", honeyant.NotExist, id.String(), errors.New("this node does not know that node yet"))
		}
		results, skipped, err := netbench.Measure(ctx, netbench.Way{
			Peer:    bench.Peer{From: ms.name, FromNode: ms.self.String(), To: other.Name, ToNode: id.String()},
			Address: other.Address, Dial: benchDial(ms.net, other), Groups: w.Groups, Dir: ms.path, Gentle: w.Gentle, Full: w.Profile == bench.Full,
		}, tell)
		if err != nil {
			return nil, err
		}
		run.Results, run.Skipped = append(run.Results, results...), append(run.Skipped, skipped...)
	}
	run.Close()
	return run, nil
}

func (ms *measurer) benchOptions(w netbench.Work) bench.Options {
	groups := w.Groups
	if len(groups) == 0 {
		groups = []string{"net"}
	}
	return bench.Options{Groups: groups, Profile: w.Profile, Gentle: w.Gentle, Dir: ms.path, Node: ms.self.String(), Version: version.Text(), Metadata: true}
}

// childGrace is how long the measuring child may take to clean up before it is killed.
const childGrace = 15 * time.Second

// benchGroups measures this machine in a child process, so that the daemon's memory limit and
// garbage collector do not affect the result and a crash does not end the daemon.
func (ms *measurer) benchGroups(ctx context.Context, w netbench.Work, tell func(netbench.Step)) (*bench.Run, error) {
	const op = "node.Bench"
	program, err := os.Executable()
	if err != nil {
		return nil, honeyant.E(op, honeyant.Internal, "", err)
	}
	groups := w.Groups
	for _, g := range groups {
		if !slices.Contains(bench.Groups(), g) {
			return nil, honeyant.E(op, honeyant.Invalid, g, fmt.Errorf("the groups are %s", strings.Join(bench.Groups(), ", ")))
		}
	}
	args := append([]string{"--dir", ms.path, "bench", "--json", "--no-history", "--in", ms.path, "--gentle=" + strconv.FormatBool(w.Gentle)}, groups...)
	if w.Profile != "" {
		args = append(args, "--profile", w.Profile)
	}
	if w.Size > 0 {
		args = append(args, "--size", strconv.FormatInt(w.Size, 10))
	}
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // it removes its files
	cmd.WaitDelay = childGrace
	var out, said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &said
	names := groups
	if len(names) == 0 {
		names = bench.DefaultGroups()
	}
	tell(netbench.Step{Node: ms.name, Text: "measuring " + strings.Join(names, ", ")})
	err = cmd.Run()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	run, decoded := bench.Decode(&out)
	if decoded != nil {
		lines := strings.Split(strings.TrimSpace(said.String()), "\n")
		kind := honeyant.Other
		if cmd.ProcessState != nil && cmd.ProcessState.ExitCode() == 2 {
			kind = honeyant.Invalid
		}
		return nil, honeyant.E(op, kind, ms.name, fmt.Errorf("%s (%w)", strings.TrimPrefix(lines[len(lines)-1], "honeyant: "), errors.Join(err, decoded)))
	}
	run.Host.Node = ms.self.String()
	return run, nil
}

// serveBench is benchRoute.
func (ms *measurer) serveBench(w http.ResponseWriter, r *http.Request) {
	var req BenchRequest
	raw, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
	if err == nil {
		err = json.Unmarshal(raw, &req)
	}
	if err != nil {
		http.Error(w, honeyant.Plain(err), http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(ms.nodeCtx, cancel)()
	var mu sync.Mutex // guards w
	tell := func(line BenchLine) {
		mu.Lock()
		defer mu.Unlock()
		if json.NewEncoder(w).Encode(line) != nil || http.NewResponseController(w).Flush() != nil {
			cancel()
		}
	}
	var kept Kept
	if err := ms.benchColony(ctx, req, func(line BenchLine) {
		if line.Run != nil && req.Keep { // at once: the caller may go away
			kept.add(ms.archive.keep(context.WithoutCancel(ctx), line.Run))
		}
		tell(line)
	}); err != nil {
		tell(BenchLine{Error: honeyant.Plain(err), Kind: honeyant.KindOf(err)})
	}
	if req.Keep {
		ms.archive.spread(ctx, &kept)
		tell(BenchLine{Kept: &kept})
	}
}

// benchColony runs measurements on one node at a time. Nodes that cannot take part are reported as
// Skip.
func (ms *measurer) benchColony(ctx context.Context, req BenchRequest, tell func(BenchLine)) error {
	m := ms.known()
	if m == nil {
		return honeyant.E("node.Bench", honeyant.Unavailable, "", errors.New("this node does not know the colony yet; try again"))
	}
	if honeyant.IsClient(m, ms.self) {
		return honeyant.ClientRefusal("measuring other machines")
	}
	var members []honeyant.Node
	for _, one := range m.Nodes {
		if one.State != honeyant.NodeRemoved && (!one.Client || len(req.To) > 0) { // naming one gives the reason
			members = append(members, one)
		}
	}
	targets := members
	from := members
	if len(req.To) > 0 {
		targets = nil
		for _, text := range req.To {
			one, err := handlers.FindNode(members, text)
			if err != nil {
				return err
			}
			targets = append(targets, one)
		}
		from = slices.DeleteFunc(slices.Clone(members), func(one honeyant.Node) bool { return one.ID != ms.self })
	}
	step := func(s netbench.Step) { tell(BenchLine{Step: &s}) }
	for _, one := range from {
		var to []honeyant.NodeID
		for _, other := range targets {
			peer := &bench.Peer{From: one.Name, FromNode: one.ID.String(), To: other.Name, ToNode: other.ID.String()}
			switch {
			case req.AllNodes || other.ID == one.ID:
			case other.State != honeyant.NodeUp || one.State != honeyant.NodeUp:
				tell(BenchLine{Skip: &bench.Skip{Name: "net", Peer: peer, Reason: "one of them is down"}})
			default:
				to = append(to, other.ID)
			}
		}
		if req.AllNodes && one.State != honeyant.NodeUp {
			tell(BenchLine{Skip: &bench.Skip{Name: one.Name, Reason: "it is down"}})
			continue
		}
		if !req.AllNodes && len(to) == 0 {
			continue
		}
		run, err := ms.benchOn(ctx, one, to, req, step)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			tell(BenchLine{Skip: &bench.Skip{Name: one.Name, Reason: honeyant.Plain(err)}})
			continue
		}
		tell(BenchLine{Run: run})
	}
	return nil
}

// benchOn makes one node measure itself or its links.
func (ms *measurer) benchOn(ctx context.Context, one honeyant.Node, to []honeyant.NodeID, req BenchRequest, tell func(netbench.Step)) (*bench.Run, error) {
	at := netbench.Node{ID: one.ID, Name: one.Name, Dial: benchDial(ms.net, one)}
	if req.AllNodes {
		return netbench.Groups(ctx, at, req.Work, tell)
	}
	return netbench.Pairs(ctx, at, to, req.Work, tell)
}

func benchDial(over rpc.Network, to honeyant.Node) func(ctx context.Context) (net.Conn, error) {
	return func(ctx context.Context) (net.Conn, error) { return over.Dial(ctx, to.Address, to.ID, rpc.ProtoBench) }
}

// routes are those of the command socket that have to do with measuring.
func (ms *measurer) routes() []api.Route {
	return []api.Route{{Pattern: benchRoute, Serve: ms.serveBench}, {Pattern: keepRoute, Serve: ms.archive.serveKeep}}
}
