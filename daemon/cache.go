package daemon

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"

	"github.com/VictoriaMetrics/metrics"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/filesystem/bucketmount"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/host/diskspace"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/storage/disk"
	"github.com/honeyant/honeyant/storage/diskcache"
	"github.com/honeyant/honeyant/storage/replica"
)

const (
	// maxAutoCache bounds the size "auto", which is a tenth of the disk.
	maxAutoCache = 10 << 30
	// minStoreRoom is the least free space that the cache leaves to a store on its disk. The cache
	// gives way long before writes that were accepted could find the disk full (promise 7).
	minStoreRoom = 1 << 30
	// cacheCalls bounds the answers in memory for one neighbour.
	cacheCalls = 4
)

// distance is how far away the nearest copy of a chunk is.
type distance int

const (
	onNode distance = iota
	inZone
	inOtherZone
	inBucket
	nowhere
)

// diskCache is the volume's way to chunks: a replica.Client that reads through the disk cache.
// Scrubs, heals and backups bypass it, since they must see the real replicas.
type diskCache struct {
	*replica.Client
	self    honeyant.NodeID
	cluster string
	auto    bool // its size is not configured
	known   func() *honeyant.Map
	fresh   func() error
	linked  func(ctx context.Context, ref honeyant.ChunkRef, p []byte, off uint32) error
	meter   *cacheMeter

	from   distance // the nearest data that is cached
	reader diskcache.Reader
	calls  *rpc.Client
	about  api.CacheStatus // without the figures of the moment
}

// openCache starts the disk cache. The node works without one if its directory is unusable.
func (n builder) openCache(context.Context) error {
	c := &diskCache{Client: n.chunks, self: n.identity.Self(), cluster: n.identity.Cluster(), auto: n.cfg.Cache == 0,
		known: n.agent.Map, fresh: n.agent.Fresh, meter: &n.cached,
		about: api.CacheStatus{Path: cmp.Or(n.cfg.CacheDir, config.Default().CacheDir)}}
	c.linked = func(ctx context.Context, ref honeyant.ChunkRef, p []byte, off uint32) error {
		return n.linked.Read(ctx, ref, p, off) // opened after the cache, through which it reads
	}
	if !filepath.IsAbs(c.about.Path) {
		c.about.Path = filepath.Join(string(n.dir.Layout), c.about.Path)
	}
	fs, o, err := cacheDisk(c.about.Path, n.cfg, &n.parts, n.log)
	if err != nil {
		n.log.Warn("running without a disk cache", "error", err)
		fs, c.about.Problem = disk.NewMemory(0), err.Error()
	}
	switch c.about.LimitBytes = o.Limit; {
	case o.Limit == 0:
		c.from, c.about.Takes = nowhere, "nothing"
	case n.cfg.Cache == 0 && len(n.stores.open) > 0: // its disk has work enough
		c.from, c.about.Takes = inBucket, "buckets"
	default:
		c.from, c.about.Takes = inZone, "all"
	}
	c.calls = rpc.NewClient(n.net, n.colony.resolve, rpc.ProtoCache, rpc.Options{Log: n.log})
	c.reader.Cache, c.reader.Neighbours = diskcache.New(fs, o), &diskcache.Neighbours{Calls: c.calls}
	n.cache = c
	n.start(c.reader.Cache.Run)
	n.start(func(ctx context.Context) {
		defer c.calls.Close()
		if err := rpc.Serve(ctx, n.net.Listen(rpc.ProtoCache), c.serve, rpc.Options{Log: n.log, Concurrency: cacheCalls}); err != nil && ctx.Err() == nil {
			n.log.Warn("neighbours cannot use the disk cache any more", "error", err)
		}
	})
	return nil
}

func openCacheDir(path string) (disk.FS, error) {
	if err := config.RefuseFUSE(path); err != nil {
		return nil, err
	}
	return disk.OpenDir(path)
}

func cacheDisk(path string, cfg *config.Config, parts *Parts, log *slog.Logger) (fs disk.FS, o diskcache.Options, err error) {
	if fs, err = parts.Cache(path); err != nil {
		return nil, o, err
	}
	space, err := fs.Space()
	if err != nil {
		return nil, o, err
	}
	o = diskcache.Options{Limit: max(0, int64(cfg.Cache)), KeepFree: cfg.MetadataReserveOf(space.Total), Key: parts.key, Log: log}
	if cfg.Cache == 0 {
		o.Limit = min(space.Total/10, maxAutoCache)
	}
	if hasStoreOn(cfg, path) {
		o.KeepFree += max(space.Total/10, minStoreRoom)
	}
	return reserved{fs, func(total int64) int64 { return diskspace.LocalKubelet.Needs(path, total) }}, o, nil
}

