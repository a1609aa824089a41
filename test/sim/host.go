package sim

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/hosting/forward/forwardtest"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/memnet"
	"github.com/honeyant/honeyant/storage/disk"
)

// Host is the machine of one node: what stays when the node dies.
type Host struct {
	ID   honeyant.NodeID
	Addr string
	Disk *Disk

	// Machine is what the node finds out about its machine; nil: one that is at rest, with room on
	// its disk. Safe to change.
	Machine atomic.Pointer[alerts.Facts]

	c        *Cluster
	link     honeyant.NodeID // see Link
	copied   *disk.Memory    // see CopyStore
	boots    atomic.Uint64
	loopback atomic.Pointer[forwardtest.Loopback]
	life     atomic.Int64 // how many nodes died here; counts the directories
	dir      string
	stores   int // as configured
	node     atomic.Pointer[daemon.Node]
	dead     atomic.Bool
	pause    *pause // a pointer, so that a Host stays comparable

	handshakes atomic.Int64
}

func (c *Cluster) newHost(id honeyant.NodeID) *Host {
	h := &Host{ID: id, Addr: fmt.Sprintf("10.0.0.%d:7268", id), c: c, link: id, dir: c.path(id, 0), pause: new(pause)}
	h.Disk = newDisk(h.dir)
	c.hosts[id] = h
	return h
}

// Node returns the running node, nil if there is none. Safe for concurrent use.
func (h *Host) Node() *daemon.Node {
	if h.dead.Load() {
		return nil
	}
	return h.node.Load()
}

// Lives counts how often the node died. Safe for concurrent use.
func (h *Host) Lives() int { return int(h.life.Load()) }

// Handshakes counts the connections that were tried from and to the machine. Safe for concurrent
// use.
func (h *Host) Handshakes() int64 { return h.handshakes.Load() }

// Volume returns the node's volume; the test fails if there is none within a minute.
func (h *Host) Volume() *vfs.Volume {
	h.c.TB.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var v *vfs.Volume
	h.c.Eventually("a volume", time.Minute, func() bool {
		var err error
		v, err = h.Node().Volume(ctx)
		return err == nil
	})
	return v
}

