// Each link is one entry of the registry, so making and revoking it are one step each. An entry
// that this program does not understand in full lets nobody in: a later version may restrict it.

package links

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/registry"
)

// Store reads and changes the links of one colony.
type Store struct{ Registry registry.Client }

// stored has the path as bytes, since a name need not be UTF-8.
type stored struct {
	Link
	Path []byte `json:"path"`
}

func keyOf(id string) string { return registry.Links + id }

func encode(l Link) ([]byte, error) { return json.Marshal(stored{l, []byte(l.Path)}) }

func decode(e registry.Entry) (l Link, ok bool) {
	var s stored
	d := json.NewDecoder(bytes.NewReader(e.Value))
	d.DisallowUnknownFields()
	err := d.Decode(&s)
	l = s.Link
	l.Path = string(s.Path)
	known := slices.Contains([]Kind{File, Folder, Collect}, l.Kind)
	return l, err == nil && known && e.Key == keyOf(l.ID()) && path.IsAbs(l.Path) && path.Clean(l.Path) == l.Path
}

func refuse(kind honeyant.Kind, format string, args ...any) error {
	return honeyant.E("", kind, "", fmt.Errorf(format, args...))
}

var errNoLink = refuse(honeyant.NotExist, "there is no such link; it may have expired or been revoked")

// Get returns a link that has not expired. Errors: NotExist.
func (s Store) Get(ctx context.Context, id string) (Link, error) {
	e, err := s.Registry.Get(ctx, keyOf(id))
	if err != nil {
		return Link{}, err
	}
	l, ok := decode(e)
	if !ok || l.Expired() {
		return Link{}, errNoLink
	}
	found := []Link{l}
	err = s.follow(ctx, found)
	return found[0], err
}

// Confirm is Get for a link whose maker is still a user, and may have links. Errors: NotExist.
func (s Store) Confirm(ctx context.Context, id string) (Link, error) {
	l, err := s.Get(ctx, id)
	if err != nil || l.User == "" {
		return l, err
	}
	maker, err := accounts.Store(s).Get(ctx, l.User)
	switch kind := honeyant.KindOf(err); {
	case err == nil && l.MadeBy(maker) && !maker.NoLinks:
		return l, nil
	case err == nil, kind == honeyant.NotExist, kind == honeyant.Corrupt:
		return Link{}, errNoLink
	}
	return Link{}, err
}

// List returns the links that have not expired, the oldest first.
func (s Store) List(ctx context.Context) ([]Link, error) {
	all, err := s.all(ctx)
	all = slices.DeleteFunc(all, Link.Expired)
	slices.SortFunc(all, func(a, b Link) int { return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.Token, b.Token)) })
	return all, cmp.Or(err, s.follow(ctx, all))
}

func (s Store) all(ctx context.Context) (all []Link, _ error) {
	entries, err := s.Registry.List(ctx, registry.Links)
	for _, e := range entries {
		if l, ok := decode(e); ok {
			all = append(all, l)
		}
	}
	return all, err
}

// Remove revokes a link. Errors: NotExist.
func (s Store) Remove(ctx context.Context, id string) error {
	e, err := s.Registry.Get(ctx, keyOf(id))
	if err != nil {
		return err
	}
	if e.Version == 0 {
		return errNoLink
	}
	return s.Registry.Put(ctx, e.Key, nil)
}

func (s Store) put(ctx context.Context, l Link) error {
	value, err := encode(l)
	if err != nil {
		return err
	}
	return s.Registry.Put(ctx, keyOf(l.ID()), value)
}
