// This file follows the rewrite rules that deny files, or hide them behind index.php or a public
// directory. A rule counts only if all its conditions are known to hold.

package htaccess

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

const requestURI = "%{request_uri}"

// refusals are the statuses by which a rule denies.
var refusals = map[string]int{"403": http.StatusForbidden, "404": http.StatusNotFound, "410": http.StatusGone, "gone": http.StatusGone}

// flag returns the value of a rule's or condition's flag, by any of its names.
func (d *directive) flag(names ...string) (value string, has bool) {
	for one := range strings.SplitSeq(strings.Trim(d.arg(2), "[]"), ",") {
		name, value, _ := strings.Cut(one, "=")
		if slices.Contains(names, name) {
			return value, true
		}
	}
	return "", false
}

func (d *directive) hasFlag(names ...string) bool {
	_, has := d.flag(names...)
	return has
}

// refusal returns the status with which a rule denies, or 0.
func (d *directive) refusal() int {
	switch {
	case d.hasFlag("f", "forbidden"):
		return http.StatusForbidden
	case d.hasFlag("g", "gone"):
		return http.StatusGone
	}
	status, _ := d.flag("r", "redirect")
	return refusals[status]
}

// toIndex matches a target that is the index.php beside the rules.
var toIndex = lazyregexp.New(`^(\./|/|%\{env:base\}/?)?index\.php($|[/?])`)

// allPaths matches a pattern that takes each path, and toDirectory a target that puts it into one.
var allPaths, toDirectory = lazyregexp.New(`^\^?\(\.[*+]\)\$?$`), lazyregexp.New(`^/?([\w-]+)/\$1$`)

// publicDir returns the directory into which a rule leads all paths, as CakePHP's does, or "".
func (r rule) publicDir() string {
	if len(r.args) < 2 || !allPaths.MatchString(r.args[0]) || r.hasFlag("r", "redirect") {
		return ""
	}
	found := toDirectory.FindStringSubmatch(r.args[1])
	if found == nil {
		return ""
	}
	return found[1]
}

// leadsAway reports whether a rule keeps a file outside its public directory from visitors.
func (r rule) leadsAway(file string) bool {
	dir := r.publicDir()
	return dir != "" && !strings.HasPrefix(file, dir+"/")
}

// hides reports whether a rule can lead an existing file to the application.
func (r rule) hides() bool {
	onlyMissing := slices.ContainsFunc(r.conditions, func(c *directive) bool { return c.arg(1) == "!-f" || c.arg(1) == "!-s" })
	return (r.leadsToIndex() || r.publicDir() != "") && !onlyMissing
}

func (r rule) leadsToIndex() bool {
	return toIndex.MatchString(r.arg(1)) && !r.hasFlag("r", "redirect")
}

// stops reports whether a rule can keep a request from the next ones.
func (r rule) stops() bool { return r.hasFlag("l", "last", "end", "s", "skip") }

func (r rule) isKnown() bool {
	return r.pattern != nil && !slices.ContainsFunc(r.conditions, func(c *directive) bool { return !c.isKnown() })
}

// nearestRules returns those of the nearest file that has any such directive, and what it inherits.
// It leaves out the rules after the last one that denies or hides.
func (j *judge) nearestRules() (nearest level, rules []rule) {
	var on, down bool
	for _, l := range j.levels {
		speaks, inherits := false, down
		for _, d := range l.directives {
			speaks = speaks || strings.HasPrefix(d.name, "rewrite")
			switch d.name {
			case "rewriteengine":
				on = d.arg(0) == "on"
			case "rewriteoptions":
				inherits = inherits || d.arg(0) == "inherit" || d.arg(0) == "inheritbefore"
				down = down || strings.HasPrefix(d.arg(0), "inheritdown")
			}
		}
		if speaks && !inherits {
			rules = nil
		}
		if speaks {
			nearest, rules = l, append(rulesOf(l.directives), rules...)
		}
	}
	for last := len(rules) - 1; on && last >= 0; last-- {
		if rules[last].refusal() != 0 || j.isFile && rules[last].hides() {
			return nearest, rules[:last+1]
		}
	}
	return nearest, nil
}

