// Package registrar is the daemon's side of package registry. The leader keeps each entry in a
// setting, so that backups and recovery points have it, and tells the machines of each change.
//
// Invariant: a value is sealed with the recovery key, for its own key. So a member that reads the
// setting learns nothing, and cannot make an entry without the leader, which logs it.
package registrar

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta"
)

const (
	// maxEntries bounds what a stamp reads.
	maxEntries = 20_000
	// pageBytes keeps a page within a forwarded answer.
	pageBytes = 1 << 20
)

var errNoKey = errors.New("the colony was restored without its keys, so it cannot keep sites, users or services; restore it on a former voter, or with --from")

// sealedEntry is what a setting holds.
type sealedEntry struct {
	Value    []byte    `json:"value"`
	Modified time.Time `json:"modified"`
}

// Store answers on the leader.
type Store struct {
	Leader  meta.Doer        // this node's own
	View    func() kv.Reader // of the applied state
	Changed func()           // is called after each change, and must not wait
}

func (s *Store) vault(ctx context.Context) (*cluster.Vault, error) {
	ca, err := cluster.LoadCA(ctx, s.Leader)
	if errors.Is(err, honeyant.NotExist) { // callers would take that for an absent entry
		return nil, honeyant.E("", honeyant.Corrupt, "", errNoKey)
	}
	if err != nil {
		return nil, err
	}
	key, err := ca.RecoveryKey()
	if err != nil {
		return nil, err
	}
	return cluster.NewVault(key[:])
}

func open(vault *cluster.Vault, key string, sealed []byte) (registry.Entry, error) {
	var stored sealedEntry
	if err := vault.Open(registry.SettingPrefix+key, sealed, &stored); err != nil {
		return registry.Entry{}, err
	}
	return registry.Entry{Key: key, Value: stored.Value, Version: version(sealed), Modified: stored.Modified}, nil
}

// version needs no counter, since each seal has a random nonce.
func version(sealed []byte) uint64 {
	if len(sealed) == 0 {
		return 0
	}
	h := sha256.New()
	h.Write(sealed)
	return digest(h)
}

// digest is never 0.
func digest(h hash.Hash) uint64 { return binary.BigEndian.Uint64(h.Sum(nil)) | 1 }

// Get answers registry.Client.Get.
func (s *Store) Get(ctx context.Context, q registry.Query) (registry.Entry, error) {
	r, err := meta.Do(ctx, s.Leader, &meta.GetSetting{Name: registry.SettingPrefix + q.Key})
	if err != nil || len(r.Value) == 0 {
		return registry.Entry{Key: q.Key}, err
	}
	vault, err := s.vault(ctx)
	if err != nil {
		return registry.Entry{}, err
	}
	return open(vault, q.Key, r.Value)
}

// scan calls each for the sealed entries of a query, until it returns false.
func (s *Store) scan(ctx context.Context, q registry.Query, each func(key string, sealed []byte) bool) error {
	// This read proves that the node still leads, and so has applied every acknowledged change.
	if _, err := meta.Do(ctx, s.Leader, &meta.GetSetting{Name: registry.SettingPrefix}); err != nil {
		return err
	}
	head := len(meta.SettingKey(registry.SettingPrefix))
	from := meta.SettingKey(registry.SettingPrefix + q.Prefix)
	end := kv.PrefixEnd(from)
	if q.After >= q.Prefix && q.After != "" {
		from = meta.SettingKey(registry.SettingPrefix + q.After + "\x00")
	}
	return s.View().Scan(from, end, func(key, sealed []byte) bool { return each(string(key[head:]), sealed) })
}

// List answers registry.Client.List with a page. A damaged entry fails it, since a gateway would
// take a shorter list for a removal. A Put of that key mends it.
func (s *Store) List(ctx context.Context, q registry.Query) (page registry.Page, _ error) {
	vault, noVault := s.vault(ctx) // an empty list needs none
	var size int
	var damage error
	err := s.scan(ctx, q, func(key string, sealed []byte) bool {
		damage, page.More = noVault, size >= pageBytes
		if damage != nil || page.More {
			return false
		}
		var e registry.Entry
		e, damage = open(vault, key, sealed)
		page.Entries = append(page.Entries, e)
		size += len(key) + len(sealed)
		return damage == nil
	})
	if damage != nil {
		return registry.Page{}, damage
	}
	return page, err
}

// Stamp returns a number that changes with the entries below a prefix.
func (s *Store) Stamp(ctx context.Context, q registry.Query) (uint64, error) {
	h := sha256.New()
	err := s.scan(ctx, registry.Query{Prefix: q.Prefix}, func(_ string, sealed []byte) bool {
		h.Write(sealed)
		return true
	})
	return digest(h), err
}

// Clock returns the time by which entries are modified, and jobs are due.
func (*Store) Clock(context.Context, struct{}) (time.Time, error) { return time.Now().UTC(), nil }

// Put answers registry.Client.Put and Swap.
func (s *Store) Put(ctx context.Context, c registry.Change) (none struct{}, _ error) {
	if err := c.Check(); err != nil {
		return none, err
	}
	name := registry.SettingPrefix + c.Key
	old, err := meta.Do(ctx, s.Leader, &meta.GetSetting{Name: name})
	if err != nil {
		return none, err
	}
	if c.Compare && c.Version != version(old.Value) {
		return none, honeyant.E("registry.Swap", honeyant.Conflict, c.Key, nil)
	}
	if len(old.Value) == 0 && len(c.Value) > 0 {
		if err := s.checkRoom(ctx); err != nil {
			return none, err
		}
	}
	sealed, err := s.seal(ctx, name, c.Value)
	if err != nil {
		return none, err
	}
	put := &meta.PutSetting{Name: name, Value: sealed}
	if c.Compare {
		put.Compare, put.Expect = true, old.Value
	}
	if _, err := meta.Do(ctx, s.Leader, put); err != nil {
		return none, err
	}
	s.Changed()
	return none, nil
}

func (s *Store) seal(ctx context.Context, name string, value []byte) ([]byte, error) {
	if len(value) == 0 {
		return nil, nil
	}
	vault, err := s.vault(ctx)
	if err != nil {
		return nil, err
	}
	return vault.Seal(name, sealedEntry{Value: value, Modified: time.Now().UTC()})
}

func (s *Store) checkRoom(ctx context.Context) error {
	var count int
	err := s.scan(ctx, registry.Query{}, func(string, []byte) bool {
		count++
		return count < maxEntries
	})
	if err == nil && count >= maxEntries {
		err = honeyant.E("", honeyant.Invalid, "", fmt.Errorf("the colony keeps at most %d sites, users, certificates and services together; remove some", maxEntries))
	}
	return err
}
