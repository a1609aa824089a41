package snapshot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// A view does not hold policies and quotas, so its note lists them. Everybody can read the note:
// it names directories by their numbers.

// note is the record of a snapshot.
type note struct {
	Snapshot
	Settings []dirSetting `json:"settings,omitempty"`
	Cut      bool         `json:"settings_cut,omitempty"` // there were more than maxSettingBytes
}

// maxSettingBytes bounds the settings in a note, which is decoded whenever its view is read.
const maxSettingBytes = 8 << 10

// dirSetting is the policy or the quota of one directory.
type dirSetting struct {
	Dir    honeyant.Ino `json:"d"`
	Policy []byte       `json:"p,omitempty"` // in wire form, without what it inherits
	Named  meta.Naming  `json:"n,omitempty"`
	Bytes  int64        `json:"b,omitempty"`
	Files  int64        `json:"f,omitempty"`

	path string
}

func within(at, top string) bool { return strings.HasPrefix(at+"/", strings.TrimSuffix(top, "/")+"/") }

// settingsAround lists the present settings of the directories at, below and above a path.
func (k *Manager) settingsAround(ctx context.Context, top string) ([]dirSetting, error) {
	var all, near []dirSetting
	if k.o.State != nil {
		policies, err := meta.Policies(k.o.State, k.o.Volume)
		if err != nil {
			return nil, err
		}
		for _, p := range policies {
			if p.At != 0 {
				own := p.Named.Own(p.Policy)
				all = append(all, dirSetting{Dir: p.At, Named: p.Named, Policy: wire.Newest.Marshal(func(c *wire.Codec) { wire.Policy(c, &own) })})
			}
		}
	}
	for op, more := (&meta.GetQuotas{Volume: k.o.Volume}), true; more; {
		r, err := meta.Do(ctx, k.o.Meta, op)
		if err != nil {
			return nil, err
		}
		for _, q := range r.Quotas {
			op.After, all = q.ID, append(all, dirSetting{Dir: q.Dir, Bytes: q.Limit.Bytes, Files: q.Limit.Files})
		}
		more = len(r.Quotas) > 0
	}
	for _, s := range all {
		var err error
		if s.path, err = k.pathOf(ctx, s.Dir); err != nil {
			return nil, err
		}
		if s.path != "" && (within(s.path, top) || within(top, s.path)) {
			near = append(near, s)
		}
	}
	return near, nil
}

// pathOf returns the path of a directory, or "" if it has none.
func (k *Manager) pathOf(ctx context.Context, dir honeyant.Ino) (string, error) {
	r, err := meta.Do(ctx, k.o.Meta, &meta.Path{Volume: k.o.Volume, Ino: dir})
	if err != nil && !errors.Is(err, honeyant.NameTooLong) {
		return "", ignoreGone(err)
	} else if err != nil {
		return "", nil
	}
	return r.Path, nil
}

// noteOf returns the record of a new view.
func (k *Manager) noteOf(ctx context.Context, s Snapshot) ([]byte, error) {
	settings, err := k.settingsAround(ctx, s.Path)
	if err != nil {
		return nil, err
	}
	n, size := note{Snapshot: s.escaped()}, 0
	for _, one := range settings {
		text, _ := json.Marshal(one) // numbers and bytes cannot fail
		if size += len(text); size > maxSettingBytes {
			n.Cut = true
			break
		}
		n.Settings = append(n.Settings, one)
	}
	return json.Marshal(n)
}

// settingsOf returns the settings that a snapshot has noted, with their paths of that time.
func (k *Manager) settingsOf(ctx context.Context, f *found) (list []dirSetting, err error) {
	r, err := meta.Do(ctx, k.o.Meta, &meta.GetXattr{Volume: k.o.Volume, Ino: f.ino, Name: recordAttr})
	if err != nil {
		return nil, err
	}
	var n note
	if err := json.Unmarshal(r.Value, &n); err != nil {
		return nil, honeyant.E("snapshot.Restore", honeyant.Corrupt, f.Name, err)
	}
	if n.Cut {
		k.remark("The snapshot could not hold all policies and quotas. Check them with `honeyant quota ls` and `honeyant policy get`.")
	}
	for _, s := range n.Settings {
		if !record.InView(f.ino) {
			break
		}
		at, err := k.pathOf(ctx, f.ino-honeyant.RootIno+s.Dir)
		if err != nil {
			return nil, err
		}
		if rest, ok := strings.CutPrefix(at, "/"+honeyant.SnapshotDir+"/"+f.Name); ok {
			s.path = clean(rest)
			list = append(list, s)
		}
	}
	return list, nil
}

