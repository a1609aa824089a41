// This file defines and checks the options that `site add` and `gateway add` share, so that they
// cannot inject anything into a Caddyfile. Only Caddy can parse the lines of --caddy, so each
// gateway checks those itself.

package spec

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/shell"
)

// maxOptions bounds the text of a site's headers and lines together.
const maxOptions = 8 << 10

// SiteOptions are the flags that adjust a site.
type SiteOptions struct {
	Redirect string `json:"redirect,omitempty"` // a URL, to which the request's path is appended

	SPA       bool   `json:"spa,omitempty"`
	CleanURLs bool   `json:"clean_urls,omitempty"`
	NotFound  string `json:"not_found,omitempty"` // a page's path in the site

	Headers   []string `json:"headers,omitempty"` // "Name: value"; without a value, it is removed
	Login     []string `json:"login,omitempty"`   // names of users
	Deadline  int      `json:"deadline_seconds,omitempty"`
	MaxUpload int64    `json:"max_upload_bytes,omitempty"`
	Caddy     []string `json:"caddy,omitempty"` // lines

	// Publish has paths in the site that are served whatever they hold. It needs level 9.
	Publish []string `json:"publish,omitempty"`
}

// IsAdjusted reports whether any option is set.
func (o SiteOptions) IsAdjusted() bool { return !reflect.ValueOf(o).IsZero() }

// Header splits an entry of Headers.
func Header(line string) (name, value string, ok bool) {
	name, value, ok = strings.Cut(line, ":")
	return strings.TrimSpace(name), strings.TrimSpace(value), ok
}

// checkOptions first judges which options fit the kind of site.
func (s Site) checkOptions() error {
	runsCode := s.PHP+s.Follow != "" || len(s.To) > 0
	switch {
	case s.SFTP != "" && s.IsAdjusted():
		return errors.New("SFTP takes no flags that adjust a site; add it by itself")
	case s.Root == "" && (s.SPA || s.CleanURLs || s.NotFound != ""):
		return errors.New("--spa, --clean-urls and --not-found are for --root")
	case s.SPA && s.NotFound != "":
		return errors.New("--spa answers each missing path with index.html, so leave --not-found out")
	case len(s.Login) > 0 && !runsCode && s.Root == "":
		return errors.New("--login is for --root, --php, --to and --follow; a drive has --user")
	case (s.Deadline != 0 || s.MaxUpload != 0) && !runsCode:
		return errors.New("--deadline and --max-upload are for --php, --to and --follow; a drive has quotas")
	}
	return cmp.Or(s.checkPublished(), s.SiteOptions.check())
}

func (o SiteOptions) check() error {
	if slices.ContainsFunc(o.Headers, func(line string) bool { return checkText(line) != nil }) {
		return errors.New(`a --header with {, }, \ or control characters cannot be stored; write it as a line: --caddy 'header NAME VALUE'`)
	}
	for _, value := range slices.Concat(o.Login, []string{o.Redirect, o.NotFound}) {
		if err := checkText(value); err != nil {
			return err
		}
	}
	lines := strings.Join(slices.Concat(o.Headers, o.Caddy), "")
	switch {
	case len(lines) > maxOptions:
		return fmt.Errorf("--header and --caddy take %d KiB together, not %d bytes; let a pattern stand for similar lines", maxOptions>>10, len(lines))
	case len(strings.Join(o.Publish, "")) > maxOptions:
		return fmt.Errorf("the paths of --publish take %d KiB together; name whole directories", maxOptions>>10)
	case !utf8.ValidString(lines) || strings.ContainsFunc(lines, unicode.IsControl):
		return errors.New("--caddy takes UTF-8 without control characters")
	case o.Deadline < 0 || o.Deadline > int(24*time.Hour/time.Second):
		return errors.New("--deadline takes a time of up to a day, such as 10m")
	case o.MaxUpload < 0:
		return errors.New("--max-upload takes a size, such as 100MB")
	case slices.Contains(o.Login, ""):
		return errors.New("--login needs a name")
	case o.NotFound != "" && (o.NotFound == "/" || path.Clean("/"+o.NotFound) != o.NotFound):
		return fmt.Errorf("--not-found %q is no page of the site; write its path there, such as /404.html", o.NotFound)
	case o.Redirect != "" && !isTarget(o.Redirect):
		return fmt.Errorf("--redirect %q is no address without a query; write example.org or https://example.org/blog", o.Redirect)
	}
	return o.checkHeaders()
}

