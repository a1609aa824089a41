// This file maps the paths that clients see to those of an origin, and maps the paths in its
// responses back. It keeps three rules:
//
// M1. A request never leaves the origin's tree: dots are resolved first, and a path that leads out
// is no match.
//
// M2. A location in the origin's tree becomes the one that clients see. If the application already
// names that one, it stays. Any other passes unchanged.
//
// M3. No mapped path holds a line end.

package gateway

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"
)

// PathMap maps the paths below From onto those below To. Both end in a slash.
type PathMap struct {
	From string // path that clients see: /x/
	To   url.URL

	public string // host that the client asked, with its port; "": not known
}

// At returns the map for a request to that host, which many applications put into what they say of
// places.
func (m PathMap) At(host string) PathMap {
	m.public = host
	return m
}

// seen returns what of p is below the clients' tree: an application that knows its public path says
// that one. Only where the origin's tree is the whole origin could it be meant otherwise, and there
// it hardly is.
func (m PathMap) seen(p string) (rest string, ok bool) {
	if _, own := below(p, m.To.Path); m.From == "/" || own && m.To.Path != "/" {
		return "", false
	}
	return below(p, m.From)
}

// ParsePathMap reads the two sides, as in `/x/*` and `https://host/y/*`. The stars may be left out.
func ParsePathMap(from, to string) (PathMap, error) {
	from = strings.TrimSuffix(from, "*")
	if !strings.HasPrefix(from, "/") || from != withSlash(path.Clean(from)) && withSlash(from) != withSlash(path.Clean(from)) {
		return PathMap{}, fmt.Errorf("%q: write the path that clients see as /x/*", from)
	}
	u, err := url.Parse(strings.TrimSuffix(to, "*"))
	if err != nil {
		return PathMap{}, err
	}
	switch {
	case u.Scheme != "http" && u.Scheme != "https" || u.Host == "":
		return PathMap{}, fmt.Errorf("%q: write the origin as https://host/y/*", to)
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return PathMap{}, errors.New("the origin URL may contain only a scheme, host and path")
	}
	u.Path, u.RawPath = withSlash(path.Clean("/"+u.Path)), ""
	return PathMap{From: withSlash(path.Clean(from)), To: *u}, nil
}

func withSlash(p string) string {
	if strings.HasSuffix(p, "/") {
		return p
	}
	return p + "/"
}

// Request returns the origin's path for a client's, as in url.URL's Path and RawPath; ok is
// false if it is not below From (M1).
func (m PathMap) Request(p, raw string) (outPath, outRaw string, ok bool) {
	rest, ok := below(p, m.From)
	if !ok {
		return "", "", false
	}
	outPath = m.To.Path + rest
	if restRaw, found := strings.CutPrefix(raw, m.From); raw != "" && found && !hasDots(p) {
		outRaw = (&url.URL{Path: m.To.Path}).EscapedPath() + restRaw
		if u, err := url.PathUnescape(outRaw); err != nil || u != outPath {
			outRaw = ""
		}
	}
	return outPath, outRaw, true
}

// below returns what of p is below the tree, with dots resolved.
func below(p, tree string) (rest string, ok bool) {
	if !strings.HasPrefix(p, "/") {
		return "", false
	}
	if hasDots(p) {
		slash := strings.HasSuffix(p, "/") || strings.HasSuffix(p, "/.") || strings.HasSuffix(p, "/..")
		if p = path.Clean(p); slash {
			p = withSlash(p)
		}
	}
	if p+"/" == tree {
		return "", true
	}
	return strings.CutPrefix(p, tree)
}

// hasDots tells paths with . or .. as a segment.
func hasDots(p string) bool {
	for s := range strings.SplitSeq(p, "/") {
		if s == "." || s == ".." {
			return true
		}
	}
	return false
}

// Location maps a Location of the origin's back; ok is false if it is none of its tree, and
// then it is answered unchanged.
func (m PathMap) Location(location string) (mapped string, ok bool) {
	u, err := url.Parse(location)
	if err != nil || strings.ContainsAny(location, "\r\n") || u.Opaque != "" || u.User != nil {
		return location, false
	}
	switch {
	case u.Host != "":
		if u.Scheme != "" && u.Scheme != "http" && u.Scheme != "https" || !sameHost(u, &m.To) && (!m.isPublic(u) || m.otherPort(u)) {
			return location, false
		}
	case u.Scheme != "":
		return location, false
	case !strings.HasPrefix(u.Path, "/"):
		return location, true // relative: it means the same on both sides
	}
	if _, ok := m.seen(withRoot(u.Path)); ok {
		u.Scheme, u.Host = "", ""
		return u.String(), true
	}
	rest, ok := below(withRoot(u.Path), m.To.Path)
	if !ok {
		return location, false
	}
	out := url.URL{Path: m.From + rest, RawQuery: u.RawQuery, ForceQuery: u.ForceQuery, Fragment: u.Fragment, RawFragment: u.RawFragment}
	if raw, found := strings.CutPrefix(u.RawPath, (&url.URL{Path: m.To.Path}).EscapedPath()); u.RawPath != "" && found && !hasDots(u.Path) {
		out.RawPath = (&url.URL{Path: m.From}).EscapedPath() + raw
	}
	text := out.String()
	if strings.HasPrefix(text, "//") {
		return location, false // it would name a host
	}
	return text, true
}

