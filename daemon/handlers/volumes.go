package handlers

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
)

// volumeCommands keep the named volumes of containers; see package volumes.
type volumeCommands struct {
	meta     meta.Doer // wherever the leader is
	paths    *paths
	quotas   *quotaCommands
	policies *policyCommands
	owners   *ownerCommands
	uses     *volumeUses
}

// volumeMarker is the value of volumes.Marker (doc/format/meta.md).
type volumeMarker struct {
	Copies  int           `json:"copies,omitempty"`
	Shared  bool          `json:"shared,omitempty"`
	Created time.Time     `json:"created"`
	Origin  string        `json:"origin,omitempty"`
	Claim   volumes.Claim `json:"claim,omitzero"`
	// SizeText is volumes.Options.SizeText.
	SizeText string `json:"size_text,omitempty"`
	// Removing is the directory's inode number during a removal. The trash keeps the marker too,
	// but a restored directory has a new number.
	Removing honeyant.Ino `json:"removing,omitempty"`
}

// volumeDir is the directory of a volume.
type volumeDir struct {
	v      *vfs.Volume
	parent honeyant.Ino
	name   string
	attr   honeyant.Attr
	marker volumeMarker
}

func volumePath(name string) api.PathRequest {
	return api.PathRequest{Path: path.Join("/", volumes.Dir, name), InVolume: true}
}

func volumeError(kind honeyant.Kind, name, format string, args ...any) error {
	return &honeyant.Error{Kind: kind, Err: fmt.Errorf("volume %s: %s", name, fmt.Sprintf(format, args...))}
}

func (d *volumeDir) mark(ctx context.Context) error {
	value, err := json.Marshal(d.marker)
	if err != nil {
		return err
	}
	return d.v.SetXattr(ctx, &meta.SetXattr{Ino: d.attr.Ino, Name: volumes.Marker, Value: value})
}

// find returns NotExist unless the name is that of a volume.
func (vc *volumeCommands) find(ctx context.Context, name string) (d *volumeDir, err error) {
	if err := volumes.CheckName(name); err != nil {
		return nil, err
	}
	d = &volumeDir{name: name}
	if d.v, err = vc.paths.mounts.Use(ctx); err != nil {
		return nil, err
	}
	var value []byte
	above, err := d.v.Lookup(ctx, honeyant.RootIno, volumes.Dir)
	if d.parent = above.Ino; err == nil {
		d.attr, err = d.v.Lookup(ctx, d.parent, name)
	}
	if err == nil && d.attr.IsDir() {
		value, err = d.v.GetXattr(ctx, d.attr.Ino, volumes.Marker)
	}
	switch {
	case err == nil && !d.attr.IsDir() || noVolume(err):
		return nil, volumeError(honeyant.NotExist, name, "no such volume")
	case err != nil:
		return nil, err
	}
	return d, d.readMarker(value)
}

// noVolume reports whether the search for a marker has ended because there is none.
func noVolume(err error) bool {
	return slices.Contains([]honeyant.Kind{honeyant.NotExist, honeyant.NotDir, honeyant.NoAttr, honeyant.Stale}, honeyant.KindOf(err))
}

func (d *volumeDir) readMarker(value []byte) error {
	if json.Unmarshal(value, &d.marker) != nil {
		return volumeError(honeyant.Corrupt, d.name, "its attribute %s is not readable", volumes.Marker)
	}
	return nil
}

// describe returns what the marker tells.
func (d *volumeDir) describe() volumes.Volume {
	m := d.marker
	return volumes.Volume{Name: d.name, Options: volumes.Options{Copies: m.Copies, Shared: m.Shared}, Created: m.Created, Origin: m.Origin,
		Claim: m.Claim, Removing: m.Removing == d.attr.Ino}
}

func noteQuota(v *volumes.Volume, q meta.QuotaState) {
	v.Size, v.UsedBytes, v.UsedFiles = q.Limit.Bytes, q.Used.Bytes, q.Used.Files
}

func (vc *volumeCommands) get(ctx context.Context, req volumes.Request) (volumes.Volume, error) {
	d, err := vc.find(ctx, req.Name)
	if err != nil {
		return volumes.Volume{}, err
	}
	found := d.describe()
	if d.attr.Quota != 0 {
		r, err := meta.Do(ctx, vc.meta, &meta.GetQuotas{Volume: honeyant.MainVolume, Quota: d.attr.Quota})
		if err != nil {
			return found, err
		}
		if len(r.Quotas) > 0 && r.Quotas[0].Dir == d.attr.Ino {
			noteQuota(&found, r.Quotas[0])
		}
	}
	found.Warning = vc.doubts(ctx, d, found.Size)
	return found, nil
}

// newMarker returns the marker of a volume that is made now.
func (vc *volumeCommands) newMarker(o volumes.Options, origin string) volumeMarker {
	return volumeMarker{Copies: o.Copies, Shared: o.Shared, Created: time.Now().UTC().Truncate(time.Second),
		Origin: origin, SizeText: o.SizeText}
}

