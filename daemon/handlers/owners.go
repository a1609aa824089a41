package handlers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// ownerCommands take, release and list the directory trees that have an owner.
type ownerCommands struct {
	self    honeyant.NodeID
	meta    meta.Doer // wherever the leader is
	resumed func(context.Context) (*vfs.Volume, error)
	paths   *paths
	stays   failover.Stays
}

// foundTree is a path, and the tree that it lies in.
type foundTree struct {
	*meta.OwnerReply
	owners *vfs.Owners
	root   string // the mount
}

// find looks a path up. In a tree it recalls no lease, so that an owner that hangs delays nobody.
func (oc *ownerCommands) find(ctx context.Context, req api.OwnerRequest) (f foundTree, err error) {
	rel := path.Clean("/" + req.Path)
	if !req.InVolume {
		f.root, rel, err = oc.paths.within(req.Path)
	}
	if err != nil {
		return f, err
	}
	v, err := oc.resumed(ctx)
	if err != nil {
		return f, err
	}
	f.owners, rel = vfs.OwnersOf(v), parse.UnescapePath(rel)
	f.OwnerReply, err = f.owners.Find(ctx, rel)
	if errors.Is(err, honeyant.NotExist) || err == nil && f.Owner.ID == 0 { // the leader may lack new names
		if _, _, err = oc.paths.find(ctx, api.PathRequest{Path: rel, InVolume: true}); err == nil {
			f.OwnerReply, err = f.owners.Find(ctx, rel)
		}
	}
	return f, about(req.Path, err)
}

// findTop is find for a path that must not lie below the top of a tree.
func (oc *ownerCommands) findTop(ctx context.Context, req api.OwnerRequest) (foundTree, error) {
	f, err := oc.find(ctx, req)
	if err == nil && f.Owner.ID != 0 && f.Owner.Dir != f.Ino {
		err = honeyant.E("", honeyant.Invalid, req.Path, fmt.Errorf("it is a part of %s, and owners cannot be nested; name that directory", path.Join(f.root, f.Owner.Path)))
	}
	return f, err
}

// about makes an error name the path that the caller gave.
func about(at string, err error) error {
	var e *honeyant.Error
	if !errors.As(err, &e) {
		return err
	}
	kind := e.Kind
	if kind != honeyant.Unavailable {
		for errors.As(err, &e) { // down to the words of the cause
			err = e.Err
		}
	}
	return honeyant.E("", kind, parse.UnescapePath(at), err)
}

func (oc *ownerCommands) take(ctx context.Context, req api.OwnerRequest) (api.Ownership, error) {
	if len(req.Holder) > record.MaxHolder || strings.ContainsFunc(req.Holder, unicode.IsControl) {
		return api.Ownership{}, honeyant.E("", honeyant.Invalid, "", fmt.Errorf("a holder is a label of one line, up to %d bytes long", record.MaxHolder))
	}
	f, err := oc.findTop(ctx, req)
	if err != nil {
		return api.Ownership{}, err
	}
	err = oc.stays.End(ctx, f.Ino)
	if err != nil {
		return api.Ownership{}, err
	}
	o, err := f.owners.Take(ctx, f.Ino, req.Holder, req.Force)
	if err != nil {
		return api.Ownership{}, about(req.Path, err)
	}
	if o.Path, f.root = path.Clean(parse.UnescapePath(req.Path)), ""; req.InVolume {
		f.root = "/"
	}
	return oc.show(f.root, &o), nil
}

func (oc *ownerCommands) release(ctx context.Context, req api.OwnerRequest) (none api.None, _ error) {
	f, err := oc.findTop(ctx, req)
	if err != nil {
		return none, err
	}
	return none, about(req.Path, f.owners.Release(ctx, f.Ino, req.Epoch))
}

func (oc *ownerCommands) forget(ctx context.Context, req api.OwnerRequest) (none api.None, _ error) {
	f, err := oc.findTop(ctx, req)
	if err != nil {
		return none, err
	}
	if f.Owner.ID == 0 {
		return none, honeyant.E("", honeyant.NotExist, req.Path, errors.New("it is an ordinary directory; `honeyant owner ls` lists the others"))
	}
	return none, about(req.Path, f.owners.Forget(ctx, f.Ino))
}

func (oc *ownerCommands) get(ctx context.Context, req api.OwnerRequest) (api.Ownership, error) {
	f, err := oc.find(ctx, req)
	if err != nil {
		return api.Ownership{}, err
	}
	return oc.show(f.root, &f.Owner), nil
}

func (oc *ownerCommands) list(ctx context.Context, _ api.None) ([]api.Ownership, error) {
	list := []api.Ownership{}
	r, err := meta.Do(ctx, oc.meta, &meta.ListOwners{Volume: honeyant.MainVolume, Paths: true})
	if err != nil {
		return nil, err
	}
	root := oc.paths.anyMount()
	for _, o := range r.Owners {
		list = append(list, oc.show(root, &o))
	}
	slices.SortFunc(list, func(a, b api.Ownership) int { return cmp.Compare(a.Path, b.Path) })
	return list, nil
}

// show describes a tree for the mount at root.
func (oc *ownerCommands) show(root string, o *meta.Owner) (s api.Ownership) {
	if o.ID == 0 {
		return s
	}
	s = api.Ownership{Path: path.Join(root, o.Path), Name: o.Name, Holder: o.Holder, Epoch: o.Epoch, Mine: o.Node == oc.self, Silent: o.Silent, Marking: o.Marking}
	if o.Node != 0 {
		s.Node = o.Node.String()
	}
	for _, n := range o.Out {
		s.KeptOut = append(s.KeptOut, n.String())
	}
	return s
}

// explain adds the owner of a path to the report of `why`.
func (oc *ownerCommands) explain(ctx context.Context, r *api.WhyReport, root, rel string) error {
	ctx, cancel := context.WithTimeout(ctx, leaderDeadline)
	defer cancel()
	found, err := meta.Do(ctx, oc.meta, &meta.GetOwner{Volume: honeyant.MainVolume, Path: rel})
	if err != nil || found.Owner.ID == 0 {
		return err
	}
	o := oc.show(root, &found.Owner)
	r.Owner = &o
	text := o.Path + " has no owner now."
	if o.Node != "" {
		label := ""
		if o.Holder != "" {
			label = fmt.Sprintf(" for %q", o.Holder)
		}
		text = fmt.Sprintf("%s owns %s%s in epoch %d. Other machines can only read it.", found.Owner.Who(), o.Path, label, o.Epoch)
	}
	if o.Silent {
		text += " The owner is silent, so another machine can take it."
	}
	if len(o.KeptOut) > 0 {
		text += fmt.Sprintf(" It was taken from %s, which must take it again to change it.", strings.Join(o.KeptOut, " and "))
	}
	r.Sentences = append(r.Sentences, text)
	return nil
}