// isPublic reports whether a URL is on the host that the client asked. A proxy before this one may
// map the port.
func (m PathMap) isPublic(u *url.URL) bool {
	return m.public != "" && strings.EqualFold(u.Hostname(), (&url.URL{Host: m.public}).Hostname())
}

// otherPort reports whether a URL names the port of another service, such as a login server.
func (m PathMap) otherPort(u *url.URL) bool {
	return !standard(u) && u.Port() != m.To.Port() && u.Port() != (&url.URL{Host: m.public}).Port()
}

func withRoot(p string) string {
	if p == "" {
		return "/"
	}
	return p
}

// sameHost compares host and port; http and https of one host are one origin here, since
// origins behind a gateway often get their own scheme wrong.
func sameHost(a, b *url.URL) bool {
	if !strings.EqualFold(a.Hostname(), b.Hostname()) {
		return false
	}
	return a.Port() == b.Port() || standard(a) && standard(b)
}

func standard(u *url.URL) bool {
	p := u.Port()
	return p == "" || p == "80" || p == "443"
}

// Cookie maps the Path and Domain of a Set-Cookie back. A Domain of the origin's is left out,
// so that the cookie belongs to the host that the client asked.
func (m PathMap) Cookie(line string) string {
	parts := strings.Split(line, ";")
	out := parts[:1]
	rooted := strings.HasPrefix(strings.TrimSpace(line), "__Host-") // browsers take it with Path=/ alone
	for _, part := range parts[1:] {
		name, value, has := strings.Cut(strings.TrimSpace(part), "=")
		switch {
		case has && strings.EqualFold(strings.TrimSpace(name), "Path"):
			if _, ok := m.seen(strings.TrimSpace(value)); ok || rooted {
				break
			}
			if rest, ok := below(strings.TrimSpace(value), m.To.Path); ok {
				mapped := m.From + rest
				if !strings.HasSuffix(value, "/") && rest == "" {
					mapped = strings.TrimSuffix(mapped, "/")
				}
				part = " Path=" + withRoot(mapped)
			}
		case has && strings.EqualFold(strings.TrimSpace(name), "Domain"):
			domain := strings.ToLower(strings.TrimPrefix(strings.TrimSpace(value), "."))
			host := strings.ToLower(m.To.Hostname())
			if domain == host || domain != "" && strings.HasSuffix(host, "."+domain) {
				continue
			}
		}
		out = append(out, part)
	}
	return strings.Join(out, ";")
}

// Header maps back what a response's header says of paths. It reports whether there was a
// Location that is not of the origin's tree.
func (m PathMap) Header(h http.Header) (foreign bool) {
	for _, name := range []string{"Location", "Content-Location"} {
		if v := h.Get(name); v != "" {
			mapped, ok := m.Location(v)
			if ok {
				h.Set(name, mapped)
			}
			foreign = foreign || !ok && name == "Location"
		}
	}
	for i, c := range h["Set-Cookie"] {
		h["Set-Cookie"][i] = m.Cookie(c)
	}
	for i, v := range h["Link"] { // RFC 8288: <URL>; parameters, ...
		h["Link"][i] = linkHeaderTargets.ReplaceAllStringFunc(v, func(link string) string {
			mapped, _ := m.Location(link[1 : len(link)-1])
			return "<" + mapped + ">"
		})
	}
	if v := h.Get("Refresh"); v != "" {
		if parts := refresh.FindStringSubmatch(v); parts != nil {
			if mapped, ok := m.Location(parts[2]); ok {
				h.Set("Refresh", parts[1]+mapped+parts[3])
			}
		}
	}
	return foreign
}

var (
	linkHeaderTargets = regexp.MustCompile(`<[^<>]*>`)
	refresh           = regexp.MustCompile(`(?i)^(\s*[0-9.]+\s*[;,]\s*url\s*=\s*["']?)([^"']+)(["']?\s*)$`)
)

// Destination maps that of a COPY or MOVE to the origin's tree; ok is false if it is not in the
// clients' tree.
func (m PathMap) Destination(place string) (mapped string, ok bool) {
	u, err := url.Parse(place)
	if err != nil || u.Host != "" && !m.isPublic(u) {
		return "", false
	}
	p, raw, ok := m.Request(u.Path, u.RawPath)
	return (&url.URL{Scheme: m.To.Scheme, Host: m.To.Host, Path: p, RawPath: raw}).String(), ok
}

// If maps the resources in WebDAV's If header to the origin's tree. Lock tokens stay.
func (m PathMap) If(conditions string) string {
	return linkHeaderTargets.ReplaceAllStringFunc(conditions, func(tag string) string {
		if mapped, ok := m.Destination(tag[1 : len(tag)-1]); ok {
			return "<" + mapped + ">"
		}
		return tag
	})
}
