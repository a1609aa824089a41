// This file searches names by walking the folders, and streams each hit as a line of JSON. It finds
// only what a list would show, and ends with its request. Only a last line with "done" says that
// the result is complete.

package web

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/text/unicode/norm"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

const (
	maxHits     = 1000
	maxSearches = 8 // at a time
	maxOfOne    = 3 // of one user, or of all visitors without a login
	maxQuery    = 255

	// searchPulse is the longest silence. Proxies end a response that seems dead.
	searchPulse = time.Second
)

var (
	searchesMu     sync.Mutex
	searches       []string // the user of each that runs
	errTooManyHits = errors.New("too many hits")
)

// beginSearch takes a place for a search, if the user may have one.
func beginSearch(user string) bool {
	searchesMu.Lock()
	defer searchesMu.Unlock()
	own := 0
	for _, other := range searches {
		if other == user {
			own++
		}
	}
	if len(searches) >= maxSearches || own >= maxOfOne {
		return false
	}
	searches = append(searches, user)
	return true
}

func endSearch(user string) {
	searchesMu.Lock()
	defer searchesMu.Unlock()
	i := slices.Index(searches, user)
	searches = slices.Delete(searches, i, i+1)
}

// searchLine is a hit, or else how far the search has come.
type searchLine struct {
	Hit     *entry `json:"hit,omitempty"` // its name and address begin at the folder that is searched
	Seen    int    `json:"seen"`          // names
	Done    bool   `json:"done,omitempty"`
	More    bool   `json:"more,omitempty"`    // than maxHits
	Partial bool   `json:"partial,omitempty"` // something could not be read
}

type search struct {
	*call
	words   []string
	hits    int
	seen    int
	partial bool
	sent    time.Time
}

// fold makes names compare alike whatever their case and Unicode form, as the page's filter does.
func fold(name string) string { return strings.ToLower(norm.NFKC.String(name)) }

// search finds the names below a folder that have all words of the query.
func (c *call) search() error {
	text := c.query.Get("text")
	s := &search{call: c, words: strings.Fields(fold(text))}
	if len(s.words) == 0 || len(text) > maxQuery {
		return refuse(http.StatusBadRequest, "a search needs a text of at most 255 bytes")
	}
	top, err := c.root.OpenDir(c.name)
	if err != nil {
		return err
	}
	top.Close()
	admitted := beginSearch(c.User)
	if !admitted {
		return refuse(http.StatusServiceUnavailable, "too many searches are running; try again later")
	}
	defer endSearch(c.User)
	h := c.w.Header()
	h.Set("Content-Type", "application/x-ndjson")
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	err = s.walk(".")
	if err == nil || err == errTooManyHits {
		err = s.send(searchLine{Done: true, More: err != nil, Partial: s.partial})
	}
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	return nil
}

func (s *search) send(line searchLine) error {
	s.Pause()
	defer s.Resume()
	line.Seen, s.sent = s.seen, time.Now()
	if err := json.NewEncoder(s.w).Encode(line); err != nil {
		return err
	}
	return http.NewResponseController(s.w).Flush()
}

// skip notes a name that cannot be read. One that is gone or forbidden is in no list either.
func (s *search) skip(err error) {
	if err != io.EOF && !served.Missing(err) && !errors.Is(err, fs.ErrPermission) {
		s.partial = true
	}
}

// walk searches a folder, and fails only if the search must end. It enters no symlink, which could
// lead in circles.
func (s *search) walk(dir string) error {
	name := path.Join(s.name, dir)
	if access.CheckPath(name) != nil {
		s.partial = true
		return nil
	}
	f, err := s.root.OpenDir(name)
	if err != nil {
		s.skip(err)
		return nil
	}
	defer f.Close()
	for {
		const piece = 200 // names in memory at each level
		some, readErr := f.ReadDir(piece)
		some = slices.DeleteFunc(some, func(e fs.DirEntry) bool { return !s.root.Shows(f, e.Name()) })
		if err := s.examine(dir, some); err != nil {
			return err
		}
		if readErr != nil {
			s.skip(readErr)
			return nil
		}
	}
}

// examine sends the hits among some names before it goes deeper.
func (s *search) examine(dir string, some []fs.DirEntry) error {
	s.seen += len(some)
	if err := s.Step(); err != nil {
		return err
	}
	if time.Since(s.sent) >= searchPulse {
		if err := s.send(searchLine{}); err != nil {
			return err
		}
	}
	for _, e := range some {
		if err := s.match(dir, e.Name()); err != nil {
			return err
		}
	}
	for _, e := range some {
		// Snapshots would repeat each hit.
		if !e.IsDir() || e.Name() == honeyant.SnapshotDir && path.Join(s.name, dir) == "." {
			continue
		}
		if err := s.walk(path.Join(dir, e.Name())); err != nil {
			return err
		}
	}
	return nil
}

func (s *search) match(dir, base string) error {
	folded := fold(base)
	if slices.ContainsFunc(s.words, func(word string) bool { return !strings.Contains(folded, word) }) {
		return nil
	}
	name := path.Join(dir, base)
	info, err := s.root.Stat(path.Join(s.name, name))
	if err != nil {
		s.skip(err)
		return nil
	}
	if !info.IsDir() && !info.Mode().IsRegular() {
		return nil
	}
	if s.hits == maxHits {
		return errTooManyHits
	}
	s.hits++
	hit := newEntry(name, info)
	hit.URL = (&url.URL{Path: name}).EscapedPath()
	return s.send(searchLine{Hit: &hit})
}
