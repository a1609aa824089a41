package buckets

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/objects"
)

// Options configure a Table.
type Options struct {
	Self      honeyant.NodeID
	Meta      meta.Doer
	Map       func() *honeyant.Map
	Vault     func(context.Context) (*cluster.Vault, error)
	Memory    int64             // for uploads, in bytes
	Transport http.RoundTripper // nil: the network
	Log       *slog.Logger
	// Restoring reports whether a new incarnation is about to begin. It may be nil.
	Restoring func() bool
}

// Table holds one node's connections to the buckets, and implements maintenance.BucketStores. It
// is safe for concurrent use.
type Table struct {
	o       Options
	memory  *semaphore.Weighted
	entries sync.Map    // *entry by StoreID
	inUse   atomic.Bool // the colony has a bucket
	reads   readLog
}

// entry is one bucket.
type entry struct {
	id       honeyant.StoreID
	conn     atomic.Pointer[connection]
	meter    bucket.Meter          // not reported yet
	failure  atomic.Pointer[error] // stands until a probe succeeds
	disowned atomic.Pointer[error] // the last finding of Owned
	hides    atomic.Bool           // the last deletion has left the old version
	uploads  uploads
	refusal  atomic.Pointer[error]     // why the last deletion was refused
	reviewed atomic.Pointer[time.Time] // when this node last asked for the default retention

	glanced time.Time // belongs to the caller of Glance

	// Only Run uses these.
	reported  *string // the problem in the ledger; nil: not known
	nextProbe time.Time
	backoff   time.Duration
}

// connection is a client for one version of a bucket's settings.
type connection struct {
	config Config
	client *bucket.Client
	former *bucket.Client // nil unless the bucket is moving
	store  *objects.Store
	guard  *guard

	loaded  atomic.Pointer[time.Time] // when the settings were last seen to be these
	proven  atomic.Pointer[time.Time] // when the marker was last seen to name this colony
	proving *semaphore.Weighted       // lets parallel deletions share a proof
}

func (c *connection) close() {
	if c.client.Close(); c.former != nil {
		c.former.Close()
	}
}

// New returns a table. It connects to a bucket on first use.
func New(o Options) *Table {
	return &Table{o: o, memory: semaphore.NewWeighted(max(o.Memory, honeyant.ChunkSize))}
}

// MapChanged records a new map.
func (t *Table) MapChanged(m *honeyant.Map) { t.inUse.Store(len(m.Buckets()) > 0) }

func (t *Table) entry(id honeyant.StoreID) *entry {
	e, ok := t.entries.Load(id)
	if !ok {
		e, _ = t.entries.LoadOrStore(id, &entry{id: id})
	}
	return e.(*entry)
}

// Open returns a bucket's store. Kinds: Unavailable.
func (t *Table) Open(ctx context.Context, id honeyant.StoreID) (*objects.Store, error) {
	e := t.entry(id)
	if e.conn.Load() == nil || e.failure.Load() != nil { // its credentials may have been replaced
		if _, err := t.connect(ctx, e); e.conn.Load() == nil {
			// Not wrapped: a missing key must not look like a missing object.
			return nil, honeyant.E("buckets.Open", honeyant.Unavailable, id.String(), errors.New(honeyant.Plain(err)))
		}
	}
	return e.conn.Load().store, nil
}

// connect loads a bucket's settings and returns a connection for them.
func (t *Table) connect(ctx context.Context, e *entry) (*connection, error) {
	began := time.Now()
	all, err := Load(ctx, t.o.Meta)
	if err != nil {
		return nil, err
	}
	c := all.Of(e.id)
	if c == nil {
		return nil, errors.New("adding the bucket was interrupted; run honeyant store add again")
	}
	conn := e.conn.Load()
	if conn == nil || !conn.config.same(c) {
		if conn, err = t.newConnection(ctx, e, c); err != nil {
			return nil, err
		}
		if old := e.conn.Swap(conn); old != nil {
			old.close()
		}
	}
	conn.loaded.Store(&began)
	return conn, nil
}

func (t *Table) newConnection(ctx context.Context, e *entry, c *Config) (*connection, error) {
	vault, err := t.o.Vault(ctx)
	if errors.Is(err, honeyant.NotExist) {
		err = errors.New("the colony was restored without its keys; restore it with honeyant backup restore --from")
		e.failure.Store(&err)
	}
	if err != nil {
		return nil, err
	}
	var s secrets
	if err := vault.Open(purpose(c.ID), c.Secrets, &s); err != nil {
		return nil, err
	}
	via := bucket.Options{Transport: t.o.Transport, Meter: &e.meter, Hides: &e.hides, Refusal: &e.refusal, Retention: c.Lock.Uploads}
	conn := &connection{config: *c, client: bucket.New(c.Location, s.Credentials, via).WithGaps(c.Gaps), proving: semaphore.NewWeighted(1)}
	o := objects.Options{Key: s.Key, Plain: s.Plain, NoReadBack: c.NoReadBack, Memory: t.memory, ReadOnly: c.readOnly(),
		MayDelete: func(ctx context.Context) error { return t.mayDelete(ctx, conn) },
		Current: func(ctx context.Context, maxAge time.Duration) (*objects.Store, error) {
			return t.current(ctx, e, maxAge)
		},
		Moved: func(ctx context.Context) error {
			return t.amend(ctx, conn, func(c *Config) { c.Former, c.FormerGaps = nil, nil })
		},
		OnFailure: func(err error) {
			if e.failure.Swap(&err) == nil {
				t.o.Log.Warn("a bucket fails", "bucket", c.Name, "error", err)
			}
		}}
	if c.Former != nil {
		conn.former = bucket.New(*c.Former, s.Former, via).WithGaps(c.FormerGaps)
		o.Former = objects.New(conn.former, objects.Options{Key: s.Key, Plain: s.Plain})
	}
	conn.guard = newGuard(t, e, conn)
	o.Guard = conn.guard
	conn.store = objects.New(conn.client, o)
	return conn, nil
}

// current is objects.Options.Current.
func (t *Table) current(ctx context.Context, e *entry, maxAge time.Duration) (*objects.Store, error) {
	conn := e.conn.Load()
	if at := conn.loaded.Load(); at != nil && time.Since(*at) < maxAge {
		return conn.store, nil
	}
	conn, err := t.connect(ctx, e)
	if err != nil {
		return nil, err
	}
	return conn.store, nil
}

// amend changes a bucket's settings, unless they are newer than conn.
func (t *Table) amend(ctx context.Context, conn *connection, change func(*Config)) error {
	err := setting.UpdateJSON(ctx, t.o.Meta, configSetting, func(all *Configs) {
		if c := all.Of(conn.config.Store); c != nil && c.same(&conn.config) {
			change(c)
		}
	})
	if err == nil {
		_, err = t.connect(ctx, t.entry(conn.config.Store))
	}
	return err
}

// KeepsVersions reports whether this node's last deletion in a bucket has freed nothing.
func (t *Table) KeepsVersions(id honeyant.StoreID) bool { return t.entry(id).hides.Load() }

// DeletionRefused returns why a bucket has refused this node's last deletion, or nothing.
func (t *Table) DeletionRefused(id honeyant.StoreID) string {
	if err := t.entry(id).refusal.Load(); err != nil {
		return problemText(*err)
	}
	return ""
}

// Failure returns why a bucket does not work from this node at present, or nil.
func (t *Table) Failure(id honeyant.StoreID) error {
	if err := t.entry(id).failure.Load(); err != nil {
		return honeyant.E("buckets.Failure", honeyant.Unavailable, "bucket "+id.String(), *err)
	}
	return nil
}
