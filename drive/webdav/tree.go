package webdav

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/net/webdav"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/contenttype"
	"github.com/honeyant/honeyant/drive/served"
)

// tree is the directory as one request sees it. Names are as the request has them; path makes those
// of root of them.
type tree struct {
	dir  *Dir
	root *access.View
	r    *http.Request
	name string // that the request is for
	to   string // the Destination
	served.Work

	prefix string // of the paths in the request

	list       listing
	memory     access.Share
	asked      string // whose attribute value is
	value      []byte
	liveOnly   bool        // nothing that clients have set is wanted
	everything bool        // the client asks for all properties that there are
	made       fs.FileInfo // the first directory of a COPY: a symlink can lead back to it
	space      *space      // asked for once
	aside      string      // where what is overwritten waits (V3), "" none
	over       string      // its name
	moved      bool        // the Destination has the only copy of the source
	replaced   bool        // a file that was there has another content now
	stamped    bool        // it has the time that the client said
}

func newTree(d *Dir, root *access.View, r *http.Request, prefix string) *tree {
	return &tree{dir: d, root: root, r: r, Work: d.files.Work(r), prefix: prefix, name: served.Local(strings.TrimPrefix(r.URL.Path, prefix))}
}

// OwnFiles is a pattern for the files that are being written or overwritten.
const OwnFiles = access.TempPrefix + "*"

// info is what is known of a name.
type info struct{ fs.FileInfo }

// ETag tells this content of this file from all others.
func (i info) ETag(context.Context) (string, error) { return i.etag(), nil }

func (i info) etag() string { return served.ETag(i) }

// ContentType goes by the name alone, so that no file is opened for a listing.
func (i info) ContentType(context.Context) (string, error) {
	if t, ok := contenttype.ByName(i.Name(), ""); ok {
		return t, nil
	}
	return contenttype.Default, nil
}

// Stat returns what a name is. Only files and directories exist here; symlinks are followed.
func (t *tree) Stat(_ context.Context, name string) (os.FileInfo, error) {
	i, err := t.stat(served.Local(name))
	if err != nil {
		return nil, err
	}
	return i, nil
}

func (t *tree) stat(name string) (info, error) {
	if i, ok := t.list.entries[path.Base(name)]; ok && name != t.name {
		return i, nil
	}
	i, err := t.root.Stat(name)
	if err != nil {
		return info{}, gone(err)
	}
	if !i.IsDir() && !i.Mode().IsRegular() {
		return info{}, fs.ErrNotExist // a pipe would be waited for
	}
	return info{i}, nil
}

// allowed judges what package webdav does not: conditions, listings without an end, and overwriting
// a directory by a part of itself.
func (t *tree) allowed() error {
	if t.name == "." && (t.r.Method == http.MethodDelete || t.r.Method == "MOVE") {
		return &Failure{http.StatusForbidden, access.VisitorError("the directory that is served stays")}
	}
	if err := t.permitted(); err != nil {
		return Explain(t.root.WriteError(t.name, err))
	}
	switch t.r.Method {
	case "COPY", "MOVE":
		if err := t.destination(); err != nil {
			return err
		}
	case http.MethodPut:
		if t.r.Header.Get("Content-Range") != "" { // RFC 9110, 14.5: a piece is not the file
			return &Failure{http.StatusBadRequest, access.VisitorError("a file is uploaded whole, not in pieces")}
		}
	case "PROPFIND":
		if depth := t.r.Header.Get("Depth"); depth != "0" && depth != "1" {
			if i, err := t.stat(t.name); err == nil && i.IsDir() {
				return &Failure{http.StatusForbidden, access.VisitorError("a list of all that is below a directory is too long; ask with Depth: 1")}
			}
		}
	}
	return t.conditions()
}

// permitted refuses a change before it takes a lock or reads a body.
func (t *tree) permitted() error {
	switch t.r.Method {
	case http.MethodDelete, "MOVE":
		return t.root.MayRemove(t.name)
	case http.MethodPut, "MKCOL", "PROPPATCH", "LOCK":
		if i, err := t.stat(t.name); err == nil && i.IsDir() {
			return t.root.MayWrite(t.name + "/")
		}
		return t.root.MayWrite(t.name)
	}
	return nil
}

