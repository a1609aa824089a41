// This file checks and stores a new link. Every user can make links, so they may take only a
// bounded part of the registry, and each new one first removes some dead ones.

package links

import (
	"cmp"
	"context"
	"crypto/rand"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/accounts"
)

// Defaults and limits.
const (
	DefaultLife  = 7 * 24 * time.Hour
	DefaultSize  = 1 << 30
	DefaultFiles = 100

	MaxLife    = 3650 * 24 * time.Hour
	MaxSize    = 1 << 50
	MaxFiles   = 10_000
	MaxPerUser = 200
	MaxLinks   = 2000

	maxSwept = 20 // by one Add; each is a change of the registry
)

// Request is what Add needs. Zero stands for a default.
type Request struct {
	Site, Drive string   // as in Link
	Mount       string   // where this machine has the volume
	File        *os.File // open under its real path

	User     string
	Operator bool // it needs no user

	For      time.Duration
	Password string
	ByName   bool // as in Link

	Collect bool
	Size    int64
	Files   int
	Exposed bool // as in Link
	// Publisher returns a site that serves a folder, or "". See spec.Publisher. It may be nil.
	Publisher func(folder string) (string, error)
}

// adding lets one Add of this process count at a time. So the limits are exceeded by less than the
// number of processes.
var adding = make(chan struct{}, 1)

// Add makes a link. Errors: Invalid, Permission, Quota.
func (s Store) Add(ctx context.Context, r Request) (Link, error) {
	if err := r.check(); err != nil {
		return Link{}, err
	}
	l, err := r.link()
	if err != nil {
		return Link{}, err
	}
	if err := r.checkUnpublished(l); err != nil {
		return Link{}, err
	}
	if err := anchor(&l, r.File); err != nil {
		return Link{}, err
	}
	select {
	case adding <- struct{}{}:
		defer func() { <-adding }()
	case <-ctx.Done():
		return Link{}, honeyant.E("", honeyant.Unavailable, "", ctx.Err())
	}
	if r.Password != "" {
		l.Hash, err = accounts.Hash(r.Password)
		if err != nil {
			return Link{}, honeyant.E("", honeyant.Invalid, "", err)
		}
	}
	// Links are read before users: the maker of each is then among those, unless he was removed.
	others, err := s.all(ctx)
	if err != nil {
		return Link{}, err
	}
	users, err := accounts.Store(s).List(ctx)
	if err != nil {
		return Link{}, err
	}
	l.UserID = accountOf(users, l.User).ID
	if err := l.checkMaker(users); err != nil {
		return Link{}, err
	}
	if err := s.makeRoom(ctx, l.User, others, users); err != nil {
		return Link{}, err
	}
	l.Created = time.Now().UTC()
	l.Expires = l.Created.Add(cmp.Or(r.For, DefaultLife))
	return l, s.put(ctx, l)
}

func (r Request) check() error {
	switch {
	case r.User == "" && !r.Operator:
		return refuse(honeyant.Permission, "log in to make a link")
	case r.For < 0 || r.For > MaxLife:
		return refuse(honeyant.Invalid, "a link must expire in the future, and within %d days", MaxLife/(24*time.Hour))
	case strings.Contains(r.Password, "\x00"):
		return refuse(honeyant.Invalid, "a link's password cannot have a zero byte")
	case !r.Collect && (r.Size != 0 || r.Files != 0):
		return refuse(honeyant.Invalid, "only a link that collects files has a size and a number of files")
	case r.Size < 0 || r.Size > MaxSize:
		return refuse(honeyant.Invalid, "a link can collect from 1 byte to 1 PiB")
	case r.Files < 0 || r.Files > MaxFiles:
		return refuse(honeyant.Invalid, "a link can collect from 1 to %d files", MaxFiles)
	}
	return nil
}

func (r Request) checkUnpublished(l Link) error {
	if l.Kind != Collect || l.Exposed || r.Publisher == nil {
		return nil
	}
	site, err := r.Publisher(l.Path)
	if site != "" {
		return refuse(honeyant.Invalid, "the site %s would publish whatever strangers send to this folder. "+
			"Choose another folder, or make the link with: honeyant share add --collect --expose", site)
	}
	return err
}

// link returns what the request and its file say of the new link.
func (r Request) link() (l Link, err error) {
	l = Link{Token: strings.ToLower(rand.Text()), Site: r.Site, Drive: r.Drive, User: r.User, ByName: r.ByName, Exposed: r.Exposed}
	info, err := r.File.Stat()
	if err != nil {
		return l, err
	}
	switch {
	case r.ByName && info.IsDir():
		return l, errNotByName
	case r.Collect && info.IsDir():
		l.Kind, l.Size, l.Files = Collect, cmp.Or(r.Size, DefaultSize), cmp.Or(r.Files, DefaultFiles)
	case r.Collect:
		return l, refuse(honeyant.Invalid, "only a folder can collect files")
	case info.IsDir():
		l.Kind = Folder
	case info.Mode().IsRegular():
		l.Kind = File
	default:
		return l, refuse(honeyant.Invalid, "only a file or a folder can be shared")
	}
	l.Path, err = r.path()
	if err != nil {
		return l, err
	}
	l.Identity, err = identify(r.File, info)
	return l, err
}

func (r Request) path() (string, error) {
	mount, err := filepath.EvalSymlinks(r.Mount)
	if err != nil {
		return "", err
	}
	drive, err := filepath.EvalSymlinks(path.Join(mount, r.Drive))
	if err != nil {
		return "", err
	}
	if !within(r.File.Name(), drive) || !within(drive, mount) {
		return "", refuse(honeyant.Invalid, "only what lies in the drive can be shared, and not what a symlink reaches outside it")
	}
	p := path.Join("/", strings.TrimPrefix(r.File.Name(), mount))
	if within(p, "/"+honeyant.SnapshotDir) || within(p, "/"+honeyant.TrashDir) || strings.Contains(p, "/.honeyant") {
		return "", refuse(honeyant.Invalid, "snapshots, the trash and Honeyant's own files cannot be shared; share a copy")
	}
	return p, nil
}

func (l Link) checkMaker(users accounts.All) error {
	switch state := l.makerState(users); {
	case state == NoUser:
		return refuse(honeyant.Permission, "%s is no user of the colony", l.User)
	case state == Off:
		return refuse(honeyant.Permission, "an administrator has turned links off for %s", l.User)
	case state == NoRight && l.Kind == Collect:
		return refuse(honeyant.Permission, "%s may not write to this folder", l.User)
	case state == NoRight:
		return refuse(honeyant.Permission, "this is in none of the folders of %s", l.User)
	}
	return nil
}

// makeRoom sweeps, and refuses a link beyond the limits.
func (s Store) makeRoom(ctx context.Context, user string, all []Link, users accounts.All) error {
	swept, kept, own := 0, 0, 0
	for _, l := range all {
		over := l.Expired() || l.makerState(users) == NoUser && len(users.Damaged) == 0
		switch {
		case !over:
			kept++
			if l.User == user {
				own++
			}
		case swept < maxSwept:
			if err := s.Registry.Put(ctx, keyOf(l.ID()), nil); err != nil {
				return err
			}
			swept++
		}
	}
	switch {
	case user != "" && own >= MaxPerUser:
		return refuse(honeyant.Quota, "a user may have %d links; revoke one first", MaxPerUser)
	case kept >= MaxLinks:
		return refuse(honeyant.Quota, "the colony may have %d links; revoke one first", MaxLinks)
	}
	return nil
}
