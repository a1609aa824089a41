// This file keeps the colony's list of linked buckets, with their encrypted credentials,
// in a setting. A node reads it only while programs use a link.

package buckets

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

// LinksSetting names the list of links among the colony's settings.
const LinksSetting = "bucket_links"

const (
	linkOp      = "node.Link"
	linkPurpose = "credentials of a linked bucket"

	// reloadAfter is how long a node uses a link's settings before it reads them again.
	reloadAfter = 10 * time.Second
)

// linkRecord is a link as it is stored.
type linkRecord struct {
	Location       bucket.Location `json:"location"`
	Credentials    []byte          `json:"credentials"` // sealed by the vault
	RefreshSeconds int64           `json:"refresh_seconds"`
	billing
}

// records are keyed by the links' root directories.
type records map[honeyant.Ino]linkRecord

// LinkTable is a node's access to the links. It is safe for concurrent use.
type LinkTable struct {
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

func (t *LinkTable) load(ctx context.Context) (records, error) {
	return setting.LoadJSON[records](ctx, t.Meta, LinksSetting)
}

// store sets a link's record, or removes it if r is nil.
func (t *LinkTable) store(ctx context.Context, root honeyant.Ino, r *linkRecord) error {
	defer t.open.Delete(root)
	err := setting.UpdateJSON(ctx, t.Meta, LinksSetting, func(all *records) {
		if *all == nil {
			*all = records{}
		}
		if delete(*all, root); r != nil {
			(*all)[root] = *r
		}
	})
	if errors.Is(err, setting.ErrFull) {
		return limit.Links.Refusal(linkOp)
	}
	return err
}

// Resolve is bucketmount.Tree.Resolve.
func (t *LinkTable) Resolve(ctx context.Context, root honeyant.Ino) (bucketmount.Link, error) {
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
		return bucketmount.Link{}, honeyant.E(linkOp, honeyant.Stale, "", errors.New("the bucket is not linked any more"))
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

func (t *LinkTable) connect(ctx context.Context, r linkRecord, m *bucket.Meter) (*bucket.Client, error) {
	vault, err := t.Vault(ctx)
	if err != nil {
		return nil, err
	}
	var keys bucket.Credentials
	if err := vault.Open(linkPurpose, r.Credentials, &keys); err != nil {
		return nil, err
	}
	return bucket.New(r.Location, keys, bucket.Options{Transport: t.Transport, Meter: m}), nil
}

// Close closes idle connections.
func (t *LinkTable) Close() {
	for _, l := range t.open.Range {
		l.(*openLink).Client.Close()
	}
}