// Command runs a command of the node's socket.
func (h *Host) Command(name string, params, result any) error {
	n := h.Node()
	if n == nil {
		return honeyant.E("sim.Command", honeyant.Unavailable, h.ID.String(), errors.New("it does not run"))
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	return n.Command(ctx, name, params, result)
}

// Loopback has the ports of its services, and those that lead to them.
func (h *Host) Loopback() *forwardtest.Loopback {
	h.loopback.CompareAndSwap(nil, new(forwardtest.Loopback))
	return h.loopback.Load()
}

// parts are the network and the disks in memory.
func (h *Host) parts() daemon.Parts {
	// A host's next network ends the connections of the last, and a node dials several at once.
	stranger := sync.OnceValue(func() *memnet.Node { return h.c.World.Node(h.link, h.Addr) })
	return daemon.Parts{
		Listen: func(_ *config.Config, id *cluster.Identity, o rpc.Options) (daemon.Network, error) {
			port := h.c.World.Node(h.link, h.Addr)
			port.Show(id.Self(), o.Instance)
			return &network{port, id, h}, nil
		},
		DialJoin: func(ctx context.Context, addr string, pin [sha256.Size]byte) (rpc.Conn, *x509.Certificate, error) {
			return h.dialJoin(ctx, stranger(), addr, pin)
		},
		Disk:     h.store,
		Cache:    func(string) (disk.FS, error) { return disk.NewMemory(0), nil },
		FS:       h.pause.files(h.Disk.Files()),
		Buckets:  h.c.o.Buckets,
		JobCalls: h.c.o.JobCalls,
		Clock:    func() time.Duration { return 0 }, // only fake time ends leases, however slow the machine
		Facts:    h.facts,
		Loopback: h.Loopback(),
		Instance: h.instance,
		Cloud:    func(context.Context) bench.Host { return bench.Host{} },
	}
}

func (h *Host) facts(string) alerts.Facts {
	if f := h.Machine.Load(); f != nil {
		return *f
	}
	return alerts.Facts{DiskAll: 1 << 40, DiskLow: 1 << 39}
}

// dialJoin connects as a machine that has no certificate yet.
func (h *Host) dialJoin(ctx context.Context, from *memnet.Node, addr string, pin [sha256.Size]byte) (rpc.Conn, *x509.Certificate, error) {
	text, err := os.ReadFile(config.Layout(h.c.hosts[1].dir).Identity() + "/ca.crt")
	if err != nil {
		return nil, nil, err
	}
	block, _ := pem.Decode(text)
	ca, err := x509.ParseCertificate(block.Bytes)
	if err != nil || sha256.Sum256(ca.Raw) != pin {
		return nil, nil, honeyant.E("sim.dialJoin", honeyant.Permission, addr, err)
	}
	conn, err := from.Dial(ctx, addr, 0, rpc.ProtoJoin)
	return conn, ca, err
}

func (h *Host) place() (daemon.NodeOptions, error) {
	if err := os.MkdirAll(h.dir, 0o700); err != nil {
		return daemon.NodeOptions{}, err
	}
	cfg := config.Default()
	cfg.Dir, cfg.Name, cfg.Listen = h.dir, h.ID.String(), h.Addr
	cfg.Stores = []config.Store{{Path: h.dir + "/store", Capacity: config.Size(h.c.o.Capacity)}}
	cfg.Memory = config.MinMemory
	if slices.Contains(h.c.o.NAT, h.ID) {
		cfg.Advertise = honeyant.NAT
		h.c.World.Hide(h.ID, true)
	}
	if h.c.o.Tune != nil {
		h.c.o.Tune(cfg)
	}
	h.stores = len(cfg.Stores)
	return daemon.NodeOptions{Dir: h.dir, Parts: h.parts()}, config.Write(h.dir, cfg)
}

func (h *Host) init() error {
	p, err := h.place()
	if err != nil {
		return err
	}
	p.Parts.FirstLevel = h.c.o.Level
	_, err = daemon.Init(context.Background(), p)
	return err
}

func (h *Host) join(j api.Join) error {
	p, err := h.place()
	if err != nil {
		return err
	}
	r, err := daemon.Join(context.Background(), p, j)
	if err == nil && r.Node != h.ID.String() {
		err = fmt.Errorf("it is %s, not %v", r.Node, h.ID)
	}
	return err
}

func (h *Host) start() error {
	if h.Node() != nil {
		return errors.New("it runs")
	}
	n, err := daemon.Open(context.Background(), h.dir, daemon.Options{Quiet: true, Parts: h.parts(), Log: h.c.log.With("at", h.ID)})
	if err != nil {
		return err
	}
	h.node.Store(n)
	h.dead.Store(false)
	return nil
}

func (h *Host) stop() error {
	n := h.node.Swap(nil)
	if n == nil {
		return nil
	}
	return n.Close()
}

// fall gives the machine the disks and the directory as they are after the death of the
// process or of the machine; what is left of the old node ends in the background.
func (h *Host) fall(process bool) {
	h.c.TB.Helper()
	if old := h.node.Swap(nil); old != nil {
		defer h.c.ending.Go(func() { _ = old.Close() }) // it can reach nobody and its disks are nobody's
	}
	if !process {
		h.boots.Add(1)
	}
	next := h.c.path(h.link, int(h.life.Add(1)))
	h.c.check(h.Disk.fall(process, h.c.Rand, h.dir, next))
	h.c.check(copyDir(h.dir, next))
	h.dir = next
}

// copyDir copies a directory in which a node may just put a new file in the place of an old one.
func copyDir(from, to string) error {
	for {
		err := os.CopyFS(to, os.DirFS(from))
		if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := os.RemoveAll(to); err != nil {
			return err
		}
	}
}

// network is memnet with the checks that TLS makes.
type network struct {
	rpcNode
	id   *cluster.Identity
	host *Host
}

type rpcNode interface {
	rpc.Network
	rpc.Tunneler
	Recheck(authorize func(honeyant.NodeID) error)
	Close() error
}

// Recheck implements daemon.Network.
func (n *network) Recheck() { n.rpcNode.Recheck(n.id.Authorize) }

// Dial implements rpc.Network.
func (n *network) Dial(ctx context.Context, addr string, to honeyant.NodeID, p rpc.Proto) (rpc.Conn, error) {
	if to != 0 {
		if err := n.id.Authorize(to); err != nil {
			return nil, err
		}
	}
	n.host.handshakes.Add(1)
	if err := n.host.c.distances.handshake(ctx, n.host.ID, to); err != nil {
		return nil, err
	}
	return n.host.c.ports.dial(ctx, n.host.ID, to, func() (rpc.Conn, error) { return n.host.pause.conn(n.rpcNode.Dial(ctx, addr, to, p)) })
}

// Listen implements rpc.Network.
func (n *network) Listen(p rpc.Proto) rpc.Listener {
	return &listener{n.rpcNode.Listen(p), n.id, n.host}
}

type listener struct {
	rpc.Listener
	id   *cluster.Identity
	host *Host
}

// Accept hands out connections of members only.
func (l *listener) Accept() (rpc.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		l.host.handshakes.Add(1)
		if err != nil || conn.Peer() == 0 || l.id.Authorize(conn.Peer()) == nil {
			return l.host.pause.conn(conn, err)
		}
		conn.Close()
	}
}

// Dir returns the node's directory, until the next death.
func (h *Host) Dir() string { return h.dir }
