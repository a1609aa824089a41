package handlers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/hosting/copies"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/forward"
	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

const (
	// leaderLookPace is how often a report that waits for the leader looks for a new one.
	leaderLookPace = 50 * time.Millisecond
	// boardFillTime is how long the runners take to report to a new scheduler.
	boardFillTime = time.Second
	// resumeDeadline is how long after its start a daemon may lack the mount of a running service.
	resumeDeadline = 30 * time.Second
)

// leaderServices keeps the scheduler of `honeyant run`.
type leaderServices struct {
	direct meta.Doer
	state  State
	epoch  func() (uint64, bool) // of the leadership
	roster *roster

	due    chan struct{} // has room for one; wakes the serviceManager
	ended  atomic.Bool   // a command has, since its last round
	sought atomic.Bool   // a forwarder has asked for an owner since then

	mu        sync.Mutex
	scheduler *failover.Scheduler
	made      time.Time

	copies      *copies.Board
	definitions *copies.Registry
}

// current returns a new scheduler in each leadership: another leader may have heard runners
// meanwhile.
func (ls *leaderServices) current() (*failover.Scheduler, error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	epoch, open := ls.epoch()
	if !open {
		return nil, errNewLeader("")
	}
	if ls.scheduler == nil || ls.scheduler.Epoch != epoch {
		ls.scheduler, ls.made = &failover.Scheduler{Epoch: epoch}, time.Now()
		ls.beginCopies(epoch)
	}
	return ls.scheduler, nil
}

func (ls *leaderServices) name(id honeyant.NodeID) string {
	if id == 0 {
		return ""
	}
	n, _ := ls.roster.known().Node(id)
	return cmp.Or(n.Name, id.String())
}

func (ls *leaderServices) names(ids []honeyant.NodeID) []string {
	all := []string{}
	for _, id := range ids {
		all = append(all, ls.name(id))
	}
	return all
}

// attend answers a runner. Reading the owner also proves that this node still leads.
func (ls *leaderServices) attend(ctx context.Context, r failover.Report) (failover.Order, error) {
	asked := time.Now()
	found, err := meta.Do(ctx, ls.direct, &meta.GetOwner{Volume: honeyant.MainVolume, Path: parse.UnescapePath(r.Path)})
	if errors.Is(err, honeyant.NotExist) || err == nil && found.Ino != r.Dir {
		err = honeyant.E("", honeyant.NotExist, r.Path, errors.New("the service's directory was moved, removed or replaced; start honeyant run again"))
	}
	if err != nil {
		return failover.Order{}, err
	}
	scheduler, err := ls.current()
	if err != nil {
		return failover.Order{}, err
	}
	patience, err := loadPatience(ctx, applied{ls.state}) // at least as new as the owner
	if err != nil {
		return failover.Order{}, err
	}
	r.Timeout = max(r.Timeout, patience.ServiceWait())
	var owner failover.Owner
	if o := found.Owner; o.Node != 0 && o.Dir == r.Dir {
		owner = failover.Owner{Node: o.Node, Holder: o.Holder, Epoch: o.Epoch}
	}
	r.Stored, err = ls.stored(ctx, scheduler, r.Place)
	if err != nil {
		return failover.Order{}, err
	}
	verb, owner := scheduler.Report(r, owner, asked)
	wait.Wake(ls.due)
	scheduler.Hold(ctx, r, owner)
	order := failover.Order{Verb: verb, Epoch: owner.Epoch, Owner: ls.name(owner.Node), Board: scheduler.Epoch, Timeout: patience.ServiceGrant()}
	scheduler.Advise(r, &order)
	return order, nil
}

// filled is current for people, who must not hear from a new leader that nothing runs.
func (ls *leaderServices) filled(ctx context.Context) (*failover.Scheduler, error) {
	scheduler, err := ls.current()
	ls.mu.Lock()
	rest := boardFillTime - time.Since(ls.made)
	ls.mu.Unlock()
	if err == nil && rest > 0 {
		err = wait.For(ctx, rest)
	}
	return scheduler, err
}

