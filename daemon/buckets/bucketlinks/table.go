// Package bucketlinks keeps the colony's list of linked buckets, with their encrypted credentials,
// in a setting. A node reads it only while programs use a link.
package bucketlinks

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/filesystem/bucketmount"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
	"github.com/honeyant/honeyant/storage/bucket"
)

// Setting names the list of links among the colony's settings.
const Setting = "bucket_links"

const (
	op      = "node.Link"
	purpose = "credentials of a linked bucket"

	// reloadAfter is how long a node uses a link's settings before it reads them again.
	reloadAfter = 10 * time.Second
)

// record is a link as it is stored.
type record struct {
	Location       bucket.Location `json:"location"`
	Credentials    []byte          `json:"credentials"` // sealed by the vault
	RefreshSeconds int64           `json:"refresh_seconds"`
	billing
}

// records are keyed by the links' root directories.
type records map[honeyant.Ino]record

// Table is a node's access to the links. It is safe for concurrent use.
type Table struct {
	Meta      meta.Doer
	Vault     func(context.Context) (*cluster.Vault, error)
	Transport http.RoundTripper // nil: the network

	open sync.Map // honeyant.Ino: *openLink

	mu     sync.Mutex        // guards the fields below
	meters map[string]*meter // by account
	used   chan struct{}
}

type openLink struct {
	bucketmount.Link
	sealed []byte // differs after each change of the record
	loaded time.Time
}

func (t *Table) load(ctx context.Context) (records, error) {
	return setting.LoadJSON[records](ctx, t.Meta, Setting)
}

// store sets a link's record, or removes it if r is nil.
func (t *Table) store(ctx context.Context, root honeyant.Ino, r *record) error {
	defer t.open.Delete(root)
	err := setting.UpdateJSON(ctx, t.Meta, Setting, func(all *records) {
		if *all == nil {
			*all = records{}
		}
		if delete(*all, root); r != nil {
			(*all)[root] = *r
		}
	})
	if errors.Is(err, setting.ErrFull) {
		return limit.Links.Refusal(op)
	}
	return err
}

// Resolve is bucketmount.Tree.Resolve.
func (t *Table) Resolve(ctx context.Context, root honeyant.Ino) (bucketmount.Link, error) {
	var l openLink
	if known, ok := t.open.Load(root); ok {
		if l = *known.(*openLink); time.Since(l.loaded) < reloadAfter {
			return l.Link, nil
		}
	}
	all, err := t.load(ctx)
	if err != nil {
		return bucketmount.Link{}, err
	}
	r, ok := all[root]
	if !ok {
		t.open.Delete(root)
		return bucketmount.Link{}, honeyant.E(op, honeyant.Stale, "", errors.New("the bucket is not linked any more"))
	}
	if !bytes.Equal(r.Credentials, l.sealed) {
		if l.Client, err = t.connect(ctx, r, t.meter(r)); err != nil {
			return bucketmount.Link{}, err
		}
	}
	l.Refresh, l.sealed, l.loaded = time.Duration(r.RefreshSeconds)*time.Second, r.Credentials, time.Now()
	t.open.Store(root, &l)
	return l.Link, nil
}

func (t *Table) connect(ctx context.Context, r record, m *bucket.Meter) (*bucket.Client, error) {
	vault, err := t.Vault(ctx)
	if err != nil {
		return nil, err
	}
	var keys bucket.Credentials
	if err := vault.Open(purpose, r.Credentials, &keys); err != nil {
		return nil, err
	}
	return bucket.New(r.Location, keys, bucket.Options{Transport: t.Transport, Meter: m}), nil
}

// Close closes idle connections.
func (t *Table) Close() {
	for _, l := range t.open.Range {
		l.(*openLink).Client.Close()
	}
}