func isTarget(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.User != nil || strings.ContainsAny(text, "?# ") {
		return false
	}
	_, err = SiteName(u.Host)
	return err == nil && u.Hostname() != "" && (u.Scheme == "http" || u.Scheme == "https")
}

var headerName = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9_.-]*$`)

func (o SiteOptions) checkHeaders() error {
	seen := map[string]bool{}
	for _, line := range o.Headers {
		name, _, ok := Header(line)
		lower := strings.ToLower(name)
		switch {
		case !ok || !headerName.MatchString(name):
			return fmt.Errorf("--header %q is no header; write 'X-Frame-Options: DENY'", line)
		case slices.Contains([]string{"connection", "content-encoding", "content-length", "transfer-encoding", "upgrade"}, lower):
			return fmt.Errorf("--header cannot set %s, which tells how an answer is sent", name)
		case seen[lower]:
			return fmt.Errorf("--header names %s twice; join its values by commas", name)
		}
		seen[lower] = true
	}
	return nil
}

// RedirectsTo reports whether visitors are sent to the site with this name.
func (o SiteOptions) RedirectsTo(name string) bool {
	u, err := url.Parse(o.Redirect)
	if o.Redirect == "" || err != nil {
		return false
	}
	to := SiteID(u.Scheme + "://" + u.Host)
	upgraded := u.Scheme == "http" && u.Port() == "" && SiteID(u.Host) == SiteID(name) // port 80 leads to HTTPS
	return to == SiteID(name) || upgraded
}

// Visitors returns the users of a typed --login, which has one empty name if it removes the login.
func (o SiteOptions) Visitors() []string {
	if slices.Equal(o.Login, []string{""}) {
		return nil
	}
	return o.Login
}

// words returns the flags, as a shell takes them.
func (o SiteOptions) words() (all []string) {
	o.EachFlag(func(flag string, values ...string) {
		if flag == "spa" || flag == "clean-urls" {
			all = append(all, "--"+flag)
			return
		}
		for _, value := range values {
			if value != "" {
				all = append(all, "--"+flag, shell.Word(value))
			}
		}
	})
	return all
}

// EachFlag passes the flags with their values. One that is not set may come with an empty value.
func (o SiteOptions) EachFlag(add func(flag string, values ...string)) {
	add("redirect", o.Redirect)
	if o.SPA {
		add("spa", "true")
	}
	if o.CleanURLs {
		add("clean-urls", "true")
	}
	add("not-found", o.NotFound)
	add("publish", o.Publish...)
	add("header", o.Headers...)
	add("login", strings.Join(o.Login, ","))
	if o.Deadline != 0 {
		add("deadline", config.DurationText(time.Duration(o.Deadline)*time.Second))
	}
	if o.MaxUpload != 0 {
		add("max-upload", exactSize(o.MaxUpload))
	}
	add("caddy", o.Caddy...)
}

// exactSize can be typed again.
func exactSize(bytes int64) string {
	for _, unit := range []struct {
		name string
		size int64
	}{{"GiB", 1 << 30}, {"GB", 1e9}, {"MiB", 1 << 20}, {"MB", 1e6}, {"KiB", 1 << 10}, {"kB", 1e3}} {
		if bytes%unit.size == 0 {
			return fmt.Sprint(bytes/unit.size, unit.name)
		}
	}
	return strconv.FormatInt(bytes, 10)
}
