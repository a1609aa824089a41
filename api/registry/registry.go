// Package registry is the client of the colony's key-value store for sites, users, certificates and
// services. These cannot be files of the volume, because a client of the colony can read and change
// every file.
//
// Invariants: a change that has returned is committed, and any later read on any machine sees it.
// Only the leader opens the values, and it gives none to a client.
package registry

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/honeyant/honeyant"
)

// Limits in bytes.
const (
	MaxKey   = 240
	MaxValue = 32 << 10
)

// The prefixes of the keys.
const (
	Sites    = "sites/"
	Users    = "users/"
	TLS      = "tls/"
	DNS      = "dns/"
	Services = "services/"
	Machines = "machines/"

	Links  = "links/"
	Starts = "starts/"

	Apps     = "apps/"
	Releases = "releases/"
	Jobs     = "jobs/"

	Migrations = "migrations/"
	DotEnvs    = "dotenv/"
	Conversion = "conversion/"

	// Locks is for what programs change often, such as leases. Its changes are not logged.
	Locks = "locks/"
)

// Entry is a key with its value.
type Entry struct {
	Key   string `json:"key"`
	Value []byte `json:"value,omitempty"`
	// Version is new after each change, but not ordered. It is 0 if the key is absent.
	Version  uint64    `json:"version,omitempty"`
	Modified time.Time `json:"modified,omitzero"` // by the leader's clock
}

// Query selects one key, or the keys below a prefix.
type Query struct {
	Key    string `json:"key,omitempty"`
	Prefix string `json:"prefix,omitempty"`
	After  string `json:"after,omitempty"` // the last key of the page before
	Seen   uint64 `json:"seen,omitempty"`  // a stamp, for Watch
}

// Page is a part of a list.
type Page struct {
	Entries []Entry `json:"entries"`
	More    bool    `json:"more,omitempty"`
}

// Change sets a key, or deletes it if the value is empty.
type Change struct {
	Key     string `json:"key"`
	Value   []byte `json:"value,omitempty"`
	Compare bool   `json:"compare,omitempty"` // only if it has this version
	Version uint64 `json:"version,omitempty"`
}

// Check refuses what is beyond the limits.
func (c Change) Check() error {
	var err error
	switch {
	case c.Key == "" || !utf8.ValidString(c.Key):
		err = errors.New("a name must be text in UTF-8")
	case len(c.Key) > MaxKey:
		err = fmt.Errorf("the name is longer than %d bytes; choose a shorter one", MaxKey)
	case len(c.Value) > MaxValue:
		err = fmt.Errorf("it has %d bytes, and the colony stores at most %d KiB under one name", len(c.Value), MaxValue>>10)
	default:
		return nil
	}
	return honeyant.E("", honeyant.Invalid, c.Key, err)
}

// Client reaches the registry through a daemon.
type Client struct {
	// Call is api.Client.Call.
	Call func(ctx context.Context, method string, params, result any) error
}

// Get returns the entry of a key.
func (c Client) Get(ctx context.Context, key string) (e Entry, err error) {
	err = GetMethod.Call(ctx, c.Call, Query{Key: key}, &e)
	return e, err
}

// List returns the entries below a prefix, by key.
func (c Client) List(ctx context.Context, prefix string) (all []Entry, _ error) {
	for q := (Query{Prefix: prefix}); ; q.After = all[len(all)-1].Key {
		var page Page
		if err := ListMethod.Call(ctx, c.Call, q, &page); err != nil {
			return nil, err
		}
		all = append(all, page.Entries...)
		if !page.More {
			return all, nil
		}
	}
}

// Put sets a key. An empty value deletes it.
func (c Client) Put(ctx context.Context, key string, value []byte) error {
	return c.change(ctx, Change{Key: key, Value: value})
}

// Swap is Put if the key has that version, and fails with Conflict otherwise.
func (c Client) Swap(ctx context.Context, key string, version uint64, value []byte) error {
	return c.change(ctx, Change{Key: key, Value: value, Compare: true, Version: version})
}

func (c Client) change(ctx context.Context, change Change) error {
	if err := change.Check(); err != nil { // JSON would mend a key that is not UTF-8
		return err
	}
	return PutMethod.Call(ctx, c.Call, change, nil)
}

// Update stores what edit makes of a value. If somebody changes it meanwhile, edit runs again.
// It must not overwrite the bytes that it gets.
func (c Client) Update(ctx context.Context, key string, edit func(old []byte) ([]byte, error)) error {
	for {
		old, err := c.Get(ctx, key)
		if err != nil {
			return err
		}
		value, err := edit(old.Value)
		if err != nil || bytes.Equal(value, old.Value) {
			return err
		}
		err = c.Swap(ctx, key, old.Version, value)
		if !errors.Is(err, honeyant.Conflict) || ctx.Err() != nil {
			return err
		}
	}
}

// Watch returns a stamp of the entries below a prefix: as soon as it is not the one that the caller
// has seen, or after a minute. No stamp is 0, so begin with that. Read the entries after the stamp.
func (c Client) Watch(ctx context.Context, prefix string, seen uint64) (stamp uint64, err error) {
	err = WatchMethod.Call(ctx, c.Call, Query{Prefix: prefix, Seen: seen}, &stamp)
	return stamp, err
}

// ListJSON decodes the values below a prefix. Errors: Corrupt, beside the readable ones.
func ListJSON[T any](ctx context.Context, c Client, prefix string) (all []T, _ error) {
	entries, err := c.List(ctx, prefix)
	for _, e := range entries {
		var value T
		if bad := json.Unmarshal(e.Value, &value); bad != nil {
			err = honeyant.E("", honeyant.Corrupt, e.Key, bad)
			continue
		}
		all = append(all, value)
	}
	return all, err
}

// SettingPrefix precedes a key in the name of its setting.
const SettingPrefix = "registry."
