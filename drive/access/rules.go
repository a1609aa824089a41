// Package access decides what a request may see and do, for static files, WebDAV, the page, S3 and
// SFTP. Doors reach files only through a View, which follows symlinks itself and judges each step
// by its real path. The gateway often runs as root, so modes protect nothing here.
package access

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/internal/private"
)

// Expose is what a site serves only if it asks for it.
type Expose struct {
	Snapshots bool `json:"snapshots,omitempty"`
	Symlinks  bool `json:"symlinks,omitempty"` // those that lead out, for reading
	Others    bool `json:"others,omitempty"`   // the directories of drives, PHP sites and services
	PHP       bool `json:"php,omitempty"`      // its source, by a file server
}

// Add switches on what the words name.
func (e *Expose) Add(words ...string) error {
	for _, word := range words {
		switch word {
		case "snapshots":
			e.Snapshots = true
		case "symlinks":
			e.Symlinks = true
		case "others":
			e.Others = true
		case "php":
			e.PHP = true
		default:
			return fmt.Errorf("expose takes others, php, snapshots and symlinks, not %q", word)
		}
	}
	return nil
}

// ErrLeadsOut refuses a symlink.
var ErrLeadsOut = errors.New("a symlink leads out of the served directory; the option `expose symlinks` (--expose symlinks) allows reading it")

// Visitor is who makes a request. The zero Visitor may read and write all that is served.
type Visitor struct {
	Name     string      // "" without a login
	Users    *users.File // gives the visitor's folders
	ReadOnly bool

	// Others are the users files of other doors, for a site without logins. It does not enter their
	// folders, unless anonymous has them or the site lies inside.
	Others []*users.File

	pages bool // asks for static files
}

type (
	exposeKey  struct{}
	visitorKey struct{}
)

// WithExpose returns a context in which views expose e.
func WithExpose(ctx context.Context, e Expose) context.Context {
	return context.WithValue(ctx, exposeKey{}, e)
}

// Exposed returns what WithExpose has set.
func Exposed(ctx context.Context) Expose {
	e, _ := ctx.Value(exposeKey{}).(Expose)
	return e
}

// WithVisitor returns a context that tells a door who has logged in.
func WithVisitor(ctx context.Context, who Visitor) context.Context {
	return context.WithValue(ctx, visitorKey{}, who)
}

// VisitorOf returns what WithVisitor has set.
func VisitorOf(ctx context.Context) Visitor {
	who, _ := ctx.Value(visitorKey{}).(Visitor)
	return who
}

// right is what a visitor may do with a path. Each includes those before it.
type right int

const (
	hidden  right = iota // from everybody
	foreign              // somebody else's
	pass                 // a directory on the way to a folder: its list shows only that way
	read
	change // its times, mode and attributes
	write  // also create, replace, rename and remove it
)

// rules judge the paths of one request. All paths are absolute and free of symlinks.
type rules struct {
	Expose
	top      string // the served directory
	alias    string // its path as configured
	mount    string // the colony that no symlink may leave; "" none
	readOnly bool
	limited  bool           // to folders
	folders  []users.Folder // the visitor's
	closed   []users.Folder // other people's; see Visitor.Others
	user     string
	since    time.Time // when that name became the visitor's
	secrets  *secrets
	pages    bool    // see Visitor
	tenant   *tenant // nil for a site of this machine

	apart        *apart   // nil except for a link
	markedDrives []string // those that the request has come upon

	site private.Rule // for pages
	app  string       // the application's directory, which has top; "" none

	standIn *standIn // nil unless a snapshot has its files
}