// destination sees to it that the Destination is here and apart from the source, and puts it as
// package webdav understands it.
func (t *tree) destination() error {
	h := t.r.Header
	if h.Get("Overwrite") == "" {
		h.Set("Overwrite", "T") // RFC 4918, 10.6
	}
	if h.Get("Destination") == "" {
		return &Failure{http.StatusBadRequest, access.VisitorError("the request has no Destination")}
	}
	to, err := t.r.URL.Parse(h.Get("Destination"))
	if err != nil {
		return &Failure{http.StatusBadRequest, fmt.Errorf("the Destination is no URL (a %% in a name is written %%25): %w", err)}
	}
	name, ok := strings.CutPrefix(to.Path, t.prefix)
	if !t.here(to) || !ok || !strings.HasPrefix(name, "/") {
		return &Failure{http.StatusBadGateway, fmt.Errorf("%s is not in the directory that is served here", to)}
	}
	if err := access.CheckPath(served.Local(name)); err != nil {
		return Explain(err)
	}
	dst := t.spelled(served.Local(name))
	if err := t.root.MayRemove(dst); served.Missing(err) {
		return &Failure{http.StatusForbidden, err}
	} else if err != nil {
		return Explain(t.root.WriteError(dst, err))
	}
	src, err := t.stat(t.name)
	if err != nil {
		return failure(err, http.StatusNotFound)
	}
	within := strings.HasPrefix(below(dst), below(t.name)) || strings.HasPrefix(below(t.name), below(dst))
	if !within { // two names for the same: package webdav would take it away and then look for it
		at, err := t.stat(dst)
		within = err == nil && os.SameFile(src.FileInfo, at.FileInfo)
	}
	if within {
		return &Failure{http.StatusForbidden, access.VisitorError("nothing can be copied or moved onto itself, into itself, or over what holds it")}
	}
	t.to = dst
	h.Set("Destination", (&url.URL{Path: t.prefix + "/" + dst}).EscapedPath())
	return nil
}

// here reports whether a URL is on this server. Ports do not count: they may be written or implied,
// and a proxy may map them.
func (t *tree) here(to *url.URL) bool {
	if to.Host == "" {
		return true
	}
	for _, host := range []string{t.r.Host, t.r.Header.Get("X-Forwarded-Host")} {
		if own := (&url.URL{Host: host}).Hostname(); host != "" && strings.EqualFold(to.Hostname(), own) {
			return true
		}
	}
	return false
}

// below returns what the names of all that is in a directory begin with.
func below(name string) string {
	if name == "." {
		return ""
	}
	return name + "/"
}

// conditions judges If-Match and If-None-Match for requests that change something (RFC 9110, 13.1).
func (t *tree) conditions() error {
	match, none := t.r.Header.Values("If-Match"), t.r.Header.Values("If-None-Match")
	if len(match)+len(none) == 0 {
		return nil
	}
	i, err := t.stat(t.name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return failure(err, http.StatusInternalServerError)
	}
	there := err == nil
	is := func(tags []string) bool {
		return there && slices.ContainsFunc(strings.Split(strings.Join(tags, ","), ","), func(tag string) bool {
			tag = strings.TrimSpace(tag)
			return tag == "*" || plainTag(tag) == i.etag()
		})
	}
	if len(match) > 0 && !is(match) || len(none) > 0 && is(none) {
		return &Failure{http.StatusPreconditionFailed, access.VisitorError("the file is not the one that the client knows")}
	}
	return nil
}

// plainTag returns the tag of a file by the one of its compressed response: the handler encode adds
// the encoding.
func plainTag(tag string) string {
	for _, encoding := range []string{"gzip", "zstd", "br"} {
		if plain, ok := strings.CutSuffix(tag, "-"+encoding+`"`); ok {
			return plain + `"`
		}
	}
	return tag
}

// Mkdir makes a directory.
func (t *tree) Mkdir(_ context.Context, name string, perm os.FileMode) error {
	name = served.Local(name)
	if err := cmp.Or(t.Step(), access.CheckPath(name)); err != nil {
		return err
	}
	if err := t.root.Mkdir(name, perm); err != nil {
		return err
	}
	if t.r.Method == "COPY" && t.made == nil {
		made, err := t.root.Stat(name)
		if err != nil {
			return err
		}
		t.made = made
	}
	if err := t.root.Adopt(name); err != nil {
		return err
	}
	return t.root.SyncDir(served.Parent(name)) // or a crash could take it away with its uploads
}

