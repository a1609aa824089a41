// Package htaccess tells what a site has marked private. Many sites and PHP applications keep their
// data beside their pages, and rely on Apache to obey the .htaccess files among them.
//
// Invariant: a rule can only take away from what a site serves. One that is not followed is named
// by Warnings, and a file that cannot be judged gives an error, never access.
package htaccess

import (
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"
)

// Name is that of the files.
const Name = ".htaccess"

// judgeDeadline bounds the patterns of one request together.
const judgeDeadline = 2 * time.Second

// Request is what rules can depend on.
type Request struct {
	Path   string // clean and decoded; it begins with a slash, and may end with one
	Method string
	Client netip.Addr
}

// Denial is the answer to a request that a rule refuses.
type Denial struct {
	Status int
	File   string
	Line   int

	// Application is set if a rule hides a file by leading to the index.php of this directory,
	// which is a path in the site. Status holds without that script.
	Application string
}

func (d *Denial) Error() string { return fmt.Sprintf("line %d of %s denies it", d.Line, d.File) }

// Check judges a request to the site in the directory top. A refusal is a *Denial.
func Check(top string, r Request) error {
	j := &judge{Request: r}
	err := j.walk(top)
	if err != nil {
		return err
	}
	j.deadline = time.Now().Add(judgeDeadline)
	for _, denial := range []func() *Denial{j.byAccess, j.byRewrite, j.byRedirect} {
		d := denial()
		if j.failure != nil {
			return j.failure
		}
		if d != nil {
			return d
		}
	}
	return nil
}

// level is the .htaccess of one directory on a request's path.
type level struct {
	directives []*directive
	dir, rest  string // the path up to that directory, and from it
}

// judge has one request. Its target is the first name on the path that is no directory.
type judge struct {
	Request
	levels        []level // from the top down
	name, file    string  // of the target: its last part, and its whole path on this machine
	isFile, isDir bool

	deadline time.Time
	failure  error // of a pattern, so that no verdict counts
}

func (j *judge) walk(top string) error {
	dir, rest := top, strings.TrimPrefix(j.Path, "/")
	for weight := 0; ; {
		p := load(dir + "/" + Name)
		if p.err != nil {
			return p.err
		}
		weight += p.weight
		if weight > maxWeight {
			return fmt.Errorf("%s/%s: %w", dir, Name, errLarge)
		}
		if len(p.directives) > 0 {
			j.levels = append(j.levels, level{p.directives, dir[len(top):] + "/", rest})
		}
		if rest == "" {
			j.isDir = true
			if strings.HasSuffix(j.Path, "/") {
				j.name = ""
			}
			return nil
		}
		j.name, rest, _ = strings.Cut(rest, "/")
		dir += "/" + j.name
		j.file = dir
		info, err := os.Stat(dir)
		if isMissing(err) {
			return nil
		}
		if err != nil {
			return err
		}
		if !info.IsDir() {
			j.isFile = true
			return nil
		}
	}
}

// each yields the directives that hold for the request's method.
func (j *judge) each(directives []*directive) iter.Seq[*directive] {
	return func(yield func(*directive) bool) { j.visit(directives, yield) }
}

func (j *judge) visit(directives []*directive, yield func(*directive) bool) (more bool) {
	for _, d := range directives {
		switch {
		case d.name != "<limit" && d.name != "<limitexcept":
			more = yield(d)
		case j.hasMethod(d.args) == (d.name == "<limit"):
			more = j.visit(d.inside, yield)
		default:
			continue
		}
		if !more {
			return false
		}
	}
	return true
}

func (j *judge) hasMethod(methods []string) bool {
	return slices.Contains(methods, j.Method) || j.Method == http.MethodHead && slices.Contains(methods, http.MethodGet)
}

var errSlow = errors.New("its patterns take too long")

// matches reports whether the directive's pattern fits. One that could not be read never does.
func (j *judge) matches(d *directive, text string) bool {
	if d.pattern == nil || j.failure != nil {
		return false
	}
	found, err := d.pattern(text)
	if err != nil || time.Now().After(j.deadline) {
		j.failure = fmt.Errorf("%s, line %d: %w", d.file, d.line, errSlow)
	}
	return found != d.negated
}

func (d *directive) denial(status int) *Denial {
	return &Denial{Status: status, File: d.file, Line: d.line}
}