func newRules(ctx context.Context, top, alias string, who Visitor, s *secrets) (*rules, error) {
	r := &rules{Expose: Exposed(ctx), top: top, alias: alias, readOnly: who.ReadOnly, secrets: s, pages: who.pages}
	r.app = appAround(ctx, top)
	r.site = r.siteRule(ctx)
	if who.Users != nil {
		var err error
		if r.folders, r.limited, err = who.Users.FoldersAt(who.Name, r.unalias); err != nil {
			return nil, err
		}
		r.user, r.since = who.Name, who.Users.Since(who.Name)
	}
	for _, file := range who.Others {
		for _, f := range file.AllFolders() {
			if f.User == accounts.Anonymous {
				r.folders = append(r.folders, f)
			} else {
				r.closed = append(r.closed, f)
			}
		}
	}
	for _, list := range [][]users.Folder{r.folders, r.closed} {
		for i := range list {
			list[i].Path = r.unalias(list[i].Path)
			if within(top, volumePoint) {
				list[i].Path = s.unmount(list[i].Path)
			}
		}
	}
	// Whoever has the whole drive also gets what its site exposes beyond the directory.
	if slices.ContainsFunc(r.folders, func(f users.Folder) bool { return f.Whole && within(top, f.Path) }) {
		r.limited = false
	}
	return r, nil
}

// unalias rewrites a path that begins with the served directory as configured.
func (r *rules) unalias(p string) string {
	if rest, ok := below(p, r.alias); ok && !within(p, r.top) {
		return join(r.top, rest)
	}
	return p
}

// step judges a path whose parents have passed. staged admits a door's own files.
func (r *rules) step(p string, staged bool) right {
	name := path.Base(p)
	switch {
	case within(r.top, p):
		return max(pass, r.granted(p))
	case Own(name) && !(staged && isStaged(name)), r.secrets.hides(p), !r.Snapshots && r.isSnapshots(p), r.isOthers(p):
		return hidden
	case private.HasDot(name) && r.hidesDot(p):
		return hidden
	}
	return r.granted(p)
}

// whole judges a path and its parents without looking at the file system.
func (r *rules) whole(p string) right {
	for end := 1; end < len(p); end++ {
		if p[end] == '/' {
			if has := r.step(p[:end], false); has < pass {
				return has
			}
		}
	}
	return r.step(p, false)
}

// isSnapshots spares people's own directories of that name further down.
func (r *rules) isSnapshots(p string) bool {
	return path.Base(p) == honeyant.SnapshotDir && (path.Dir(p) == r.top || r.secrets.colonies[path.Dir(p)] == "/")
}

// granted applies the folders of the users file.
func (r *rules) granted(p string) right {
	has := write
	if r.limited || r.isClosed(p) || r.tenant.inDrive(p) || r.inMarkedDrive(p) {
		has = foreign
		for _, f := range r.folders {
			has = max(has, folderRight(f, p))
		}
	}
	switch {
	case r.readOnly, !within(p, r.top):
		return min(has, read)
	case p == r.top, r.secrets.pinned[p]:
		return min(has, change)
	}
	return has
}

func folderRight(f users.Folder, p string) right {
	switch {
	case !within(p, f.Path) && within(f.Path, p):
		return pass
	case !within(p, f.Path):
		return foreign
	case f.ReadOnly:
		return read
	case p == f.Path:
		return change
	}
	return write
}

func (r *rules) isClosed(p string) bool {
	return slices.ContainsFunc(r.closed, func(f users.Folder) bool {
		dir, _, perUser := strings.Cut(f.Path, "/"+accounts.EachUser)
		holds := func(p string) bool { return within(p, dir) && !(perUser && p == dir) }
		if holds(r.top) {
			return holds(p) && !within(p, r.top)
		}
		return holds(p) || r.isSnapshots(p) // they have copies of the folder
	})
}

// below returns the rest of p if it is dir or lies in it.
func below(p, dir string) (rest string, ok bool) {
	rest, ok = strings.CutPrefix(p, strings.TrimSuffix(dir, "/"))
	return strings.TrimPrefix(rest, "/"), ok && (rest == "" || rest[0] == '/')
}

func within(p, dir string) bool {
	_, ok := below(p, dir)
	return ok
}

// join does not clean: ".." may follow a symlink.
func join(dir, rest string) string {
	if rest == "" || rest == "." {
		return dir
	}
	return strings.TrimSuffix(dir, "/") + "/" + rest
}
