package buckets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/bucket"
)

const (
	defaultRefreshSeconds = 60
	// tryDeadline bounds the listing that tests a bucket.
	tryDeadline = 10 * time.Second
	// linkMarker is the only real entry of a link's directory, a symlink to the URL. It keeps rmdir
	// and rename from taking the directory for empty, and is what a snapshot shows.
	linkMarker = "linked-bucket"

	volume = honeyant.MainVolume
)

// linkLocation is where a link is, or is to be.
type linkLocation struct {
	parent, ino honeyant.Ino // ino is 0 if the name is free
	name        string
}

// find resolves a clean path that begins at the volume's root.
func (t *LinkTable) find(ctx context.Context, at string) (linkLocation, error) {
	p := linkLocation{ino: honeyant.RootIno}
	for name := range strings.FieldsFuncSeq(at, func(r rune) bool { return r == '/' }) {
		switch {
		case p.ino == 0:
			return p, honeyant.E(linkOp, honeyant.NotExist, path.Dir(at), errors.New("create this directory first"))
		case meta.ShowsBucket(p.ino) || p.ino.InSnapshot() || p.ino == honeyant.RootIno && (name == honeyant.SnapshotDir || name == honeyant.TrashDir):
			return p, honeyant.E(linkOp, honeyant.ReadOnly, at, errors.New("it is inside a linked bucket, a snapshot or the trash"))
		}
		p = linkLocation{parent: p.ino, name: name}
		r, err := meta.Do(ctx, t.Meta, &meta.Lookup{Volume: volume, Parent: p.parent, Name: name})
		if err == nil {
			p.ino = r.Attr.Ino
		} else if !errors.Is(err, honeyant.NotExist) {
			return p, err
		}
	}
	return p, nil
}

// Link tests a bucket and links it at a path in the volume. Repeating it finishes an interrupted
// run, or changes the credentials and the refresh time.
func (t *LinkTable) Link(ctx context.Context, req api.LinkRequest) (none api.LinkStatus, _ error) {
	p, err := t.find(ctx, req.Path)
	if err != nil {
		return none, err
	}
	all, err := t.load(ctx)
	if err != nil {
		return none, err
	}
	old, was := all[p.ino]
	switch {
	case p.ino != 0 && !meta.ShowsBucket(p.ino):
		return none, honeyant.E(linkOp, honeyant.Exist, req.Path, errors.New("choose a name that does not exist yet; the link creates the directory"))
	case was && (old.Location.String() != req.Location.String() || old.Location.Endpoint != req.Location.Endpoint):
		return none, honeyant.E(linkOp, honeyant.Exist, req.Path, fmt.Errorf("it shows %s at %s; run `honeyant volume unlink` first", old.Location, cmp.Or(old.Location.Endpoint, "Amazon S3")))
	}
	vault, err := t.Vault(ctx)
	if err != nil {
		return none, err
	}
	r := linkRecord{Location: req.Location, RefreshSeconds: cmp.Or(max(0, req.RefreshSeconds), old.RefreshSeconds, defaultRefreshSeconds)}
	r.billing = billingFor(req, old.billing)
	if r.Credentials, err = vault.Seal(linkPurpose, req.Credentials); err != nil {
		return none, err
	}
	if err := t.try(ctx, r); err != nil {
		return none, err
	}
	if err := t.makeRoot(ctx, &p, r.Location); err != nil {
		return none, err
	}
	if err = t.store(ctx, p.ino, &r); errors.Is(err, honeyant.Invalid) && !was {
		err = errors.Join(err, t.removeRoot(ctx, p))
	}
	return r.status(req.Path), err
}

// try lists one key.
func (t *LinkTable) try(ctx context.Context, r linkRecord) error {
	ctx, cancel := context.WithTimeout(ctx, tryDeadline)
	defer cancel()
	c, err := t.connect(ctx, r, nil)
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err = c.List(ctx, bucket.Query{Delimiter: "/", Limit: 1}); err == nil { // a mistyped name opens no account
		t.meter(r).Add(c.Usage())
	}
	return err
}

func (t *LinkTable) makeRoot(ctx context.Context, p *linkLocation, l bucket.Location) error {
	if p.ino == 0 {
		made, err := meta.Do(ctx, t.Meta, &meta.Make{Volume: volume, Parent: p.parent, Name: p.name,
			Mode: honeyant.ModeDir | 0o755, UID: uint32(os.Geteuid()), GID: uint32(os.Getegid()), LinkRoot: true})
		if err != nil {
			return err
		}
		p.ino = made.Attr.Ino
	}
	_, err := meta.Do(ctx, t.Meta, &meta.Make{Volume: volume, Parent: p.ino, Name: linkMarker, Mode: honeyant.ModeSymlink | 0o777, Target: l.String()})
	if errors.Is(err, honeyant.Exist) {
		return nil
	}
	return err
}

func (t *LinkTable) removeRoot(ctx context.Context, p linkLocation) error {
	_, err := meta.Do(ctx, t.Meta, &meta.Unlink{Volume: volume, Parent: p.ino, Name: linkMarker, Discard: true})
	if err == nil || errors.Is(err, honeyant.NotExist) {
		_, err = meta.Do(ctx, t.Meta, &meta.Rmdir{Volume: volume, Parent: p.parent, Name: p.name})
	}
	return err
}

// Unlink removes the link at a path in the volume. It can be repeated after an interruption.
func (t *LinkTable) Unlink(ctx context.Context, at string) error {
	p, err := t.find(ctx, at)
	if err != nil {
		return err
	}
	if !meta.ShowsBucket(p.ino) {
		return honeyant.E(linkOp, honeyant.Invalid, at, errors.New("it is not a linked bucket; `honeyant volume links` lists them"))
	}
	if err := t.store(ctx, p.ino, nil); err != nil {
		return err
	}
	return t.removeRoot(ctx, p)
}

// List tests all links. It forgets those whose directory is gone, as after a restore over it.
func (t *LinkTable) List(ctx context.Context, _ api.None) ([]api.LinkStatus, error) {
	all, err := t.load(ctx)
	if err != nil {
		return nil, err
	}
	list := make([]api.LinkStatus, 0, len(all)) // never moves
	var tries sync.WaitGroup
	defer tries.Wait()
	for root, r := range all {
		at, err := meta.FindDirPath(ctx, t.Meta, root)
		if errors.Is(err, honeyant.Stale) || errors.Is(err, honeyant.NotExist) {
			if err = t.store(ctx, root, nil); err == nil {
				continue
			}
		}
		if err != nil {
			return nil, err
		}
		list = append(list, r.status(at.Path))
		s := &list[len(list)-1]
		tries.Go(func() {
			if err := t.try(ctx, r); err != nil {
				s.Problem = err.Error()
			}
		})
	}
	tries.Wait()
	slices.SortFunc(list, func(a, b api.LinkStatus) int { return cmp.Compare(a.Path, b.Path) })
	return list, nil
}

func (r linkRecord) status(at string) api.LinkStatus {
	s := api.LinkStatus{Path: at, URL: r.Location.String(), Endpoint: r.Location.Endpoint, RefreshSeconds: r.RefreshSeconds}
	if r.Prices != nil {
		s.Plan = r.Prices.Name()
	}
	return s
}
