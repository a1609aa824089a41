// Package web is the drive as browsers see it: a page for files, and the dashboard. The page
// downloads, moves and makes folders by WebDAV. What WebDAV lacks it asks for with ?drive=NAME:
// quick lists, uploads that can be resumed, folders as ZIP files, and the trash. The caller checks
// the login.
package web

import (
	"errors"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/drive/webdav"
	"github.com/honeyant/honeyant/internal/webui"
)

// ServePage sends the page, which is the same for all directories.
func ServePage(w http.ResponseWriter, r *http.Request) { page().ServeHTTP(w, r) }

// WantsPage reports whether a request for a directory comes from a browser's window.
func WantsPage(r *http.Request) bool { return strings.Contains(r.Header.Get("Accept"), "text/html") }

// IsCall reports whether a request is one for Serve.
func IsCall(r *http.Request) bool { return r.URL.Query().Has("drive") }

// Visit is what the page is told of its visitor.
type Visit struct {
	User      string `json:"user"`
	Prefix    string `json:"prefix"` // of the drive's addresses; not part of the request's path
	Writable  bool   `json:"writable"`
	Dashboard bool   `json:"dashboard"`
	Logout    bool   `json:"logout"` // the login is the drive's own

	Colony *access.Colony `json:"-"` // nil on a drive of one machine
}

// call is one request of the page.
type call struct {
	Visit
	served.Work
	dir     *webdav.Dir
	root    *access.View
	staging *access.View // root, with the doors' own names
	w       http.ResponseWriter
	r       *http.Request
	query   url.Values
	name    string
}

// callTable has calls by method and name. They are POST unless those who may only read may make
// them.
type callTable map[string]func(*call) error

var calls = joinCalls(fileCalls, shareCalls, passwordCalls, versionCalls, photoCalls)

func joinCalls(tables ...callTable) callTable {
	all := callTable{}
	for _, table := range tables {
		maps.Copy(all, table)
	}
	return all
}

var fileCalls = callTable{
	"GET list":     (*call).list,
	"GET zip":      (*call).zip,
	"POST login":   (*call).done, // makes the browser ask for a password
	"POST folder":  (*call).makeFolders,
	"POST upload":  (*call).upload,
	"POST cancel":  (*call).cancelUpload,
	"POST discard": (*call).discardUnfinished,
	"POST delete":  (*call).delete,
	"POST trash":   (*call).listTrash,
	"POST restore": (*call).restore,
	"POST purge":   (*call).purge,
}

func refuse(status int, why string) error {
	return &webdav.Failure{Status: status, Err: errors.New(why)}
}

// Serve answers a call of the page. An error is a *webdav.Failure, and nothing was sent then.
func Serve(w http.ResponseWriter, r *http.Request, dir *webdav.Dir, v Visit) (err error) {
	c := &call{Visit: v, Work: dir.Files().Work(r), dir: dir, w: w, r: r, query: r.URL.Query(), name: served.Local(r.URL.Path)}
	handle := calls[r.Method+" "+c.query.Get("drive")]
	switch {
	case handle == nil:
		return refuse(http.StatusNotFound, "the drive has no such call")
	case r.Method == http.MethodPost && (!v.Writable || r.Header.Get("X-Drive") == ""):
		// Browsers add the login to a form of another site too, but that cannot set a header.
		return refuse(http.StatusForbidden, "a change needs a login and the header X-Drive")
	}
	if err := access.CheckPath(c.name); err != nil {
		return webdav.Explain(err)
	}
	if c.root, err = dir.Files().View(r.Context(), access.VisitorOf(r.Context())); err != nil {
		return &webdav.Failure{Status: http.StatusServiceUnavailable, Err: err}
	}
	defer c.root.Close()
	c.staging = c.root.Staging()
	c.Resume()
	defer c.Pause()
	if err := handle(c); err != nil {
		if _, named := errors.AsType[*access.QuotaError](err); !named {
			err = c.root.QuotaError(c.name, err)
		}
		if r.Method == http.MethodPost {
			err = c.root.WriteError(c.name, err)
		}
		return webdav.Explain(err)
	}
	return nil
}

func (c *call) reply(v any) error {
	c.Pause()
	webui.JSON(c.w, http.StatusOK, v)
	return nil
}

// shownVisit returns the visit as the page gets it.
func (c *call) shownVisit() any {
	return struct {
		Visit
		OfColony bool   `json:"colony,omitempty"`
		Start    string `json:"start,omitempty"` // see access.View.Start
	}{c.Visit, c.Colony != nil, escapeName(c.root.Start())}
}

func (c *call) done() error { return c.reply(struct{}{}) }

func (c *call) makeFolders() error {
	if err := c.root.MkdirAll(c.name, nil); err != nil {
		return err
	}
	return c.done()
}
