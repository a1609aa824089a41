package daemon

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/fileapi"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cluster/clones"
	"github.com/honeyant/honeyant/cluster/consistency"
	"github.com/honeyant/honeyant/cluster/nat"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/daemon/docker"
	"github.com/honeyant/honeyant/daemon/exports"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/daemon/lossbook"
	"github.com/honeyant/honeyant/daemon/mounts"
	"github.com/honeyant/honeyant/filesystem/bucketmount"
	"github.com/honeyant/honeyant/hosting/agent"
	"github.com/honeyant/honeyant/hosting/forward"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/host/memlimit"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metaclient"
	"github.com/honeyant/honeyant/meta/raft"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/placement"
	"github.com/honeyant/honeyant/storage/replica"
)

// Options of Open.
type Options struct {
	Log   *slog.Logger // default: discards
	Parts Parts
	// Quiet leaves out mounts and the command socket: for Init, which only needs the metadata.
	Quiet bool
	// Daemon means that the process runs only this node, and takes the node's memory limit (rule
	// 37).
	Daemon bool
	// Hold starts the process that holds the mounts of the node in dir while no daemon runs
	// (filesystem/fuse/holder); nil: mounts end with the node.
	Hold func(ctx context.Context, dir string) error
	// Echo returns the process that raises inotify events for changes made elsewhere; may be nil.
	Echo func() *exec.Cmd
	// StandIn starts the process that answers Docker once the volume driver has gone; may be nil.
	StandIn func(ctx context.Context, dir string) error
	// Findings returns what the program around the node adds to this machine's status; may be nil.
	Findings func() []alerts.Finding
	// Waiting is told each second why Open waits for the upgrade of an older colony. An error ends
	// Open. It may be nil.
	Waiting func(why error) error
}

// Node is one machine's part of a colony, open. Safe for concurrent use.
type Node struct {
	settings
	lifetime
	localDisks
	others
	metadata
	fileData
	measurements
	services
}

// settings are what the node starts with.
type settings struct {
	path     string
	parts    Parts
	dir      *config.Dir
	cfg      *config.Config
	pools    config.Pools
	log      *slog.Logger
	identity *cluster.Identity
	instance uint64 // see Parts.Instance
	began    time.Time
	cloud    atomic.Pointer[bench.Host] // as the cloud tells it; nil until it was asked
}

// lifetime runs the node's goroutines until it ends.
type lifetime struct {
	ctx   context.Context // ends when the node closes
	stop  context.CancelCauseFunc
	jobs  sync.WaitGroup // goroutines of the node itself
	fault faultBox

	serving atomic.Bool   // the colony has reached a level that the node serves
	newMap  chan struct{} // wakes hireAtLevel
}

// localDisks are this machine's disks.
type localDisks struct {
	home   *nodeDir
	disk   *diskWatch
	probe  *probe // of the metadata's disk
	stores *stores
	exams  *exams
}

// others connects the node to the other nodes.
type others struct {
	address   *ownAddress
	book      *cluster.AddressBook // where this node reaches the others
	guard     *clones.Guard
	absences  *absences
	net       *finder
	hub       *nat.Hub
	forwarder *forward.Forwarder
	reserved  placement.ReserveSwitch
	calls     calls
	agent     *cluster.Agent
	colony    *membership
	peers     *peers
	parting   *parting
	distances distances
}

// metadata is this node's copy of it, and the way to the leader.
type metadata struct {
	database   *database
	replica    *consistency.Replica
	damage     *damage
	trust      *trust
	verifier   *verifier
	quorum     *raft.Node
	roll       syncx.Turn // one change at a time of who votes or who belongs to the colony
	leader     *meta.Leader
	tracker    *cluster.Tracker
	leadership *leadership
	locator    *locator
	doer       *metaclient.Admin
}

// fileData reads and stores the bytes of files.
type fileData struct {
	chunks      *replica.Client
	buckets     *buckets.Table
	cache       *diskCache
	cached      cacheMeter
	linked      *bucketmount.Tree
	bucketLinks *buckets.LinkTable
}

// measurements are taken by the node, and kept.
type measurements struct {
	links    links // measured from this node
	archive  *archive
	measurer *measurer
	day      *dayLog
	exported *exportList
	metrics  *exporter
}

// services are what programs and people use.
type services struct {
	commands   *handlers.Node
	losses     *lossbook.Book
	mounts     *mounts.Table
	exports    *exports.Table
	docker     *docker.Plugin // nil if it is off
	hosting    *spec.Reporter
	units      *agent.Units
	toRemote   api.Route
	socket     *api.Server
	userSocket *api.Server
}

// calls are the clients of the protocols that consist of small calls.
type calls struct{ control, meta, leases *rpc.Client }

// faultBox keeps the first fault that ends the node.
type faultBox struct {
	once   sync.Once
	failed chan struct{}
	mu     sync.Mutex
	err    error
}

func (b *faultBox) set(err error) {
	b.once.Do(func() {
		b.mu.Lock()
		b.err = err
		b.mu.Unlock()
		close(b.failed)
	})
}

