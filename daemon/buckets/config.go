// Package buckets manages the buckets that a colony uses as stores: their settings and keys, each
// node's connections to them, and the usage that the nodes report. The formats are in
// doc/format/bucket.md.
package buckets

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
	"github.com/honeyant/honeyant/storage/bucket"
)

const configSetting = "buckets"

// Config holds the settings of one bucket.
type Config struct {
	Store      honeyant.StoreID `json:"store"`
	ID         string           `json:"id"` // that of its marker
	Name       string           `json:"name"`
	Location   bucket.Location  `json:"location"`
	Plain      bool             `json:"plain,omitempty"`
	NoReadBack bool             `json:"no_read_back,omitempty"`
	Prices     *advice.Offer    `json:"prices,omitempty"`
	Secrets    []byte           `json:"secrets"` // sealed by the vault

	Owner  string           `json:"owner,omitempty"`  // what its marker says while it is this colony's
	Taken  bool             `json:"taken,omitempty"`  // the marker names another owner
	Trial  bool             `json:"trial,omitempty"`  // the colony is a trial restore
	Former *bucket.Location `json:"former,omitempty"` // where an unfinished move began

	Overtaken bool      `json:"overtaken,omitempty"` // it has a backup from another history; see guard
	TakenBack TakenBack `json:"taken_back,omitzero"`

	ReadOnly   bool        `json:"read_only,omitempty"`   // the restore could not write the marker
	Gaps       bucket.Gaps `json:"gaps,omitempty"`        // what restores to an earlier time have left out
	FormerGaps bucket.Gaps `json:"former_gaps,omitempty"` // the same at Former
	Lock       Lock        `json:"lock,omitzero"`
}

// same reports whether two versions of the settings are equal. Add seals the secrets anew.
func (c *Config) same(o *Config) bool {
	return bytes.Equal(c.Secrets, o.Secrets) && c.Taken == o.Taken && c.Overtaken == o.Overtaken && (c.Former == nil) == (o.Former == nil) &&
		c.Lock.Uploads == o.Lock.Uploads && len(c.Gaps) == len(o.Gaps)
}

// Guest reports whether the colony was restored without taking the bucket over.
func (c *Config) Guest() bool { return c.Trial || c.ReadOnly }

// secrets is the content of Config.Secrets, and without credentials that of a marker's.
type secrets struct {
	Key         []byte             `json:"key"`
	Plain       bool               `json:"plain,omitempty"`
	Credentials bucket.Credentials `json:"credentials,omitzero"`
	Former      bucket.Credentials `json:"former,omitzero"` // for Config.Former
}

func purpose(id string) string { return "bucket " + id }

// Configs are the settings of all buckets.
type Configs []Config

// Load reads the settings of all buckets.
func Load(ctx context.Context, d meta.Doer) (Configs, error) {
	return setting.LoadJSON[Configs](ctx, d, configSetting)
}

// Of returns the settings of a store, or nil.
func (all Configs) Of(id honeyant.StoreID) *Config {
	return all.find(func(c Config) bool { return c.Store == id })
}

func (all Configs) find(match func(Config) bool) *Config {
	if i := slices.IndexFunc(all, match); i >= 0 {
		return &all[i]
	}
	return nil
}

// Resolve reads a store's ID, or a bucket's name or URL.
func (all Configs) Resolve(text string) (honeyant.StoreID, error) {
	if c := all.find(func(c Config) bool {
		return strings.EqualFold(c.Name, text) || c.Location.String() == strings.TrimSuffix(text, "/")
	}); c != nil {
		return c.Store, nil
	}
	id, err := honeyant.ParseStoreID(text)
	if err != nil {
		return 0, fmt.Errorf("%q is not a store; `honeyant store ls` lists them", text)
	}
	return id, nil
}

// Name returns a bucket's name, or any other store's ID.
func (all Configs) Name(id honeyant.StoreID) string {
	if c := all.Of(id); c != nil {
		return c.Name
	}
	return id.String()
}

// Forget removes the settings of a store.
func Forget(ctx context.Context, d meta.Doer, id honeyant.StoreID) error {
	if err := forgetSize(ctx, d, id); err != nil {
		return err
	}
	return setting.UpdateJSON(ctx, d, configSetting, func(all *Configs) {
		*all = slices.DeleteFunc(*all, func(c Config) bool { return c.Store == id })
	})
}
