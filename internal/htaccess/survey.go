// This file lists the directives of .htaccess that have no effect here. It omits those that are
// followed, or that ask for what the gateway does anyway.

package htaccess

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"
	"time"
)

// surveyDeadline bounds the search in a large site.
const surveyDeadline = 5 * time.Second

// found is one .htaccess of a site.
type found struct {
	path    string   // from the site's directory
	denies  bool     // something
	hides   bool     // files that exist, by leading them elsewhere
	ignored []string // each kind of rule that is not followed, with its first line
	closed  []string // the conditions that no visitor can meet here
	public  string   // the directory into which it leads all paths, or ""
	err     error    // why all requests below it fail
}

// survey reads the files of a site, the upper ones first. whole is false if ctx has ended it, or if
// a directory could not be read.
func survey(ctx context.Context, top string) (all []found, whole bool) {
	whole = true
	for dirs := []string{"."}; len(dirs) > 0; dirs = dirs[1:] {
		if ctx.Err() != nil {
			return all, false
		}
		entries, err := os.ReadDir(top + "/" + dirs[0])
		whole = whole && err == nil
		for _, e := range entries {
			name := path.Join(dirs[0], e.Name())
			if e.Name() == Name {
				p := load(top + "/" + name)
				f := found{path: name, err: p.err}
				f.note(p.directives, true)
				all = append(all, f)
			} else if e.IsDir() && !strings.HasPrefix(e.Name(), ".") { // those are never served
				dirs = append(dirs, name)
			}
		}
	}
	return all, whole
}

// needless are directives that only serve others, or that change nothing here.
var needless = []string{"rewriteengine", "rewritebase", "rewritecond", "rewriteoptions", "indexignore", "fileetag", "order", "satisfy",
	"authtype", "authname", "authuserfile", "authgroupfile", "authbasicprovider"}

// note sorts directives. Rewrites and redirects are followed only outside of sections.
func (f *found) note(directives []*directive, outside bool) {
	conditions := map[*directive][]*directive{}
	for _, r := range rulesOf(directives) {
		conditions[r.directive] = r.conditions
	}
	for _, d := range directives {
		isFiles := strings.HasPrefix(d.name, "<files") && d.pattern != nil
		switch {
		case isFiles, d.name == "<limit", d.name == "<limitexcept", d.isRequire() && d.name != "require":
			f.note(d.inside, false)
		case slices.Contains(needless, d.name), d.name == "options" && !slices.ContainsFunc(d.args, isShownOption):
		case d.name == "directoryindex" && d.arg(0) == "index.php":
		case d.name == "require":
			f.noteRequire(d)
		case d.name == "allow", d.name == "deny":
			f.denies = f.denies || d.name == "deny"
			if d.arg(1) != "all" && len(d.hosts) < len(d.args)-1 {
				f.ignore(d, d.written+" by a name")
			}
		case d.isEngine(), outside && strings.HasPrefix(d.name, "redirect") && refusals[d.arg(0)] != 0 && (d.name == "redirect" || d.pattern != nil):
			f.denies = true
		case outside && d.name == "rewriterule":
			f.noteRule(rule{d, conditions[d]})
		case strings.HasPrefix(d.name, "<"):
			f.ignore(d, d.written+">")
		default:
			f.ignore(d, d.written)
		}
	}
}

func isShownOption(word string) bool {
	return slices.Contains([]string{"indexes", "multiviews", "execcgi", "includes", "all"}, strings.ToLower(strings.TrimPrefix(word, "+")))
}

func (f *found) noteRequire(d *directive) {
	kind := d.arg(0)
	if kind == "not" {
		kind = d.arg(1)
	}
	f.denies = f.denies || d.arg(1) != "granted"
	switch {
	case slices.Contains([]string{"all", "ip", "local", "method"}, kind):
	case d.arg(0) == "not":
		f.ignore(d, "Require not "+kind)
	default:
		f.closed = append(f.closed, fmt.Sprintf("Require %s (line %d)", kind, d.line))
	}
}