// Failed is closed after a fatal error. Fault then returns it, and the caller must call Close.
func (n *Node) Failed() <-chan struct{} { return n.fault.failed }

// Fault returns the node's fatal error, or nil.
func (n *Node) Fault() error {
	n.fault.mu.Lock()
	defer n.fault.mu.Unlock()
	return n.fault.err
}

// builder opens the parts of a node, and joins them. Only Open has one.
type builder struct {
	*Node
	options Options
}

// Open starts the node in dir. On return it takes part in the colony, if that is reachable. Mounts
// return in the background.
func Open(ctx context.Context, path string, o Options) (n *Node, err error) {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	n = &Node{settings: settings{path: path, parts: o.Parts.withDefaults(), log: o.Log, began: time.Now()}}
	n.newMap = make(chan struct{}, 1)
	n.roll, n.fault.failed = syncx.New(1), make(chan struct{})
	n.ctx, n.stop = context.WithCancelCause(context.Background())
	n.colony, n.damage, n.absences = newMembership(), newDamage(), newAbsences()
	n.hosting = spec.NewReporter()
	opened := n // a return of nil sets n before the deferred call sees it
	defer func() {
		if err != nil {
			err = errors.Join(blameInodes(err, opened.fullestInodes()), opened.Close())
			n = nil
		}
	}()
	limit := func(context.Context) error {
		if o.Daemon {
			// The pools bound what is held; the limit makes the collector work before the cap is
			// reached.
			memlimit.Keep(n.ctx, n.cfg.MemoryBytes())
			hugeHeap(n.cfg.MemoryBytes())
		}
		return nil
	}
	findAddress := func(context.Context) error { return n.address.detect() }
	guard := func(ctx context.Context) error {
		if !o.Quiet {
			n.mounts.Expect(ctx) // before what may take long
		}
		if o.Daemon && !o.Quiet {
			startDocker(n, o.StandIn)
		}
		return nil
	}
	b := builder{n, o}
	for _, step := range []func(context.Context) error{b.openDir, b.openMounts, b.openExports, limit, guard, findAddress, b.openNetwork, b.awaitUpgrade,
		b.openMetadata, b.openMembership, b.openCache, b.openLinked, b.raise, b.serveControl, b.found, b.awaitLevel, b.serveProtocols} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	n.metrics = b.newExporter()
	n.start(n.monitorStores)
	n.start(n.monitorFault)
	n.start(n.losses.Run)
	n.start(n.commands.ReportSilences)
	n.start(n.verifier.monitorDatabase)
	n.start(n.verifier.verifyAlways)
	n.start(n.replica.Run)
	n.start(n.peers.seek)
	n.start(newRemoval(n).monitor)
	n.start(b.monitorClone)
	n.start(n.buckets.Run)
	n.start(n.commands.NewSurvivor(appliedState{n.database}).Run)
	b.startHosting()
	if o.Quiet {
		return n, nil
	}
	files := api.Route{Pattern: fileapi.Prefix, Serve: n.mounts.Files().ServeHTTP} // mainly for the gateway
	routes := append(n.measurer.routes(), files, api.Route{Pattern: metricsRoute, Serve: n.metrics.serveMetrics})
	routes = append(routes, b.newPointServer().Routes()...)
	routes = append(routes, n.toRemote)
	if n.socket, err = api.Listen(path, n.commands.Audited(b.keepSetup(n.methods(), o.Daemon)), n.log, routes...); err != nil {
		return nil, err
	}
	if users, err := api.ListenUsers(path, n.commands.ForUser, n.log); err != nil {
		n.log.Warn("ordinary users cannot run commands", "error", err)
	} else {
		n.userSocket = users
	}
	n.start(n.mounts.Run)
	n.start(n.exports.Restore)
	n.start(n.exports.OfferSnapshots)
	n.start(n.archive.catchUp)
	n.start(func(ctx context.Context) { n.address.monitor(ctx, n.agent.Move) })
	n.start(n.day.monitor)
	if n.cfg.Metrics != "" {
		n.start(func(ctx context.Context) { n.metrics.serveScrapes(ctx, n.cfg.Metrics) })
	}
	n.start(func(ctx context.Context) {
		at := n.parts.Cloud(ctx)
		n.cloud.Store(&at)
	})
	return n, nil
}

// start runs a goroutine of the node; Close waits for it.
func (n *lifetime) start(f func(ctx context.Context)) {
	n.jobs.Go(func() { f(n.ctx) })
}