func (j *judge) byRewrite() *Denial {
	nearest, rules := j.nearestRules()
	skip := 0
	// Most applications lead all paths to index.php, after a rule that spares their files.
	mayHide := j.isFile && nearest.rest != "index.php" && !strings.HasPrefix(nearest.rest, "index.php/")
	for _, r := range rules {
		if skip > 0 {
			skip--
			continue
		}
		if !j.matches(r.directive, nearest.rest) {
			continue
		}
		if !j.hold(r.conditions) {
			mayHide = mayHide && (r.isKnown() || !r.spares())
			continue
		}
		if status := r.refusal(); status != 0 {
			return r.denial(status)
		}
		if mayHide && (r.leadsToIndex() || r.leadsAway(nearest.rest)) {
			d := r.denial(http.StatusNotFound)
			d.Application = nearest.dir
			return d
		}
		// Apache would not send a file that a rule leads away from, so a later denial still holds.
		last := r.hasFlag("l", "last", "end")
		if last && (r.arg(1) == "-" || !j.isFile) {
			return nil
		}
		mayHide = mayHide && r.arg(1) == "-"
		count, _ := r.flag("s", "skip")
		skip, _ = strconv.Atoi(count) // 0 without that flag
	}
	return nil
}

// spares reports whether a rule lets a file be sent as it is, in spite of the next ones.
func (r rule) spares() bool { return r.stops() && r.arg(1) == "-" && r.refusal() == 0 }

type rule struct {
	*directive
	conditions []*directive
}

// rulesOf gives a rule in a chain one more condition, which is never known.
func rulesOf(directives []*directive) (rules []rule) {
	var conditions []*directive
	for _, d := range directives {
		switch d.name {
		case "rewritecond":
			conditions = append(conditions, d)
		case "rewriterule":
			rules = append(rules, rule{d, conditions})
			conditions = nil
			if d.hasFlag("c", "chain") {
				conditions = []*directive{{}}
			}
		}
	}
	return rules
}

// hold judges conditions. OR binds more tightly than the AND between the others.
func (j *judge) hold(conditions []*directive) bool {
	var group bool
	for i, c := range conditions {
		group = group || j.holds(c)
		if c.hasFlag("or", "ornext") && i < len(conditions)-1 {
			continue
		}
		if !group {
			return false
		}
		group = false
	}
	return true
}

func (j *judge) holds(c *directive) bool {
	test, negated := strings.CutPrefix(c.arg(1), "!")
	switch {
	case !c.isKnown():
		return false
	case c.arg(0) == requestURI:
		return j.matches(c, j.Path)
	case c.pattern != nil:
		return j.matches(c, j.file)
	case test == "-d":
		return j.isDir != negated
	}
	return j.isFile != negated
}

func (d *directive) testsFile() bool {
	return d.arg(0) == "%{request_filename}" || d.arg(0) == "%{script_filename}"
}

func (d *directive) isKnown() bool {
	test := strings.TrimPrefix(d.arg(1), "!")
	return d.pattern != nil || d.testsFile() && (test == "-f" || test == "-s" || test == "-d")
}

func (j *judge) byRedirect() *Denial {
	for _, l := range j.levels {
		for _, d := range l.directives {
			status := refusals[d.arg(0)]
			switch {
			case status == 0 || len(d.args) < 2:
			case d.name == "redirectmatch" && j.matches(d, j.Path):
				return d.denial(status)
			case d.name == "redirect" && strings.HasPrefix(j.Path+"/", strings.TrimSuffix(d.args[1], "/")+"/"):
				return d.denial(status)
			}
		}
	}
	return nil
}
