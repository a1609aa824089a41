package daemon

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cluster/clones"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/hosting/forward"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/disk"
	"github.com/honeyant/honeyant/storage/maintenance"
	"github.com/honeyant/honeyant/storage/replica"
)

// Parts are a node's replaceable dependencies. Nil means the real one; package sim supplies
// in-memory networks and disks.
type Parts struct {
	// FirstLevel is the format level of a new colony, at least wire.Oldest; default: the newest.
	FirstLevel wire.Level

	// Listen opens the node's one port.
	Listen func(c *config.Config, id *cluster.Identity, o rpc.Options) (Network, error)
	// DialJoin connects to a member whose authority the pin names, as rpc.DialJoin does.
	DialJoin func(ctx context.Context, addr string, pin [sha256.Size]byte) (rpc.Conn, *x509.Certificate, error)
	// Disk is the directory of a store.
	Disk func(path string) (disk.FS, error)
	// Cache is the directory of the disk cache.
	Cache func(path string) (disk.FS, error)
	// FS is where the metadata and their log are.
	FS vfs.FS
	// Facts describes the machine that has the node's directory. Cloud returns its provider's data.
	Facts func(dir string) alerts.Facts
	Cloud func(ctx context.Context) bench.Host
	// Buckets carries the requests to buckets.
	Buckets http.RoundTripper
	// JobCalls lets a test fail the calls of the background jobs.
	JobCalls maintenance.JobWrapper
	// Clock keeps running during suspend; leases expire by it too. See metaclient.Options.Clock.
	Clock func() time.Duration
	// Instance tells a machine from its images. It is not 0, and may change only with a boot.
	Instance func(dir string) uint64
	// Loopback reaches this machine's programs, for the colony's services.
	Loopback forward.Loopback

	key *diskkey.Key // set by unlock
}

// Network is the node's one port.
type Network interface {
	rpc.Network
	// Recheck closes the connections to nodes that are no longer members.
	Recheck()
	Close() error
}

func (p Parts) withDefaults() Parts {
	if p.Listen == nil {
		p.Listen = listenTLS
	}
	if p.DialJoin == nil {
		p.DialJoin = rpc.DialJoin
	}
	if p.Disk == nil {
		p.Disk = func(path string) (disk.FS, error) { return disk.OpenDir(path) }
	}
	if p.Cache == nil {
		p.Cache = openCacheDir
	}
	if p.FS == nil {
		p.FS = vfs.Default
	}
	if p.Instance == nil {
		p.Instance = clones.Instance
	}
	if p.Facts == nil {
		p.Facts = alerts.ReadFacts
	}
	if p.Loopback == nil {
		p.Loopback = forward.TCP{}
	}
	if p.Cloud == nil {
		p.Cloud = bench.ReadCloud
	}
	return p
}

func listenTLS(c *config.Config, id *cluster.Identity, o rpc.Options) (Network, error) {
	ln, err := net.Listen("tcp", c.Listen)
	if err != nil {
		return nil, honeyant.E("node.Open", honeyant.Conflict, c.Listen, fmt.Errorf("%w; run `honeyant doctor` for details", err))
	}
	return rpc.NewTLS(ln, id, o), nil
}

// jobCalls returns what the background jobs call.
func (p Parts) jobCalls(leader *meta.Leader, chunks *replica.Client) maintenance.JobCalls {
	calls := maintenance.JobCalls{Meta: leader.Direct(), Chunks: chunks, SyncLogs: chunks.SyncLogs()}
	if p.JobCalls != nil {
		return p.JobCalls.Wrap(calls)
	}
	return calls
}