// RemoveAll takes a name away with all below it; what MOVE and COPY overwrite only waits aside
// until they are done.
func (t *tree) RemoveAll(_ context.Context, name string) error {
	if err := t.Step(); err != nil {
		return err
	}
	name = served.Local(name)
	if t.r.Method == http.MethodDelete {
		return t.root.RemoveAll(name, t.Step)
	}
	from, err := t.root.Lstat(t.name)
	to, err2 := t.root.Lstat(name)
	if err == nil && err2 == nil && !from.IsDir() && !to.IsDir() {
		return nil // it is replaced in one step
	}
	aside := access.Aside(name)
	if err := t.root.Staging().Rename(name, aside); err != nil {
		return err
	}
	t.aside, t.over = aside, name
	return nil
}

// Rename moves a name, durably: many clients upload under one name and then move it.
func (t *tree) Rename(_ context.Context, from, to string) error {
	if err := t.Step(); err != nil {
		return err
	}
	from, to = served.Local(from), served.Local(to)
	if err := t.root.Rename(from, to); err != nil {
		return err
	}
	t.moved = true
	return t.root.SyncDir(served.Parent(to))
}

// end says how the request went, and lets what was overwritten go, or come back (V3).
func (t *tree) end(a *answer) error {
	if a.status == 0 {
		if t.aside != "" {
			t.root.Staging().RemoveAll(t.aside, t.Step) // the client has its answer; what can not be removed is seen by the mount
		}
		return nil
	}
	if t.aside != "" && !t.moved {
		if err := t.putBack(); err != nil {
			a.err = errors.Join(a.err, fmt.Errorf("what was to be overwritten is in %s: %w", t.aside, err))
		}
	}
	if a.started {
		panic(http.ErrAbortHandler)
	}
	target := cmp.Or(t.to, t.name)
	return failure(t.root.MakeRoom(target, t.root.MoveError(t.name, target, a.err)), a.status)
}

// putBack returns what was to be overwritten to its name. What has that name after a failed MOVE
// stays: it is somebody else's, or the source, if only the answer to its rename was lost.
func (t *tree) putBack() error {
	if t.r.Method == "COPY" {
		if err := t.root.RemoveAll(t.over, t.Step); err != nil {
			return err
		}
	}
	if _, err := t.root.Lstat(t.over); err == nil {
		return errors.New("its name is taken")
	}
	return t.root.Staging().Rename(t.aside, t.over)
}

// OpenFile opens a name to look at it, or, if flag says so, for another content.
func (t *tree) OpenFile(_ context.Context, name string, flag int, perm os.FileMode) (webdav.File, error) {
	name = served.Local(name)
	if flag&os.O_CREATE != 0 {
		return t.create(name, perm)
	}
	i, err := t.stat(name)
	if err != nil {
		return nil, err
	}
	return &node{t: t, name: name, info: i}, nil
}

// node is a file or directory that is there. It is opened when its content is wanted.
type node struct {
	t    *tree
	name string
	info info
	f    *os.File
	cost int // of its entries, in t.memory
}

func (n *node) Stat() (os.FileInfo, error) { return n.info, nil }
func (n *node) Write([]byte) (int, error)  { return 0, fs.ErrInvalid }
func (n *node) Seek(int64, int) (int64, error) {
	return 0, fs.ErrInvalid // nobody does: get serves files itself
}

func (n *node) Read(p []byte) (int, error) {
	if err := n.open(); err != nil {
		return 0, err
	}
	return n.f.Read(p)
}

func (n *node) open() (err error) {
	if n.f == nil {
		n.f, err = n.t.root.Open(n.name)
	}
	return err
}

func (n *node) Close() error {
	n.t.memory.Take(-n.cost)
	n.cost = 0
	if n.f == nil {
		return nil
	}
	return n.f.Close()
}

// get sends a file, or lets page show a directory.
func (t *tree) get(w http.ResponseWriter, page func(http.ResponseWriter) error) error {
	i, err := t.stat(t.name)
	if err != nil {
		if _, cause := t.root.Stat(t.name); errors.Is(cause, access.ErrLeadsOut) {
			err = cause
		}
		return failure(err, http.StatusNotFound)
	}
	if i.IsDir() {
		return page(response{w, t})
	}
	f, err := t.root.Open(t.name)
	if err != nil {
		return failure(err, http.StatusNotFound)
	}
	defer f.Close()
	if err := served.SendDownload(w, t.r, t.Work, f, t.name); err != nil {
		return failure(err, http.StatusInternalServerError)
	}
	return nil
}

var _ webdav.FileSystem = (*tree)(nil)
