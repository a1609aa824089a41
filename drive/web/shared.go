// This file gives a link's visitor lists and ZIP files. They show only what the link's view does,
// and nothing about its maker.

package web

import (
	"net/http"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

// Shared is the folder of a link, for one request. Its methods take the name of a folder in it.
// After an error nothing was sent.
type Shared struct {
	View  *access.View
	Work  served.Work // resumed
	Title string      // the folder's own name
}

func (s Shared) call(w http.ResponseWriter, r *http.Request, name string) *call {
	return &call{Work: s.Work, root: s.View, w: w, r: r, query: r.URL.Query(), name: name}
}

// List sends a folder's entries as JSON.
func (s Shared) List(w http.ResponseWriter, r *http.Request, name string) error {
	return s.call(w, r, name).list()
}

// ZIP sends a folder as a ZIP file.
func (s Shared) ZIP(w http.ResponseWriter, r *http.Request, name string) error {
	return s.call(w, r, name).zipAs(s.Title, access.Share{Stranger: true})
}

// Links sends a folder as a list of links.
func (s Shared) Links(w http.ResponseWriter, name string) error {
	dir, err := s.View.OpenDir(name)
	if err != nil {
		return err
	}
	defer dir.Close()
	ServeLinks(pausing{w, s.Work}, s.View.Listing(dir))
	return nil
}

// pausing is toClient for a whole response.
type pausing struct {
	http.ResponseWriter
	work served.Work
}

func (p pausing) Write(b []byte) (int, error) {
	p.work.Pause()
	defer p.work.Resume()
	return p.ResponseWriter.Write(b)
}
