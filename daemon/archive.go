package daemon

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/capacity/history"
	"github.com/honeyant/honeyant/capacity/netbench"
	"github.com/honeyant/honeyant/internal/rpc"
)

// archive is a node's copy of the colony's history of measurements: bench/ in its directory
// (doc/format/history.md). Every node has one and fetches from the others what it lacks, so
// that the history outlives any machine. Runs are only ever added. Safe for concurrent use
// by any number of processes.
type archive struct {
	self  honeyant.NodeID
	name  string
	dir   string
	log   *slog.Logger
	net   rpc.Network
	known func() *honeyant.Map // this node's newest map
	links *links
}

var _ netbench.Archive = (*archive)(nil)

// IDs lists the runs.
func (a *archive) IDs() ([]string, error) { return history.IDs(a.dir) }

// Find returns a run.
func (a *archive) Find(id string) (*bench.Run, error) { return history.Find(a.dir, id) }

// keepWait bounds the wait for another process that appends.
const keepWait = 20 * time.Second

// keep adds a run unless it is there.
func (a *archive) keep(ctx context.Context, run *bench.Run) error {
	ctx, cancel := context.WithTimeout(ctx, keepWait)
	defer cancel()
	_, err := history.Add(ctx, a.dir, run)
	if err == nil {
		a.links.note(a.self, run)
	}
	return err
}

// Fetch copies the runs that another node has.
func (a *archive) Fetch(ctx context.Context, from honeyant.NodeID) (int, error) {
	one, ok := a.known().Node(from)
	if !ok {
		return 0, honeyant.E("node.History", honeyant.NotExist, from.String(), errors.New("this node does not know that node yet"))
	}
	other, fetched := netbench.Node{ID: one.ID, Name: one.Name, Dial: benchDial(a.net, one)}, 0
	err := netbench.Fetch(ctx, other, func(ids []string) ([]string, error) { return history.Missing(a.dir, ids) }, func(run *bench.Run) error {
		fetched++
		return a.keep(ctx, run)
	})
	return fetched, err
}

// Kept lists the nodes that have stored a run.
type Kept struct {
	Nodes  []string `json:"nodes"`            // names of those that have them all now
	Missed []string `json:"missed,omitempty"` // those that will fetch them when they can, with the reason
	Error  string   `json:"error,omitempty"`  // not even this node could keep one
}

func (k *Kept) add(err error) {
	if err != nil && k.Error == "" {
		k.Error = err.Error()
	}
}

// spreadWait bounds how long one node may take to fetch.
const spreadWait = 30 * time.Second

// spread asks the other nodes to fetch what is new here.
func (a *archive) spread(ctx context.Context, kept *Kept) {
	if kept.Error == "" {
		kept.Nodes = []string{a.name}
	}
	for _, other := range a.otherNodes() {
		if other.State != honeyant.NodeUp {
			kept.Missed = append(kept.Missed, other.Name+": it is down")
			continue
		}
		one, cancel := context.WithTimeout(ctx, spreadWait)
		_, err := netbench.Nudge(one, netbench.Node{ID: other.ID, Name: other.Name, Dial: benchDial(a.net, other)})
		cancel()
		if err != nil {
			kept.Missed = append(kept.Missed, fmt.Sprintf("%s: %s", other.Name, err))
			continue
		}
		kept.Nodes = append(kept.Nodes, other.Name)
	}
}

// otherNodes are the members of the colony without this one and those removed. Clients share no
// history.
func (a *archive) otherNodes() []honeyant.Node {
	m := a.known()
	if m == nil || honeyant.IsClient(m, a.self) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(m.Nodes), func(one honeyant.Node) bool {
		return one.ID == a.self || one.State == honeyant.NodeRemoved || one.Client
	})
}

// The times at which a node looks for what it missed while it was down.
const (
	firstFetch = time.Minute
	fetchEvery = time.Hour
)

// fetchFrom is how many nodes are asked each time. Every node keeps all runs, so a few are enough.
const fetchFrom = 3

// catchUp periodically fetches the runs that this node lacks.
func (a *archive) catchUp(ctx context.Context) {
	for wait := firstFetch; ; wait = fetchEvery {
		if bench.Pause(ctx, wait) != nil {
			return
		}
		up := slices.DeleteFunc(a.otherNodes(), func(o honeyant.Node) bool { return o.State != honeyant.NodeUp })
		rand.Shuffle(len(up), func(i, j int) { up[i], up[j] = up[j], up[i] })
		for _, other := range up[:min(len(up), fetchFrom)] {
			one, cancel := context.WithTimeout(ctx, spreadWait)
			fetched, err := a.Fetch(one, other.ID)
			cancel()
			if err != nil {
				a.log.Debug("cannot fetch the history of measurements", "from", other.Name, "error", err)
			} else if fetched > 0 {
				a.log.Info("fetched missed measurements", "from", other.Name, "runs", fetched)
			}
		}
	}
}

// keepRoute is where the command socket takes a run that was measured on this machine.
const keepRoute = "POST /bench/keep"

// maxRun bounds a run that the command socket takes.
const maxRun = 16 << 20

// serveKeep is keepRoute: a bench.Run in, a Kept out.
func (a *archive) serveKeep(w http.ResponseWriter, r *http.Request) {
	raw, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRun))
	var run *bench.Run
	if err == nil {
		run, err = bench.Decode(bytes.NewReader(raw))
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if run.Host.Node == "" {
		run.Host.Node = a.self.String()
	}
	var kept Kept
	kept.add(a.keep(r.Context(), run))
	a.spread(r.Context(), &kept)
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(BenchLine{Kept: &kept})
}

// loadLinks reads the links that were measured before this start.
func (a *archive) loadLinks(ctx context.Context) {
	_, err := history.Each(a.dir, func(run *bench.Run) error {
		a.links.note(a.self, run)
		return ctx.Err()
	})
	if err != nil && ctx.Err() == nil {
		a.log.Warn("cannot read measured links; placement ignores them", "error", err)
	}
}
