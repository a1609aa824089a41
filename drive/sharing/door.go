// Package sharing is the door by which strangers use links.
//
// Invariants: each request asks the colony for its link and its maker, so no gateway begins to
// serve one that was revoked. It reaches files only through the maker's present view, narrowed to
// the link's file or folder. A link that has ended looks like one that never existed.
package sharing

import (
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"path"
	"strings"

	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/collecting"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/drive/web"
	"github.com/honeyant/honeyant/drive/webdav"
	"github.com/honeyant/honeyant/internal/webui"
)

// Handler serves the links of one drive.
type Handler struct {
	Colony *access.Colony // nil for a drive of one machine, which has no links
	Dir    *webdav.Dir
	Users  *users.File
	Prefix string // of the visitor's path; it was cut off before the request came here
}

// Client is where a request comes from.
type Client struct {
	Address netip.Addr
	Private bool // nobody can read along
}

// visit is one request for a link.
type visit struct {
	Handler
	served.Work
	w      http.ResponseWriter
	r      *http.Request
	client Client
	query  url.Values
	token  string
	rest   string // of the path, after the token

	link   links.Link
	shared shared
}

func refuse(status int, why string) error {
	return &webdav.Failure{Status: status, Err: access.VisitorError(why)}
}

func unavailable(err error) error {
	return &webdav.Failure{Status: http.StatusServiceUnavailable, Err: err}
}

var (
	errEnded  = refuse(http.StatusNotFound, "this link has ended or is mistyped; ask for a new one")
	errNoFile = refuse(http.StatusNotFound, "this link has no such file")
)

// Serve answers a request whose path begins with links.Prefix. An error is a *webdav.Failure, and
// nothing was sent then.
func (d Handler) Serve(w http.ResponseWriter, r *http.Request, client Client) error {
	v := &visit{Handler: d, Work: d.Dir.Files().Work(r), w: w, r: r, client: client, query: r.URL.Query()}
	v.token, v.rest = links.SplitPath(r.URL.Path)
	h := w.Header()
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("X-Robots-Tag", "noindex, nofollow")
	h.Set("Cache-Control", "private, no-cache") // a shared cache would outlast a revocation
	h.Add("Vary", "Accept")
	if v.wantsPage() && r.URL.Path == links.Prefix+v.token && v.token != "" {
		return v.addSlash()
	}
	err := v.serve()
	if failure, ok := errors.AsType[*webdav.Failure](err); ok && v.wantsPage() {
		servePage(w, r, failure.Status)
		return nil
	}
	return err
}

func (v *visit) serve() (err error) {
	v.link, err = v.find(v.r.Context(), v.client, v.token)
	if err != nil {
		return err
	}
	leave, err := places.take(v.link)
	if err != nil {
		return err
	}
	defer leave()
	defer v.watch()() // before the view is made, so that no change falls between the two
	defer v.shared.close()
	if err := v.open(); err != nil {
		return err
	}
	call := v.query.Get("drive")
	if v.r.Method == http.MethodPost && call == "unlock" {
		return v.unlock()
	}
	if err := v.admit(); err != nil {
		return err
	}
	switch {
	case v.wantsPage():
		servePage(v.w, v.r, http.StatusOK)
		return nil
	case v.reads() && call == "link":
		return v.describe()
	case v.link.Kind == links.Collect:
		return v.collect()
	case !v.reads():
		v.w.Header().Set("Allow", "GET, HEAD")
		return refuse(http.StatusMethodNotAllowed, "this link is only for reading")
	}
	return v.read()
}

func (v *visit) reads() bool { return v.r.Method == http.MethodGet || v.r.Method == http.MethodHead }

// wantsPage reports whether a browser's window asks, and not for the bytes themselves.
func (v *visit) wantsPage() bool {
	return v.reads() && web.WantsPage(v.r) && !v.query.Has("drive") && !v.query.Has("download") && !v.query.Has("raw")
}

// addSlash redirects to a whole path: logs know a token by what stands before it.
func (v *visit) addSlash() error {
	to := v.address(v.r.URL.Path + "/")
	to.RawQuery = v.r.URL.RawQuery
	v.w.Header().Set("Location", to.String())
	v.w.WriteHeader(http.StatusTemporaryRedirect)
	return nil
}

// address returns a path as the visitor must write it. The prefix is cleaned, since two slashes at
// its start would name another host.
func (v *visit) address(name string) *url.URL {
	return &url.URL{Path: strings.TrimSuffix(path.Join("/", v.Prefix), "/") + name}
}

// name returns the name of what is shared.
func (v *visit) name() string {
	if v.link.Path == "/" {
		return "files"
	}
	return path.Base(v.link.Path)
}

// description is what the page is told of a link.
type description struct {
	Kind    links.Kind       `json:"kind"`
	Name    string           `json:"name"`
	Size    int64            `json:"size"`
	Expires int64            `json:"expires"` // in milliseconds
	Room    *collecting.Room `json:"room,omitempty"`
}

func (v *visit) describe() error {
	d := description{Kind: v.link.Kind, Name: v.name(), Expires: v.link.Expires.UnixMilli()}
	v.Resume()
	err := v.measure(&d)
	v.Pause()
	if err != nil {
		return unavailable(err)
	}
	webui.JSON(v.w, http.StatusOK, d)
	return nil
}

func (v *visit) measure(d *description) error {
	switch v.link.Kind {
	case links.Collect:
		room, err := v.collector().Room()
		d.Room = &room
		return err
	case links.File:
		info, err := v.shared.file.Stat()
		if err != nil {
			return err
		}
		d.Size = info.Size()
	}
	return nil
}

func (v *visit) collector() collecting.Link {
	l := v.link
	return collecting.Link{ID: l.ID(), Expires: l.Latest(), Size: l.Size, Files: l.Files, Mount: v.Colony.Mount}
}

func (v *visit) collect() error {
	err := collecting.Serve(v.w, v.r, v.collector(), v.shared.folder, v.Work, v.rest)
	if failure, ok := errors.AsType[*webdav.Failure](err); ok && failure.Status != 0 {
		return refuse(failure.Status, failure.Error())
	}
	return err
}