func (f *found) noteRule(r rule) {
	target, _, _ := strings.Cut(r.arg(1), "?")
	onlyMissing := slices.ContainsFunc(r.conditions, func(c *directive) bool { return c.arg(1) == "!-f" })
	f.hides = f.hides || r.isKnown() && r.hides()
	switch {
	case r.refusal() != 0 && r.isKnown():
		f.denies = true
	case r.refusal() != 0:
		f.ignore(r.directive, "a denial by RewriteRule")
	case r.spares() && !r.isKnown():
		f.ignore(r.directive, "an exception by RewriteRule")
	case r.hasFlag("r", "redirect"):
		f.ignore(r.directive, r.written)
	case r.publicDir() != "" && r.isKnown() && r.hides():
		f.public = r.publicDir()
	case target == "-", r.leadsToIndex() && r.isKnown(), onlyMissing && path.Base(target) == "index.php":
	default:
		f.ignore(r.directive, r.written)
	}
}

func (f *found) ignore(d *directive, kind string) {
	if !slices.ContainsFunc(f.ignored, func(one string) bool { return strings.HasPrefix(one, kind+" (") }) {
		f.ignored = append(f.ignored, fmt.Sprintf("%s (line %d)", kind, d.line))
	}
}

// mostNamed is how many files, and how many rules of each, Warnings names.
const mostNamed = 8

// Warnings says what a person should know of a site's files.
func Warnings(ctx context.Context, top string) (lines []string) {
	ctx, cancel := context.WithTimeout(ctx, surveyDeadline)
	defer cancel()
	all, whole := survey(ctx, top)
	if denial := FrontDenial(top); denial != nil {
		lines = append(lines, fmt.Sprintf("Visitors do not get the front page: %v. If that rule is stale, remove it.", denial))
	}
	for _, f := range all {
		file := path.Join(top, f.path)
		switch {
		case f.err != nil:
			lines = append(lines, fmt.Sprintf("Requests below %s fail: %v.", path.Dir(file), f.err))
		case len(f.closed) > 0:
			lines = append(lines, fmt.Sprintf("%s has %s, which no visitor can meet here. For a password, remove it and give --login.", file, some(f.closed)))
		}
		if f.public != "" {
			lines = append(lines, fmt.Sprintf("%s leads all paths into %s/, but here it only hides the files outside. Serve that directory instead, as `deploy --public %s` does.",
				file, f.public, path.Join(path.Dir(f.path), f.public)))
		}
		if len(f.ignored) > 0 {
			lines = append(lines, fmt.Sprintf("These rules of %s have no effect: %s.", file, some(f.ignored)))
		}
	}
	if more := len(lines) - mostNamed; more > 0 {
		lines = append(lines[:mostNamed], fmt.Sprintf("There are %d more such notes on %s files.", more, Name))
	}
	if !whole && len(all) > 0 {
		lines = append(lines, fmt.Sprintf("Not all of %s was searched for %s files. Their denials hold in any case.", top, Name))
	}
	if len(lines) > 0 {
		lines[len(lines)-1] += " See: honeyant help php#private-files"
	}
	return lines
}

// FrontDenial returns the rule that keeps strangers from a site's front page, or nil.
func FrontDenial(top string) *Denial { return indexDenial(top, "/") }

// indexDenial judges a directory of a site, whose path ends with a slash. A rule that leads all
// files to an index.php counts only if that script is gone.
func indexDenial(top, dir string) *Denial {
	paths := []string{dir}
	if exists(top+dir+"index.html") && !exists(top+dir+"index.php") {
		paths = append(paths, dir+"index.html")
	}
	for _, p := range paths {
		denial, denied := errors.AsType[*Denial](Check(top, Request{Path: p, Method: http.MethodGet}))
		if denied {
			return denial
		}
	}
	return nil
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

// Denying returns the paths of a site's files that deny something, as far as it finds them in time.
func Denying(ctx context.Context, top string) (files []string) {
	ctx, cancel := context.WithTimeout(ctx, surveyDeadline)
	defer cancel()
	all, _ := survey(ctx, top)
	for _, f := range all {
		dir := path.Dir("/" + f.path)
		denial := indexDenial(top, strings.TrimSuffix(dir, "/")+"/")
		if f.denies || f.hides || f.err != nil || denial != nil && path.Clean(denial.File) == path.Join(top, f.path) {
			files = append(files, f.path)
		}
	}
	return files
}

func some(all []string) string {
	if len(all) > mostNamed {
		return fmt.Sprintf("%s and %d more", strings.Join(all[:mostNamed], ", "), len(all)-mostNamed)
	}
	return strings.Join(all, ", ")
}
