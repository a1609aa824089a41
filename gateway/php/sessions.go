// This file keeps each PHP site's sessions in the colony, outside the site, since applications
// replace their own trees. The directory is named by the site's configured path, so redirecting a
// symlink logs nobody out. Sessions that an earlier release has put inside a site stay in use
// there.

package php

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"regexp"
	"strings"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/drive/access"
)

const (
	stateDir = ".honeyant"
	// sitesDir lies in the colony's stateDir, and inSiteDir in that of a site.
	sitesDir, inSiteDir = "sessions", "php-sessions"

	// A later question needs another name: gateways of both releases may serve one colony.
	questionName = "+settings.php" // no site's directory has that name, since + is escaped
	question     = `<?php foreach (['save_handler', 'save_path', 'gc_probability'] as $name)
	header("X-$name: " . rawurlencode(ini_get("session.$name")));
`
)

// Sessions finds the sessions of one site. It is safe for concurrent use.
type Sessions struct {
	root    string
	mountOf func(real string) (string, error)
	last    atomic.Pointer[location]
}

// location is where a site lies.
type location struct{ mount, name string }

// NewSessions returns those of the site in a directory, which need not exist yet.
func NewSessions(root string) *Sessions { return &Sessions{root: root, mountOf: access.ColonyOf} }

// SessionDir is a directory for sessions that exists.
type SessionDir struct {
	Dir      string
	Question string // a script that tells PHP's settings, or ""
	mount    string
}

// Open makes what is missing. top is the site's real directory, and fpm the address of its FPM.
// If the gateway cannot have a directory at the colony's top, the sessions lie in the site.
func (s *Sessions) Open(top *os.File, fpm string) (SessionDir, error) {
	mount, err := s.mountOf(top.Name())
	if err != nil {
		return SessionDir{}, err
	}
	p := SessionDir{mount: mount}
	inSite, err := hasOwn(top)
	if err != nil {
		return p, err
	}
	all, err := openShared(mount)
	if err != nil && !errors.Is(err, errForeign) {
		return p, &fs.PathError{Op: "make", Path: path.Join(mount, stateDir, sitesDir), Err: err}
	}
	if err == nil {
		defer unix.Close(all)
		p.Question = path.Join(mount, stateDir, sitesDir, questionName)
	}
	if inSite || err != nil {
		p.Dir = path.Join(top.Name(), stateDir, inSiteDir)
		err = makeInSite(top, fpm)
	} else {
		name := s.nameIn(mount, top.Name())
		p.Dir = path.Join(mount, stateDir, sitesDir, name)
		err = makeApart(all, name, top, fpm)
	}
	if err != nil {
		return p, &fs.PathError{Op: "make", Path: p.Dir, Err: err}
	}
	return p, nil
}

// nameIn names the site by its path in the colony. Only symlinks on the way there are followed.
func (s *Sessions) nameIn(mount, real string) string {
	if last := s.last.Load(); last != nil && last.mount == mount {
		return last.name
	}
	for end := 1; end <= len(s.root); end++ {
		if end < len(s.root) && s.root[end] != '/' {
			continue
		}
		rest, inside := strings.CutPrefix(access.RealPath(s.root[:end])+"/", mount+"/")
		if inside {
			name := escape(path.Join(rest, s.root[end:]))
			s.last.Store(&location{mount, name})
			return name
		}
	}
	return escape(strings.TrimPrefix(real, mount))
}

func escape(dir string) string {
	name := url.QueryEscape(cmp.Or(strings.Trim(dir, "/"), "/"))
	name = strings.ReplaceAll(name, "+", "%20")
	if len(name) > unix.NAME_MAX {
		return fmt.Sprintf("%x", sha256.Sum256([]byte(name)))
	}
	return name
}

var (
	// ours matches a path that an earlier request has left in the worker.
	ours = regexp.MustCompile(`/\.honeyant/(php-sessions$|sessions/)`)
	// iniText escapes what php.ini would read between quotes.
	iniText = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `$`, `\$`)
)

// IsSessionAnswer reports whether PHP has run the Question.
func IsSessionAnswer(told http.Header) bool { return told.Values("X-save_handler") != nil }

// Settings returns the lines of php.ini that a request needs. told is the answer to the Question.
func (p SessionDir) Settings(told http.Header) (lines []string) {
	setting := func(name string) string {
		value, _ := url.PathUnescape(told.Get("X-" + name)) // what cannot be read is not known
		return value
	}
	handler, dir := setting("save_handler"), setting("save_path")
	dir = dir[strings.LastIndexByte(dir, ';')+1:]
	if handler != "" && handler != "files" {
		return nil
	}
	if !strings.HasPrefix(dir, p.mount+"/") || ours.MatchString(dir) || handler == "" {
		lines = append(lines, `session.save_path="0;0600;`+iniText.Replace(p.Dir)+`"`)
	}
	// Debian turns PHP's own expiry off, and its timer knows only the machine's directory.
	if chance := setting("gc_probability"); len(lines) > 0 && (chance == "" || chance == "0") {
		lines = append(lines, "session.gc_probability=1")
	}
	return lines
}
