package buckets

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/bucket"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/replica/objects"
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

	// Only Run uses these.
	reported  *string // the problem in the ledger; nil: not known
	nextProbe time.Time
	backoff   time.Duration
}

// connection is a client for one version of a bucket's settings.
type connection struct {
	config Config
	client *bucket.Client
	store  *objects.Store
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
		if err := t.connect(ctx, e); e.conn.Load() == nil {
			// Not wrapped: a missing key must not look like a missing object.
			return nil, honeyant.E("buckets.Open", honeyant.Unavailable, id.String(), errors.New(honeyant.Plain(err)))
		}
	}
	return e.conn.Load().store, nil
}

// connect loads a bucket's settings, and replaces its connection if they have changed.
func (t *Table) connect(ctx context.Context, e *entry) error {
	all, err := Load(ctx, t.o.Meta)
	if err != nil {
		return err
	}
	c := all.Of(e.id)
	if c == nil {
		return errors.New("adding the bucket was interrupted; run honeyant store add again")
	}
	if old := e.conn.Load(); old != nil && bytes.Equal(old.config.Secrets, c.Secrets) {
		return nil // every change seals them anew
	}
	vault, err := t.o.Vault(ctx)
	if errors.Is(err, honeyant.NotExist) {
		err = errors.New("the colony was restored without its keys; restore it with honeyant backup restore --from")
		e.failure.Store(&err)
	}
	if err != nil {
		return err
	}
	var s secrets
	if err := vault.Open(purpose(c.ID), c.Secrets, &s); err != nil {
		return err
	}
	client := bucket.New(c.Location, s.Credentials, bucket.Options{Transport: t.o.Transport, Meter: &e.meter})
	store := objects.New(client, objects.Options{Key: s.Key, Plain: s.Plain, NoReadBack: c.NoReadBack, Memory: t.memory, OnFailure: func(err error) {
		if e.failure.Swap(&err) == nil {
			t.o.Log.Warn("a bucket fails", "bucket", c.Name, "error", err)
		}
	}})
	if old := e.conn.Swap(&connection{*c, client, store}); old != nil {
		old.client.Close()
	}
	return nil
}

// Failure returns why a bucket does not work from this node at present, or nil.
func (t *Table) Failure(id honeyant.StoreID) error {
	if err := t.entry(id).failure.Load(); err != nil {
		return honeyant.E("buckets.Failure", honeyant.Unavailable, "bucket "+id.String(), *err)
	}
	return nil
}

var (
	errNoMarker = errors.New(markerKey + " is missing or damaged, so the bucket cannot restore the colony")
	errRestored = errors.New("a copy of this colony was restored from it, so nothing is deleted there; shut one of the two down")
)

// AffectsReads reports whether a problem from the ledger may keep objects from being read.
func AffectsReads(problem string) bool {
	return !strings.HasSuffix(problem, errNoMarker.Error()) && !strings.HasSuffix(problem, errRestored.Error())
}

// Owned fails unless the bucket's marker is intact and lets this incarnation delete objects.
func (t *Table) Owned(ctx context.Context, id honeyant.StoreID) error {
	if _, err := t.Open(ctx, id); err != nil {
		return err
	}
	e := t.entry(id)
	conn := e.conn.Load()
	m, err := readMarker(ctx, conn.client)
	switch {
	case objects.Damaged(err), err == nil && m.ID != conn.config.ID:
		err = errNoMarker
	case err != nil:
		return err
	case m.Incarnation > t.o.Map().Incarnation:
		err = errRestored
	default:
		e.disowned.Store(nil)
		return nil
	}
	e.disowned.Store(&err)
	return err
}
