package sim

import (
	"context"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/storage/disk"
)

// HangStore makes no change of the store end, until Undo.
func (d *Disk) HangStore() {
	d.mu.Lock()
	defer d.mu.Unlock()
	gate := make(chan struct{})
	for _, op := range []disk.Op{disk.OpCreate, disk.OpWrite, disk.OpSync, disk.OpSyncDir, disk.OpReserve, disk.OpPunch, disk.OpRemove} {
		d.undo = append(d.undo, d.chunks.Inject(disk.Fault{Op: op, Until: gate}))
	}
	d.undo = append(d.undo, func() { close(gate) })
}

// Hang makes no change of the store and no sync of the log end, until Undo.
func (d *Disk) Hang() {
	d.HangStore()
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.hang == nil {
		gate := make(chan struct{})
		d.hang, d.undo = gate, append(d.undo, func() { close(gate) })
	}
}

// ReadOnly makes syncs of the store and the probe fail, until Undo. It spares the log, whose
// goroutines would then wait for ever.
func (d *Disk) ReadOnly() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.broken, d.undo = syscall.EROFS, append(d.undo, d.chunks.Inject(disk.Fault{Op: disk.OpSync, Err: syscall.EROFS}))
}

// Fill makes the disk of the metadata report that it has no room, until Undo. Writes still work.
func (d *Disk) Fill() {
	d.mu.Lock()
	defer d.mu.Unlock()
	files := d.files
	files.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: 1 << 40, UsedBytes: 1 << 40})
	d.undo = append(d.undo, func() { files.TestingSetDiskUsage(vfs.DiskUsage{}) })
}

// SwapStore gives a stopped node another store directory, and returns the one that it had.
func (d *Disk) SwapStore(other *disk.Memory) (old *disk.Memory) {
	d.mu.Lock()
	defer d.mu.Unlock()
	old, d.chunks = d.chunks, other
	return old
}

// PortFault is what keeps others from using a node's port. Its own connections work.
type PortFault int

const (
	// PortClosed drops all that others send to the port.
	PortClosed PortFault = iota + 1
	// PortClosedToNew spares the connections that exist, as most firewalls do.
	PortClosedToNew
	// PortSmallPackets stalls a connection from or to the node at its first large request. A
	// handshake is one.
	PortSmallPackets
)

// smallPacket is the most bytes that PortSmallPackets lets through.
const smallPacket = 1200

// BreakPort gives a node's port a fault, until Heal.
func (c *Cluster) BreakPort(id honeyant.NodeID, f PortFault) { c.ports.faults.Store(id, f) }

// ports holds the faults of all ports.
type ports struct{ faults sync.Map }

func (p *ports) heal() { p.faults.Clear() }

func (p *ports) has(id honeyant.NodeID, f PortFault) bool {
	got, _ := p.faults.Load(id)
	return got == f
}

func (p *ports) dial(ctx context.Context, from, to honeyant.NodeID, dial func() (rpc.Conn, error)) (rpc.Conn, error) {
	if p.has(to, PortClosed) || p.has(to, PortClosedToNew) || p.has(to, PortSmallPackets) || p.has(from, PortSmallPackets) {
		<-ctx.Done()
		return nil, honeyant.E("sim.Dial", honeyant.Unavailable, to.String(), ctx.Err())
	}
	conn, err := dial()
	if err != nil {
		return nil, err
	}
	return &dialed{Conn: conn, ports: p, from: from}, nil
}

// dialed is the dialling end of a connection. After a loss it delivers nothing more.
type dialed struct {
	rpc.Conn
	ports   *ports
	from    honeyant.NodeID
	stalled atomic.Bool
}

// Instance is for rpc.InstanceOf.
func (d *dialed) Instance() uint64 { return rpc.InstanceOf(d.Conn) }

// Read implements net.Conn. Without acknowledgements, nothing comes back either.
func (d *dialed) Read(b []byte) (int, error) {
	for {
		n, err := d.Conn.Read(b)
		if err == nil && d.ports.has(d.Peer(), PortClosed) {
			d.stalled.Store(true)
		}
		if err != nil || !d.stalled.Load() {
			return n, err
		}
	}
}

// Write implements net.Conn.
func (d *dialed) Write(b []byte) (int, error) {
	p, to := d.ports, d.Peer()
	if d.stalled.Load() || p.has(to, PortClosed) || len(b) > smallPacket && (p.has(to, PortSmallPackets) || p.has(d.from, PortSmallPackets)) {
		d.stalled.Store(true)
		return len(b), nil
	}
	return d.Conn.Write(b)
}
