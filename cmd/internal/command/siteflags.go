// This file has the flags that adjust a site, for `site add` and `gateway add` alike.
// It only reads what was typed. spec.Site judges the result.

package command

import (
	"errors"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"golang.org/x/net/idna"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/config"
)

// KeepSiteHelp tells in a command's help how its flags change a site.
const KeepSiteHelp = "A flag that is left out keeps its value. To remove one, write it as in --login '', --internal=false or --caddy " + spec.NoLines + "."

// NamedSiteFlags returns the flags that a command was given.
func NamedSiteFlags(f *pflag.FlagSet) (named spec.Named) {
	f.Visit(func(flag *pflag.Flag) { named = append(named, flag.Name) })
	return named
}

// NamedSiteOptions is Named for only --internal and the flags of Define.
func NamedSiteOptions(f *pflag.FlagSet) spec.Named {
	var options pflag.FlagSet
	DefineSiteFlags(&options, new(spec.SiteOptions))
	return slices.DeleteFunc(NamedSiteFlags(f), func(flag string) bool { return flag != "internal" && options.Lookup(flag) == nil })
}

// orNone lets an empty text remove a flag's value.
func orNone[T any](value *T, parse func(text string) (T, error)) func(string) error {
	return func(text string) (err error) {
		var none T
		*value = none
		if text != "" {
			*value, err = parse(text)
		}
		return err
	}
}

// DefineSiteFlags adds the flags to a command.
func DefineSiteFlags(f *pflag.FlagSet, o *spec.SiteOptions) {
	f.Func("redirect", "send visitors to this `address`, with their path, such as from www to example.org", orNone(&o.Redirect, func(text string) (string, error) {
		return target(text), nil
	}))
	f.BoolVar(&o.SPA, "spa", false, "for static files: answer a missing path with /index.html, as a single-page application needs")
	f.BoolVar(&o.CleanURLs, "clean-urls", false, "for static files: answer /about with about.html")
	f.Func("not-found", "for static files: the site's `page` for a missing path, such as 404.html", orNone(&o.NotFound, func(text string) (string, error) {
		return path.Join("/", text), nil
	}))
	f.Func("publish", "for static files and PHP: also serve this `path` of the site, such as a directory of downloads; may be repeated, and '' drops the earlier ones", func(text string) error {
		if text != "" {
			text = path.Clean(text)
		}
		o.Publish = append(o.Publish, text)
		return nil
	})
	f.StringArrayVar(&o.Headers, "header", nil, "set a header of each answer, as in 'X-Frame-Options: DENY'; without a value, remove it; may be repeated, and '' drops the earlier ones")
	f.Func("login", "ask for the password of this `user`, who gets one if need be; may be repeated, and '' removes the login", func(text string) error {
		for name := range strings.SplitSeq(text, ",") { // an empty one beside others is refused later
			o.Login = append(o.Login, strings.TrimSpace(name))
		}
		return nil
	})
	f.Func("deadline", "the `time` for which the application may be silent (default 75s)", orNone(&o.Deadline, func(text string) (int, error) {
		d, err := config.ParseDuration(text)
		if err == nil && d < time.Second {
			return 0, errors.New("give a second or more, such as 10m")
		}
		return int(d / time.Second), err
	}))
	f.Func("max-upload", "the largest `size` of a request; for PHP with its own user, also PHP's limit", orNone(&o.MaxUpload, func(text string) (int64, error) {
		if size, err := config.ParseSize(text); err == nil && size < 1000 {
			return 0, errors.New("give a size with its unit, such as 100MB")
		}
		return ParseSize(text)
	}))
	f.Func("caddy", "Caddyfile `lines` for the site, such as \"$(cat site.caddy)\"; may be repeated, and none drops the earlier ones", func(text string) error {
		more := lines(text)
		if len(more) == 0 || len(more) == 1 && more[0][0] == '@' && !strings.Contains(more[0], " ") {
			return errors.New(`it has no directive; give a file's text as "$(cat FILE)", and check the file's name. To remove all lines, write --caddy none`)
		}
		o.Caddy = append(o.Caddy, more...)
		return nil
	})
}

// DefinePrivate adds --private. Its value hide is the default, and publish means `--publish .`.
func DefinePrivate(f *pflag.FlagSet, value *string) {
	f.StringVar(value, "private", "", "publish: serve all files, as --publish . does; hide: undo that")
	f.Lookup("private").Hidden = true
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