func (ls *leaderServices) list(ctx context.Context, _ api.None) ([]api.ServiceStatus, error) {
	scheduler, err := ls.filled(ctx)
	if err != nil {
		return nil, err
	}
	return ls.describe(scheduler), nil
}

// describe has paths from the volume's root.
func (ls *leaderServices) describe(scheduler *failover.Scheduler) []api.ServiceStatus {
	ls.prune(context.Background(), scheduler) // it waits for no other machine
	all := []api.ServiceStatus{}
	for _, s := range scheduler.List() {
		one := api.ServiceStatus{Path: parse.UnescapePath(s.Path), Inode: uint64(s.Dir), State: s.State, Name: ls.name(s.Owner.Node), Epoch: s.Owner.Epoch, Standby: ls.names(s.Standby)}
		if s.Owner.Node != 0 {
			one.Node = s.Owner.Node.String()
		}
		for _, p := range s.Problems {
			one.Problems = append(one.Problems, ls.problem(p, &s))
		}
		ls.describeStarts(&one, &s)
		all = append(all, one)
	}
	return ls.withCopies(context.Background(), all)
}

func (ls *leaderServices) describeStarts(one *api.ServiceStatus, s *failover.Service) {
	one.Version, one.Proven, one.Untried = s.Record.Version, s.Proven, ls.names(s.Untried)
	one.Memory, one.FreeMemory = s.Record.Memory, map[string]int64{}
	for id, free := range s.Free {
		one.FreeMemory[ls.name(id)] = free
	}
	for _, id := range slices.Sorted(maps.Keys(s.Record.Starts)) {
		if start := s.Record.Starts[id]; start.Failure != "" {
			one.Failed = append(one.Failed, api.ServiceFailure{Machine: ls.name(id), Cause: start.Failure, Epoch: start.Epoch})
		}
	}
}

func (ls *leaderServices) handOver(ctx context.Context, req api.HandOverRequest) (none api.None, _ error) {
	var to honeyant.Node
	scheduler, err := ls.filled(ctx)
	if err == nil && req.To != "" {
		to, _, err = ls.roster.find(req.To)
	}
	if err != nil {
		return none, err
	}
	return none, scheduler.HandOver(req.Dir, req.Epoch, to.ID)
}

// serviceCommands serve `honeyant run`, `honeyant service` and the gateway on any node.
type serviceCommands struct {
	self      honeyant.NodeID
	began     time.Time // the daemon
	ask       askFunc
	leaderNow func() honeyant.NodeID
	known     func() *honeyant.Map // this node's newest map
	paths     *paths
	owners    *ownerCommands
	offer     func(forward.Route, time.Duration)
}

// find returns what a runner says of its directory in each report.
func (sc *serviceCommands) find(ctx context.Context, req api.OwnerRequest) (failover.Place, error) {
	if honeyant.IsClient(sc.known(), sc.self) { // fail-over ousts other machines
		return failover.Place{}, honeyant.ClientRefusal("a service with fail-over")
	}
	f, err := sc.owners.findTop(ctx, req)
	if err != nil {
		return failover.Place{}, err
	}
	p := failover.Place{Dir: f.Ino, Path: path.Clean("/" + path.Clean(req.Path)[len(f.root):])}
	if !req.InVolume {
		p.Local = req.Path
	}
	if m := sc.known(); m != nil && !hasFailover(m) {
		p.Warning = "no automatic fail-over: it takes three near machines, and only " + strings.Join(mayVote(m, true), " and ") + " can vote; a small witness will do"
	}
	return p, nil
}