// openDir locks the directory and reads its files.
func (n builder) openDir(ctx context.Context) (err error) {
	if n.dir, err = config.OpenDir(n.path); err != nil {
		return err
	}
	if n.cfg, err = config.Load(n.path); err != nil {
		return err
	}
	for _, f := range slices.Concat(n.cfg.Unknown, n.cfg.Doubts) {
		n.log.Warn(f.String())
	}
	plain := n.parts.FS
	n.identity, err = n.parts.unlock(n.dir)
	if errors.Is(err, honeyant.NotExist) {
		return honeyant.E("node.Open", honeyant.Invalid, n.path, errAlone)
	}
	if n.tellOfKey(ctx, err); err != nil {
		return err
	}
	if err := n.refuseClone(ctx); err != nil {
		return err
	}
	n.wireLocal(plain)
	if err := n.home.setAside(); err != nil {
		return err
	}
	n.pools = config.PoolsFor(n.cfg.MemoryBytes())
	n.stores, err = openStores(n.cfg, n.parts.Disk, chunk.Options{Streams: n.streams(), Log: n.log, Key: n.parts.key, Compress: n.compresses})
	if err != nil {
		return err
	}
	return n.home.unmark(filepath.Base(n.dir.RemovedFile())) // it asks again: a restore may have undone that
}

// openNetwork listens on the node's one port.
func (n builder) openNetwork(context.Context) (err error) {
	n.book = cluster.OpenAddressBook(n.dir.PeersFile(), n.identity)
	stored, err := cluster.LoadMap(n.dir.MapFile())
	if err != nil {
		return err
	}
	n.guard, err = n.openPort(stored)
	if err != nil {
		return err
	}
	n.guard.Serve()
	n.hub = n.newHub(n.guard)
	n.net = &finder{Network: &natPort{n.guard, n.hub}, book: n.book, known: n.colony.Map, stored: stored,
		compare: func(ctx context.Context, id honeyant.NodeID) error { return n.quorum.Compare(ctx, id) }}
	return nil
}

// renewPatience is half of the pause between two renewals of a mount's leases.
const renewPatience = 125 * time.Millisecond

// openCopy opens the state, consensus and the leader's side of operations. After an error it can be
// called again.
func (n builder) openCopy(last *honeyant.Map) (err error) {
	if n.database, err = openDatabase(n.parts.FS, n.dir.Meta(), n.pools, n.log); err != nil {
		return err
	}
	n.database.room = n.disk.room
	n.replica = consistency.NewReplica(n.identity.Self(), replicaHost{n.Node}, n.parts.FS, n.dir.Meta(), n.log)
	n.database.replica = n.replica
	n.leader = meta.NewLeader(n.database.State, lateProposer{&n.metadata}, meta.LeaderOptions{
		StoreUp: n.storeUp, Full: n.disk.isFull, RenewPatience: renewPatience, Log: n.log,
		MaxLeases: int(n.pools.Names / 48), // 64 Ki with the least memory
	})
	reaches := func(ctx context.Context, id honeyant.NodeID, at string) error { return n.peers.reaches(ctx, id, at) }
	beginning, err := promotedTo(n.path)
	if err != nil {
		return err
	}
	n.tracker = cluster.NewTracker(cluster.TrackerOptions{
		Self: n.identity.Self(), Doer: audit{n.Node}, Calls: n.colony, Last: n.colony.Map, Superseded: events{n.Node}.superseded,
		Beginning: beginning, Progress: n.progress, Reaches: reaches, DownAfter: n.cfg.DownAfter, OutAfter: n.cfg.OutAfter, Log: n.log,
	})
	o := n.quorumOptions(last, n.database)
	o.Level, o.MayRest = n.database.Level(), func() bool { return n.database.Level() >= feature.RestingQuorum }
	if n.quorum, err = raft.Open(o); err != nil {
		return errors.Join(err, n.tracker.Close(), n.database.Close())
	}
	n.database.onFailure(n.damage.fail)
	return nil
}

// quorumOptions describes this node to consensus; last is the map that it knew before its start.
func (n builder) quorumOptions(last *honeyant.Map, state raft.StateMachine) raft.Options {
	o := raft.Options{
		Dir: n.dir.Raft(), Self: n.identity.Self(), Network: n.net, Resolve: n.colony.resolve, FSM: state, FS: n.parts.FS, Log: n.log,
		Events: raft.Events{OnLeader: events{n.Node}.leaderChanged, OnHalt: events{n.Node}.halted, OnMirror: events{n.Node}.mirrorChanged,
			OnSuperseded: func(incarnation uint64) { events{n.Node}.superseded(uint32(incarnation)) },
			OnDamage:     n.damage.suspect, OnWentBack: events{n.Node}.wentBack},
		Limits: raft.Limits{EntryCache: n.pools.Raft / 3, LogMemtable: n.pools.LogMemtable},
	}
	if last != nil {
		o.Member = holdersOf(last, o.Self).self != honeyant.RoleNone
		for _, one := range last.Nodes {
			if one.State != honeyant.NodeRemoved && !one.Client {
				o.Others = append(o.Others, one.ID)
			}
		}
	}
	return o
}

// lateProposer stands in for consensus, which is opened after the leader that needs it.
type lateProposer struct{ m *metadata }

func (p lateProposer) Propose(cmd []byte) func() (any, error) { return p.m.quorum.Propose(cmd) }

func (p lateProposer) Verify(ctx context.Context) error { return p.m.quorum.VerifyAlone(ctx) }