// serve answers neighbours, unless this node may have missed the removal of one (rule 33).
func (c *diskCache) serve(ctx context.Context, peer honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
	if err := c.fresh(); err != nil {
		return nil, err
	}
	return c.reader.Cache.Serve(ctx, peer, m, req)
}

// Read implements vfs.Chunks.
func (c *diskCache) Read(ctx context.Context, ref honeyant.ChunkRef, p []byte, off uint32) error {
	if bucketmount.IsChunk(ref.ID) {
		return c.linked(ctx, ref, p, off)
	}
	d := c.distanceOf(ref)
	if d < c.from {
		return c.Client.Read(ctx, ref, p, off)
	}
	origin := func(ctx context.Context, p []byte, off uint32) error { return c.Client.Read(ctx, ref, p, off) }
	return c.read(ctx, ref, d, origin, p, off)
}

func (c *diskCache) read(ctx context.Context, ref honeyant.ChunkRef, d distance, origin bucketmount.ReadFunc, p []byte, off uint32) error {
	s := diskcache.Source{Name: diskcache.NameOf(c.cluster, ref), Length: ref.Sum.Length}
	s.Cheap = d == inZone && c.auto
	if d > inZone {
		s.Neighbours = c.neighbours()
	}
	var fetched int
	s.Origin = func(ctx context.Context, p []byte, off uint32) error {
		fetched += len(p)
		return origin(ctx, p, off)
	}
	err := c.reader.Read(ctx, s, p, off)
	if err == nil {
		c.meter.add(d, int64(max(0, len(p)-fetched)), int64(fetched))
	}
	return err
}

// cacheMeter counts reads through the cache for `honeyant plan`.
type cacheMeter struct {
	mu  sync.Mutex
	use advice.CacheUse
}

func (m *cacheMeter) add(d distance, hits, misses int64) {
	use := advice.CacheUse{Hits: hits, Misses: misses}
	if d == inBucket {
		use.BucketHits, use.BucketMisses = hits, misses
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.use = m.use.Plus(use)
}

func (m *cacheMeter) total() advice.CacheUse {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.use
}

func (c *diskCache) distanceOf(ref honeyant.ChunkRef) distance {
	m := c.known()
	self, _ := m.Node(c.self)
	d := inBucket
	for _, r := range ref.Replicas {
		s, known := m.Store(r.Store)
		at, _ := m.Node(s.Node)
		switch {
		case known && at.ID == self.ID:
			return onNode
		case s.IsBucket():
		case at.SameZone(self) && at.State == honeyant.NodeUp:
			d = inZone
		default:
			d = min(d, inOtherZone)
		}
	}
	return d
}

// neighbours lists the other live nodes of this zone. It begins after this node, which spreads the
// questions in a large zone.
func (c *diskCache) neighbours() []honeyant.NodeID {
	m := c.known()
	self, _ := m.Node(c.self)
	var before, after []honeyant.NodeID
	for _, other := range m.Nodes {
		switch {
		case other.State != honeyant.NodeUp || !other.SameZone(self):
		case other.Client || self.Client: // a client could answer with forged data
		case other.ID < self.ID:
			before = append(before, other.ID)
		case other.ID > self.ID:
			after = append(after, other.ID)
		}
	}
	return slices.Concat(after, before)
}

func (c *diskCache) status(context.Context, api.None) (api.CacheStatus, error) {
	s, now := c.about, c.reader.Stats()
	s.UsedBytes, s.RoomBytes, s.DamagedFrames = now.Used, now.Room, now.Damaged
	s.HitBytes, s.NeighbourBytes, s.MissBytes = now.Hits, now.Borrowed, now.Misses
	return s, nil
}

func (c *diskCache) clear(ctx context.Context, _ api.None) (api.CacheStatus, error) {
	c.reader.Cache.Clear()
	return c.status(ctx, api.None{})
}

func (c *diskCache) writeMetrics(w io.Writer) {
	s := c.reader.Stats()
	metrics.WriteGaugeUint64(w, "honeyant_disk_cache_bytes", uint64(s.Used))
	metrics.WriteCounterUint64(w, "honeyant_disk_cache_hit_bytes_total", uint64(s.Hits))
	metrics.WriteCounterUint64(w, "honeyant_disk_cache_neighbour_bytes_total", uint64(s.Borrowed))
	metrics.WriteCounterUint64(w, "honeyant_disk_cache_miss_bytes_total", uint64(s.Misses))
}
