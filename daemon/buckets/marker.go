package buckets

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/storage/bucket"
)

const (
	markerKey    = "honeyant.json"
	markerFormat = 1
	maxMarker    = 16 << 10
)

// marker is the object that says whose bucket this is, and holds the keys for a restore.
type marker struct {
	Format      int    `json:"format"`
	Cluster     string `json:"cluster"`
	ID          string `json:"id"`
	Incarnation uint32 `json:"incarnation"`     // older ones must not write
	Owner       string `json:"owner,omitempty"` // random; new whenever the bucket changes hands
	Authority   []byte `json:"authority"`       // sealed by the recovery key
	Secrets     []byte `json:"secrets"`         // sealed by the vault

	Gaps      bucket.Gaps `json:"gaps,omitempty"` // see Config
	TakenBack TakenBack   `json:"taken_back,omitzero"`
}

func newMarker(ca *cluster.CA, c *Config, incarnation uint32, s secrets) (m marker, err error) {
	m = marker{Format: markerFormat, Cluster: ca.Cluster(), ID: c.ID, Owner: c.Owner, Incarnation: incarnation, Gaps: c.Gaps}
	vault, err := ca.Vault()
	if err != nil {
		return m, err
	}
	if m.Secrets, err = vault.Seal(purpose(c.ID), secrets{Key: s.Key, Plain: s.Plain}); err != nil {
		return m, err
	}
	m.TakenBack = c.TakenBack
	m.Authority, err = ca.Escrow()
	return m, err
}

// readMarker returns a bucket's marker. Kinds: NotExist, Corrupt, Unsupported, those of the client.
func readMarker(ctx context.Context, c *bucket.Client) (m marker, err error) {
	raw := make([]byte, maxMarker)
	n, err := c.ReadAt(ctx, markerKey, "", raw, 0)
	switch {
	case err != nil:
		return m, err
	case json.Unmarshal(raw[:n], &m) != nil || m.ID == "":
		return m, honeyant.E("buckets.Marker", honeyant.Corrupt, "", errors.New(markerKey+" is damaged"))
	case m.Format != markerFormat:
		return m, honeyant.E("buckets.Marker", honeyant.Unsupported, "", fmt.Errorf("it has format %d; upgrade honeyant", m.Format))
	}
	return m, nil
}

// write stores the marker and reads it back.
func (m marker) write(ctx context.Context, c *bucket.Client) error {
	raw, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return err
	}
	if _, err := c.Put(ctx, markerKey, raw); err != nil {
		return err
	}
	stored, err := readMarker(ctx, c)
	if err == nil && !reflect.DeepEqual(stored, m) {
		return bucket.ErrNotStored
	}
	return err
}

// refresh is write, but accepts a locked marker that has the same owner.
func (m marker) refresh(ctx context.Context, c *bucket.Client) error {
	err := m.write(ctx, c)
	if errors.Is(err, bucket.ErrLocked) {
		if old, unread := readMarker(ctx, c); unread == nil && old.ID == m.ID && old.Owner == m.Owner {
			return nil
		}
	}
	return err
}

// describe names the bucket instead of the object in an error for a person.
func describe(l bucket.Location, err error) error {
	if err == nil {
		return nil
	}
	kind := honeyant.Invalid
	if errors.Is(err, honeyant.Unavailable) {
		kind = honeyant.Unavailable
	}
	return honeyant.E("buckets.Access", kind, l.String(), bucket.Reason(err))
}
