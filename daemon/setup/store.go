package setup

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/syncx"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
)

// Setting names the setting with a machine's encrypted Setup.
func Setting(node honeyant.NodeID) string { return "setup." + node.String() }

// Options are the parts of the node that a Store needs.
type Options struct {
	Self   honeyant.NodeID
	Places Dirs
	Meta   meta.Doer                                                          // wherever the leader is
	Ask    func(ctx context.Context, method string, params, result any) error // runs a leader's command
	Log    *slog.Logger
}

// Store stores this machine's Setup, and reads those of all. Safe for concurrent use.
type Store struct {
	o      Options
	saving syncx.Turn // guards the fields below
	saved  *Setup
}

// NewStore returns a Store. Run makes it follow the files.
func NewStore(o Options) *Store { return &Store{o: o, saving: syncx.New(1)} }

const (
	saveEvery    = time.Minute
	saveDeadline = 20 * time.Second
)

// Run saves the Setup whenever it has changed.
func (k *Store) Run(ctx context.Context) {
	for failing := false; wait.For(ctx, saveEvery) == nil; {
		err := k.Save(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			k.o.Log.Warn("backups lack this machine's newest exports and sites", "error", err)
		}
		failing = err != nil
	}
}

// Save stores the Setup now.
func (k *Store) Save(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, saveDeadline)
	defer cancel()
	if err := k.saving.Take(ctx); err != nil {
		return err
	}
	defer k.saving.Give()
	s := Gather(k.o.Places)
	if reflect.DeepEqual(&s, k.saved) {
		return nil
	}
	err := k.put(ctx, s)
	if err == nil {
		k.saved = &s
	}
	return err
}

func (k *Store) put(ctx context.Context, s Setup) error {
	if s.empty() {
		return setting.Update(ctx, k.o.Meta, Setting(k.o.Self), func([]byte) ([]byte, error) { return nil, nil })
	}
	packed, omitted := pack(s)
	if len(omitted) > 0 {
		k.o.Log.Warn("backups lack files of this machine that are too large or unreadable; keep a copy elsewhere", "files", omitted)
	}
	return SealMethod.Call(ctx, k.o.Ask, packed, nil)
}

// store writes a machine's packed Setup, unless it is there already.
func store(ctx context.Context, d meta.Doer, vault *cluster.Vault, id honeyant.NodeID, packed []byte) error {
	name := Setting(id)
	return setting.Update(ctx, d, name, func(old []byte) ([]byte, error) {
		var was []byte
		if vault.Open(name, old, &was) == nil && bytes.Equal(was, packed) {
			return old, nil
		}
		return vault.Seal(name, packed)
	})
}

// maxPacked leaves room in a setting for base64 and the vault's tag.
const maxPacked = limit.MaxSetting*3/4 - 64

// pack compresses a Setup, without its largest files if it is too large.
func pack(s Setup) (packed []byte, omitted []string) {
	s.Files, s.Omitted = maps.Clone(s.Files), slices.Clone(s.Omitted)
	for {
		var b bytes.Buffer
		z := gzip.NewWriter(&b)
		_ = json.NewEncoder(z).Encode(s) // bytes and strings into memory cannot fail
		if _ = z.Close(); b.Len() <= maxPacked || len(s.Files) == 0 {
			return b.Bytes(), s.Omitted
		}
		largest := slices.MaxFunc(slices.Sorted(maps.Keys(s.Files)), func(a, b string) int { return cmp.Compare(len(s.Files[a]), len(s.Files[b])) })
		delete(s.Files, largest)
		s.Omitted = append(s.Omitted, largest)
	}
}

// Machine is a present or former member whose Setup the colony has.
type Machine struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Removed bool   `json:"removed"`
}

// List returns the machines whose Setup is stored.
func (k *Store) List(ctx context.Context, _ struct{}) ([]Machine, error) {
	r, err := meta.Do(ctx, k.o.Meta, &meta.ListNodes{})
	if err != nil {
		return nil, err
	}
	list := []Machine{}
	for _, one := range r.Map.Nodes {
		stored, err := meta.Do(ctx, k.o.Meta, &meta.GetSetting{Name: Setting(one.ID)})
		if err != nil {
			return nil, err
		}
		if len(stored.Value) > 0 {
			list = append(list, Machine{one.ID.String(), one.Name, one.State == honeyant.NodeRemoved})
		}
	}
	return list, nil
}

// Get returns the stored Setup of a machine.
func (k *Store) Get(ctx context.Context, m Machine) (s Setup, _ error) {
	err := OpenMethod.Call(ctx, k.o.Ask, m, &s)
	return s, err
}

func load(ctx context.Context, d meta.Doer, vault *cluster.Vault, m Machine) (s Setup, _ error) {
	id, err := honeyant.ParseNodeID(m.ID)
	if err != nil {
		return s, err
	}
	stored, err := meta.Do(ctx, d, &meta.GetSetting{Name: Setting(id)})
	if err != nil {
		return s, err
	}
	var packed []byte
	if err := vault.Open(Setting(id), stored.Value, &packed); err != nil {
		return s, err
	}
	z, err := gzip.NewReader(bytes.NewReader(packed))
	if err == nil {
		err = json.NewDecoder(io.LimitReader(z, 2*maxBytes)).Decode(&s)
	}
	return s, err
}

// Forget deletes the Setup of a removed machine. This machine's own is saved first, since it may
// have taken that one's place.
func (k *Store) Forget(ctx context.Context, m Machine) (none struct{}, _ error) {
	id, err := honeyant.ParseNodeID(m.ID)
	if err != nil {
		return none, err
	}
	if !m.Removed {
		return none, honeyant.E("", honeyant.Conflict, m.Name, errors.New("it is still a member; remove it first with honeyant node remove"))
	}
	if err := k.Save(ctx); err != nil {
		return none, err
	}
	_, err = meta.Do(ctx, k.o.Meta, &meta.PutSetting{Name: Setting(id)})
	return none, err
}