// stay keeps a directory for this machine's next runner. If its release fails, a stand-by takes it
// by force, and so does the leader once the service is removed.
func (sc *serviceCommands) stay(ctx context.Context, s failover.Stay) (none api.None, _ error) {
	if s.Epoch == 0 { // that would stand for any
		return none, honeyant.E("", honeyant.Invalid, "", errors.New("a stay needs the epoch of its runner"))
	}
	sc.owners.stays.Begin(ctx, s, func(ctx context.Context) {
		_, err := sc.owners.release(ctx, api.OwnerRequest{Path: s.Report.Path, InVolume: true, Epoch: s.Epoch})
		if err == nil {
			_, _ = sc.relayReport(ctx, s.Report) // else the scheduler names this owner for a minute
		}
	})
	return none, nil
}

// checkMount silences a runner whose mount is missing, so that the service runs elsewhere. A
// command that runs already may wait for a daemon that takes its mounts over.
func (sc *serviceCommands) checkMount(r failover.Report) error {
	if r.Local == "" || r.Running && time.Since(sc.began) < resumeDeadline {
		return nil
	}
	if _, _, err := sc.paths.within(r.Local); err != nil {
		return honeyant.E("", honeyant.Unavailable, "", errors.New("the directory is not mounted now; see: honeyant status"))
	}
	return nil
}

func (sc *serviceCommands) relayReport(ctx context.Context, r failover.Report) (o failover.Order, err error) {
	if err := sc.checkMount(r); err != nil {
		return o, err
	}
	var held time.Duration
	if !r.Running { // a ping or a look while the scheduler holds the answer would wake the daemons
		ctx, held = rpc.WithoutPings(ctx), failover.LongestHold
	}
	r.Node = sc.self
	err = sc.relay(ctx, held, func(ctx context.Context) error { return failover.ServiceAttendMethod.Call(ctx, sc.ask, r, &o) })
	return o, err
}

// relay gives a call up when another node leads. To wait for a dead leader would delay the
// fail-over, or cost the runner its command.
func (sc *serviceCommands) relay(ctx context.Context, held time.Duration, call func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	leader := sc.leaderNow()
	go func() {
		defer cancel()
		sc.awaitChange(ctx, leader, held)
	}()
	switch err := call(ctx); {
	case err == nil || ctx.Err() == nil:
		return err
	case wait.Over(socket.ShuttingDown(ctx)):
		return honeyant.E("", honeyant.Unavailable, "", errors.New("the daemon is stopping"))
	}
	return errNewLeader("")
}

// awaitChange returns when another node leads, which it checks only after a delay. With a delay,
// it also returns when the daemon stops.
func (sc *serviceCommands) awaitChange(ctx context.Context, leader honeyant.NodeID, delay time.Duration) {
	if delay > 0 {
		select {
		case <-time.After(delay):
		case <-ctx.Done():
		case <-socket.ShuttingDown(ctx):
			return
		}
	}
	for wait.For(ctx, leaderLookPace) == nil {
		if sc.leaderNow() != leader {
			return
		}
	}
}

func (sc *serviceCommands) list(ctx context.Context, _ api.None) (all []api.ServiceStatus, err error) {
	err = api.ServiceListMethod.Query(ctx, sc.ask.patiently, &all)
	root := sc.paths.anyMount()
	for i := range all {
		all[i].Path, all[i].Here = path.Join(root, all[i].Path), all[i].Node == sc.self.String()
	}
	return all, err
}

// host returns where this machine reaches the owner of a path, or "" if there is none.
func (sc *serviceCommands) host(ctx context.Context, req api.OwnerRequest) (string, error) {
	f, err := sc.owners.find(ctx, req)
	if err != nil || f.Owner.Node == 0 {
		return "", err
	}
	n, _ := sc.known().Node(f.Owner.Node)
	switch host, _, err := net.SplitHostPort(n.Address); {
	case err == nil:
		return host, nil
	case n.ID == sc.self:
		return "127.0.0.1", nil
	}
	return "", honeyant.E("", honeyant.Unsupported, req.Path, fmt.Errorf("its owner %s is behind NAT; run the service only on machines that this one can reach", f.Owner.Who()))
}