func (vc *volumeCommands) create(ctx context.Context, req volumes.Request) (volumes.Volume, error) {
	if err := req.Check(); err != nil {
		return volumes.Volume{}, err
	}
	found, err := vc.get(ctx, req)
	if errors.Is(err, honeyant.NotExist) {
		if err = vc.build(ctx, req); err != nil && !errors.Is(err, honeyant.Exist) {
			return found, err
		}
		if found, err = vc.get(ctx, req); errors.Is(err, honeyant.NotExist) {
			return found, volumeError(honeyant.Exist, req.Name, "the colony's directory %s has something of that name that is no volume; "+
				"`honeyant volume mark %s` makes it one, or choose another name", volumes.Dir, req.Name)
		}
	}
	switch req.SizeText = ""; {
	case err != nil:
	case found.Removing:
		err = volumeError(honeyant.Exist, req.Name, "its removal is not finished; remove it again")
	case found.Options != req.Options:
		err = volumeError(honeyant.Exist, req.Name, "it exists with other options: %s", found.Options)
	}
	return found, err
}

// build prepares a volume under a hidden name and renames it (V1). It returns Exist if the name is
// taken.
func (vc *volumeCommands) build(ctx context.Context, req volumes.Request) error {
	v, err := vc.paths.mounts.Use(ctx)
	if err != nil {
		return err
	}
	// As in Docker's own directory, the machine's other users have no way to the files.
	above, err := v.Make(ctx, vfs.NewNode{Parent: honeyant.RootIno, Name: volumes.Dir, Mode: honeyant.ModeDir | 0o700})
	if errors.Is(err, honeyant.Exist) {
		above, err = v.Lookup(ctx, honeyant.RootIno, volumes.Dir)
	}
	if err != nil {
		return err
	}
	if !above.IsDir() {
		return volumeError(honeyant.NotDir, req.Name, "%s, at the root of the colony, must be a directory; move it away", volumes.Dir)
	}
	d := &volumeDir{v: v, parent: above.Ino, name: ".new-" + rand.Text(), marker: vc.newMarker(req.Options, volumes.MadeEmpty)}
	if d.attr, err = v.Make(ctx, vfs.NewNode{Parent: d.parent, Name: d.name, Mode: honeyant.ModeDir | 0o755}); err != nil {
		return err
	}
	if err = vc.configure(ctx, d, req.Options); err == nil {
		err = v.Rename(ctx, &meta.Rename{OldParent: d.parent, OldName: d.name, NewParent: d.parent, NewName: req.Name, NoReplace: true})
	}
	if err != nil {
		_ = v.Rmdir(ctx, d.parent, d.name) // if it stays, it is empty and nobody lists it
		return err
	}
	return syncDirectory(ctx, v, d.parent)
}

func (vc *volumeCommands) configure(ctx context.Context, d *volumeDir, o volumes.Options) error {
	at := volumePath(d.name)
	err := d.mark(ctx)
	if err == nil && o.Copies > 0 {
		_, err = vc.policies.change(ctx, PolicyRequest{Path: at.Path, InVolume: true, Set: []string{fmt.Sprint("copies=", o.Copies)}})
	}
	if err == nil && o.Size > 0 {
		_, err = vc.quotas.setQuota(ctx, api.QuotaRequest{PathRequest: at, Bytes: &o.Size})
	}
	return err
}

func (vc *volumeCommands) resize(ctx context.Context, req volumes.Request) (volumes.Volume, error) {
	_, err := vc.find(ctx, req.Name)
	if err = cmp.Or(req.Check(), err); err == nil {
		_, err = vc.quotas.setQuota(ctx, api.QuotaRequest{PathRequest: volumePath(req.Name), Bytes: &req.Size})
	}
	if err != nil {
		return volumes.Volume{}, err
	}
	return vc.get(ctx, req)
}

func (vc *volumeCommands) claim(ctx context.Context, req volumes.Request) (none api.None, _ error) {
	d, err := vc.find(ctx, req.Name)
	if err != nil {
		return none, err
	}
	d.marker.Claim = req.Claim
	err = d.mark(ctx)
	if errors.Is(err, honeyant.ReadOnly) {
		return none, vc.claimOwned(ctx, req)
	}
	if err != nil {
		return none, err
	}
	return none, syncDirectory(ctx, d.v, d.attr.Ino)
}

// claimOwned records the claim of a volume that another machine owns, such as that of its pod. That
// takes an operation without a session, which a client machine may not send.
func (vc *volumeCommands) claimOwned(ctx context.Context, req volumes.Request) error {
	owner, err := vc.owners.get(ctx, api.OwnerRequest{Path: volumePath(req.Name).Path, InVolume: true})
	if err != nil {
		return err
	}
	if owner.Holder == removalHolder { // it changes the marker too (V2)
		return volumeError(honeyant.Conflict, req.Name, "it is being removed")
	}
	d, err := vc.find(ctx, req.Name)
	if err != nil {
		return err
	}
	d.marker.Claim = req.Claim
	value, err := json.Marshal(d.marker)
	if err != nil {
		return err
	}
	_, err = meta.Do(ctx, vc.meta, &meta.SetXattr{Volume: honeyant.MainVolume, Ino: d.attr.Ino, Name: volumes.Marker, Value: value, Replace: true})
	return err
}

// firstEntries lists a directory without "." and "..", up to a number of entries.
func firstEntries(ctx context.Context, v *vfs.Volume, dir honeyant.Ino, most int) (entries []meta.DirEntry, _ error) {
	d, err := v.OpenDir(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	err = d.Read(ctx, 0, false, func(e meta.DirEntry) bool {
		if e.Name != "." && e.Name != ".." {
			entries = append(entries, e)
		}
		return len(entries) < most
	})
	return entries, err
}

func syncDirectory(ctx context.Context, v *vfs.Volume, dir honeyant.Ino) error {
	d, err := v.OpenDir(ctx, dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync(ctx)
}