// apply gives a restored tree the settings that lie at and below from.
func (k *Manager) apply(ctx context.Context, settings []dirSetting, from string, tree honeyant.Ino) error {
	for _, s := range settings {
		if !within(s.path, from) {
			continue
		}
		a, err := k.walk(ctx, strings.TrimPrefix(s.path, from), tree)
		if errors.Is(err, honeyant.NotExist) || err == nil && !a.IsDir() {
			continue
		} else if err != nil {
			return err
		}
		var op meta.Op = &meta.SetQuota{Volume: k.o.Volume, Ino: a.Ino, Limit: record.Amount{Bytes: s.Bytes, Files: s.Files}}
		if s.Policy != nil {
			set := &meta.SetPolicy{Volume: k.o.Volume, Ino: a.Ino, Named: s.Named}
			if err := wire.Unmarshal(s.Policy, func(c *wire.Codec) { wire.Policy(c, &set.Policy) }); err != nil {
				return err
			}
			r, err := meta.Do(ctx, k.o.Meta, &meta.ListNodes{})
			if err != nil {
				return err
			}
			if op = set; slices.ContainsFunc(set.Policy.Pinned, func(id honeyant.StoreID) bool {
				s, ok := r.Map.Store(id)
				return !ok || s.State == honeyant.StoreRemoved
			}) {
				k.remark(fmt.Sprintf("%q has lost its policy, which named a store that was removed.", path.Base(s.path)))
				continue
			}
		}
		if _, err := k.o.Meta.Do(ctx, op); errors.Is(err, honeyant.Invalid) {
			k.remark(fmt.Sprintf("%q has lost a setting: %s.", path.Base(s.path), honeyant.Plain(err)))
		} else if err != nil {
			return err
		}
	}
	return nil
}

// revive gives a restored tree the snapshot's settings, except where it replaces a directory. One
// that was made anew may lack its policy by accident, so that returns. replaced may be 0.
func revive(ctx context.Context, k *Manager, b *bringing, replaced, tree honeyant.Ino) error {
	if replaced == 0 || len(b.settings) == 0 {
		return k.apply(ctx, b.settings, b.from, tree)
	}
	present, err := k.settingsAround(ctx, b.to)
	if err != nil {
		return err
	}
	var returning []dirSetting
	var withPolicy, withoutQuota []string
	for _, s := range b.settings {
		if !within(s.path, b.from) {
			continue
		}
		below := strings.TrimPrefix(s.path, b.from)
		dir, err := k.walk(ctx, below, replaced)
		isInItsPlace := func(p dirSetting) bool { return p.Dir == dir.Ino && (p.Policy == nil) == (s.Policy == nil) }
		switch {
		case errors.Is(err, honeyant.NotExist), err == nil && !dir.IsDir():
			returning = append(returning, s)
		case err != nil:
			return err
		case dir.Ino == s.Dir, slices.ContainsFunc(present, isInItsPlace): // a person has chosen what it has
		case s.Policy != nil:
			returning = append(returning, s)
			withPolicy = append(withPolicy, path.Join(b.to, below))
		default:
			withoutQuota = append(withoutQuota, path.Join(b.to, below))
		}
	}
	if withPolicy != nil {
		k.remark("The snapshot's policy is to apply again to " + someOf(withPolicy) + ". See `honeyant policy get`.")
	}
	if withoutQuota != nil {
		k.remark("The snapshot's quota does not return to " + someOf(withoutQuota) + ". See `honeyant quota set`.")
	}
	return k.apply(ctx, returning, b.from, tree)
}

// someOf names the first of some paths, since a restore has room for only a few remarks.
func someOf(paths []string) string {
	if len(paths) == 1 {
		return fmt.Sprintf("%q", paths[0])
	}
	return fmt.Sprintf("%q and %d more", paths[0], len(paths)-1)
}

// inherit gives a restored tree the settings of the one that it is about to replace.
func (k *Manager) inherit(ctx context.Context, at string, parent, old, tree honeyant.Ino) error {
	settings, err := k.settingsAround(ctx, at)
	if err == nil {
		err = k.apply(ctx, settings, at, tree)
	}
	var keep [2]int64
	for n, dir := range []honeyant.Ino{parent, old} {
		if err != nil {
			return err
		}
		var r *meta.RetentionReply
		if r, err = meta.Do(ctx, k.o.Meta, &meta.GetRetention{Volume: k.o.Volume, Ino: dir}); err == nil {
			keep[n] = r.Seconds
		}
	}
	if err == nil && keep[0] != keep[1] {
		_, err = k.o.Meta.Do(ctx, &meta.SetRetention{Volume: k.o.Volume, Ino: tree, Seconds: keep[1]})
	}
	return err
}

// remark tells the user something about the restore in progress.
func (k *Manager) remark(text string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.restore.Notes) < maxMixed {
		k.restore.Notes = append(k.restore.Notes, text)
	}
}
