// A site without --private serves its private files, and jobs add new ones. So the gateway looks
// for them, and `status` names them.
//
// Invariant: a file is named only if the site has answered a request for it. One site is searched
// at a time, with bounded work, and no report waits for that.

package daemon

import (
	"context"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant/gateway/internal/access"
	"github.com/honeyant/honeyant/internal/host/private"
	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/util/wait"
)

const (
	searchPace     = time.Hour // for each site
	searchDeadline = 20 * time.Second
	// maxAsked bounds the requests of one search. An .htaccess may deny many private files.
	maxAsked = 100
)

// privateSearch has the private files that each site serves, by the ID of its target.
type privateSearch struct {
	mu      sync.Mutex
	running bool
	results map[string]searchResult
}

type searchResult struct {
	served []string
	at     time.Time
}

// servedBy returns the last result for a target, and starts a search if one is due.
func (s *privateSearch) servedBy(ctx context.Context, t target, m *monitor) []string {
	if t.add.Root+t.add.PHP == "" || t.add.Private != "" || len(t.add.Login) > 0 || t.address == "" {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	last := s.results[t.id]
	if !s.running && time.Since(last.at) >= searchPace {
		s.running = true
		go func() {
			s.note(t.id, t.searchPrivate(ctx, m.agent))
			wait.Wake(m.wake)
		}()
	}
	return last.served
}

func (s *privateSearch) note(id string, served []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	kept := map[string]searchResult{id: {served, time.Now()}}
	for other, r := range s.results {
		if other != id && time.Since(r.at) < 2*searchPace { // else its site is gone
			kept[other] = r
		}
	}
	s.running, s.results = false, kept
}

// searchPrivate returns some of the private files that visitors get.
func (t target) searchPrivate(ctx context.Context, agent string) (served []string) {
	ctx, cancel := context.WithTimeout(ctx, searchDeadline)
	defer cancel()
	files := siteFiles{&access.Site{Context: access.HidePHP(ctx, access.Static), Root: t.add.Root + t.add.PHP}}
	defer files.Close()
	surveying, stop := context.WithTimeout(ctx, searchDeadline/2)
	defer stop()
	found, _ := private.Survey(surveying, files) // the manual names its limits
	asked := 0
	for _, name := range found {
		if private.IsAlwaysHidden(name) || t.add.PHP != "" && private.HasDot(name) {
			continue
		}
		if asked == maxAsked || len(served) == hosting.MostPrivateFiles {
			break
		}
		asked++
		file := files.firstFile(name)
		if file == "" {
			continue
		}
		status := t.statusOf(ctx, "/"+file, agent) // the probe tells of a failure
		if status == http.StatusOK {
			served = append(served, name)
		}
	}
	return served
}

// siteFiles are those that a site's file server can open, by their paths in the site.
type siteFiles struct{ *access.Site }

// Open implements fs.FS.
func (s siteFiles) Open(name string) (fs.File, error) { return s.Site.Open(path.Join(s.Root, name)) }

// firstFile returns a file's own name, or a file that stands for a directory, or "".
func (s siteFiles) firstFile(name string) string {
	const looked = 20
	f, err := s.Open(name)
	if err != nil {
		return ""
	}
	defer f.Close()
	dir, ok := f.(fs.ReadDirFile)
	if !ok || !strings.HasSuffix(name, "/") {
		return name
	}
	entries, _ := dir.ReadDir(looked) // then it is not named
	for _, e := range entries {
		if e.Type().IsRegular() && !private.IsAlwaysHidden(e.Name()) {
			return name + e.Name()
		}
	}
	return ""
}
