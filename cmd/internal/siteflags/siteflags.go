// Package siteflags has the flags that adjust a site, for `site add` and `gateway add` alike.
// It only reads what was typed. hosting.Site judges the result.
package siteflags

import (
	"errors"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"golang.org/x/net/idna"

	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/config"
	"github.com/honeyant/honeyant/internal/hosting"
)

// Define adds the flags to a command.
func Define(f *pflag.FlagSet, o *hosting.SiteOptions) {
	f.Func("redirect", "send visitors to this `address`, with their path, such as from www to example.org", func(text string) error {
		o.Redirect = target(text)
		return nil
	})
	f.BoolVar(&o.SPA, "spa", false, "for static files: answer a missing path with /index.html, as a single-page application needs")
	f.BoolVar(&o.CleanURLs, "clean-urls", false, "for static files: answer /about with about.html")
	f.Func("not-found", "for static files: the site's `page` for a missing path, such as 404.html", func(text string) error {
		o.NotFound = path.Join("/", text)
		return nil
	})
	f.StringArrayVar(&o.Headers, "header", nil, "set a header of each answer, as in 'X-Frame-Options: DENY'; without a value, remove it; may be repeated")
	f.Func("login", "ask for the password of this `user`, who gets one if need be; may be repeated", func(text string) error {
		for name := range strings.SplitSeq(text, ",") { // an empty one is refused later
			o.Login = append(o.Login, strings.TrimSpace(name))
		}
		return nil
	})
	f.Func("deadline", "the `time` for which the application may be silent (default 75s)", func(text string) error {
		d, err := config.ParseDuration(text)
		if err == nil && d < time.Second {
			return errors.New("give a second or more, such as 10m")
		}
		o.Deadline = int(d / time.Second)
		return err
	})
	f.Func("max-upload", "the largest `size` of a request; for PHP with its own user, also PHP's limit", func(text string) (err error) {
		if size, err := config.ParseSize(text); err == nil && size < 1000 {
			return errors.New("give a size with its unit, such as 100MB")
		}
		o.MaxUpload, err = command.ParseSize(text)
		return err
	})
	f.Func("caddy", "Caddyfile `lines` for the site, such as \"$(cat site.caddy)\"; may be repeated", func(text string) error {
		more := lines(text)
		if len(more) == 0 || len(more) == 1 && more[0][0] == '@' && !strings.Contains(more[0], " ") {
			return errors.New(`it has no directive; give a file's text as "$(cat FILE)", and check the file's name`)
		}
		o.Caddy = append(o.Caddy, more...)
		return nil
	})
}

// target completes a bare host. Text that is no URL stays, and is refused later.
func target(text string) string {
	if !strings.Contains(text, "://") {
		text = "https://" + text
	}
	u, err := url.Parse(text)
	if err != nil {
		return text
	}
	u.Host, err = idna.ToASCII(strings.ToLower(u.Host))
	if err != nil {
		return text
	}
	return strings.TrimSuffix(u.String(), "/")
}

func lines(text string) (all []string) {
	for line := range strings.Lines(strings.TrimPrefix(text, "\ufeff")) {
		line = strings.TrimSpace(strings.ReplaceAll(line, "\t", " "))
		if line != "" {
			all = append(all, line)
		}
	}
	return all
}
