// This file evaluates Apache's Require, and the older Order, Allow and Deny. In each set, the last
// section that has any replaces the earlier ones, and <Files> comes after all directories. A
// condition that the gateway cannot check, such as a login, is false.

package htaccess

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// vote is the result of Require.
type vote int

const (
	neutral vote = iota
	granted
	denied
)

// access is what the sections have said so far. Each directive is one that refuses, or nil.
type access struct {
	require, order, engine *directive
	either                 bool // Satisfy Any
}

func (j *judge) byAccess() *Denial {
	var a access
	for _, l := range j.levels {
		j.merge(&a, l.directives)
	}
	for _, l := range j.levels {
		for d := range j.each(l.directives) {
			if strings.HasPrefix(d.name, "<files") && j.matches(d, j.name) {
				j.merge(&a, d.inside)
			}
		}
	}
	switch {
	case a.engine != nil && strings.HasSuffix(j.name, ".php"):
		return a.engine.denial(http.StatusForbidden)
	case a.either && (a.require == nil || a.order == nil):
		return nil
	case a.require != nil:
		return a.require.denial(http.StatusForbidden)
	case a.order != nil:
		return a.order.denial(http.StatusForbidden)
	}
	return nil
}

func (j *judge) merge(a *access, section []*directive) {
	var requires, older []*directive
	for d := range j.each(section) {
		switch {
		case d.isRequire():
			requires = append(requires, d)
		case d.isOlder():
			older = append(older, d)
		case d.isEngine() && slices.Contains([]string{"on", "1", "true"}, d.arg(1)):
			a.engine = nil
		case d.isEngine():
			a.engine = d
		}
	}
	if len(requires) > 0 {
		a.require = requires[0]
		if j.anyOf(requires) == granted {
			a.require = nil
		}
	}
	if len(older) > 0 {
		a.order, a.either = j.byOrder(older)
	}
}

func (d *directive) isRequire() bool {
	return strings.HasPrefix(strings.TrimPrefix(d.name, "<"), "require")
}

func (d *directive) isOlder() bool {
	return d.name == "order" || d.name == "allow" || d.name == "deny" || d.name == "satisfy"
}

// isEngine recognises the line by which a directory of uploads runs no scripts.
func (d *directive) isEngine() bool {
	return (d.name == "php_flag" || d.name == "php_value") && d.arg(0) == "engine"
}

func (j *judge) votes(directives []*directive) (all []vote) {
	for d := range j.each(directives) {
		if d.isRequire() {
			all = append(all, j.vote(d))
		}
	}
	return all
}

func (j *judge) anyOf(directives []*directive) vote {
	return first(j.votes(directives), granted, denied)
}

// first returns the first of the wanted votes that was given.
func first(given []vote, wanted ...vote) vote {
	for _, v := range wanted {
		if slices.Contains(given, v) {
			return v
		}
	}
	return neutral
}

func (j *judge) vote(d *directive) vote {
	switch {
	case d.name == "<requireall":
		return first(j.votes(d.inside), denied, granted)
	case d.name == "<requireany":
		return j.anyOf(d.inside)
	case d.name == "<requirenone" && j.anyOf(d.inside) == granted, d.arg(0) == "not" && j.is(d, 1):
		return denied
	case d.name == "<requirenone", d.arg(0) == "not":
		return neutral
	case j.is(d, 0):
		return granted
	}
	return denied
}

// is judges the words of a Require from the one with that index.
func (j *judge) is(d *directive, i int) bool {
	switch d.arg(i) {
	case "all":
		return d.arg(i+1) == "granted"
	case "ip":
		return j.comesFrom(d)
	case "local":
		return j.Client.Unmap().IsLoopback()
	case "method":
		return j.hasMethod(d.args)
	}
	return false
}

func (j *judge) comesFrom(d *directive) bool {
	return slices.ContainsFunc(d.hosts, func(n netip.Prefix) bool { return n.Contains(j.Client.Unmap()) })
}

// byOrder judges a section's older directives.
func (j *judge) byOrder(directives []*directive) (refusal *directive, either bool) {
	var allows bool
	var denies, closed *directive // closed makes refusal the default
	for _, d := range directives {
		meant := d.arg(1) == "all" || j.comesFrom(d)
		switch {
		case d.name == "satisfy":
			either = d.arg(0) == "any"
		case d.name == "order" && strings.HasPrefix(d.arg(0), "deny"):
			closed = nil
		case d.name == "order":
			closed = d
		case d.name == "allow" && meant:
			allows = true
		case d.name == "deny" && meant:
			denies = d
		}
	}
	switch {
	case denies != nil && (closed != nil || !allows):
		return denies, either
	case !allows:
		return closed, either
	}
	return nil, either
}
