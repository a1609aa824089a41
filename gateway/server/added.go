package server

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/caddyserver/caddy/v2/caddyconfig/caddyfile"
	"github.com/caddyserver/caddy/v2/caddyconfig/httpcaddyfile"
	"golang.org/x/net/idna"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/gateway"
)

// Addition is a site, or the SFTP server, that a gateway serves besides its Caddyfile. The fields
// are those of Source.
type Addition struct {
	File    string `json:"-"`
	Adapter string `json:"-"`

	Site      []string `json:"site,omitempty"`
	Root      string   `json:"root,omitempty"`
	PHP       string   `json:"php,omitempty"`
	FPM       string   `json:"-"`
	Gate      string   `json:"-"`
	AppDir    string   `json:"-"`
	To        []string `json:"to,omitempty"`
	Follow    string   `json:"follow,omitempty"`
	Dav       string   `json:"dav,omitempty"`
	Users     string   `json:"users,omitempty"`
	Anonymous string   `json:"anonymous,omitempty"`
	Internal  bool     `json:"internal,omitempty"`
	Expose    []string `json:"expose,omitempty"`
	Private   string   `json:"private,omitempty"`

	S3         string `json:"s3,omitempty"`
	SFTP       string `json:"sftp,omitempty"`
	SFTPListen string `json:"sftp_listen,omitempty"`

	Dashboard string   `json:"dashboard,omitempty"`
	Terminal  string   `json:"terminal,omitempty"`
	Admins    []string `json:"admins,omitempty"`

	spec.SiteOptions
}

// sftpName stands for the SFTP server among the names of sites.
const sftpName = "sftp"

// siteName matches a host, a port or both.
var siteName = regexp.MustCompile(`^(?i:https?://)?(\*\.)?([\pL\d_][\pL\d_.-]*|\[[\da-fA-F:.]+\])?(:\d+)?$`)

// Additions turns flags into what is stored: a site, the SFTP server, or both.
func (s Source) Additions() (all []Addition, err error) {
	if err := s.Validate(); err != nil {
		return nil, err
	}
	for _, path := range []*string{&s.Root, &s.PHP, &s.Dav, &s.S3, &s.SFTP, &s.Users} {
		if *path == "" {
			continue
		}
		if *path, err = filepath.Abs(*path); err != nil {
			return nil, err
		}
	}
	values := []string{s.Root, s.PHP, s.Follow, s.Dav, s.S3, s.SFTP, s.Users, s.SFTPListen, s.Anonymous, s.Dashboard, s.Terminal}
	for _, value := range slices.Concat(values, s.To, s.Admins) {
		// A Caddyfile would replace the first as a placeholder, and cannot spell the others.
		if strings.ContainsAny(value, `{\`) || strings.ContainsFunc(value, unicode.IsControl) {
			return nil, fmt.Errorf(`%q cannot be stored: use a name without {, \ and control characters`, value)
		}
	}
	s.Site = slices.Clone(s.Site)
	for i, site := range s.Site {
		if spelled, err := spec.SiteName(site); err == nil && !siteName.MatchString(site) && !isASCII(site) {
			site, s.Site[i] = spelled, spelled
		}
		at, err := httpcaddyfile.ParseAddress(site)
		if err != nil || !siteName.MatchString(site) || at.Host+at.Port == "" || site == "import" || strings.EqualFold(site, sftpName) {
			return nil, fmt.Errorf("--site %q is no name of a site; write example.org, 10.0.0.5, example.org:8443 or :8080", site)
		}
	}
	if err := s.CheckNames(); err != nil {
		return nil, err
	}
	if len(s.Site) > 0 {
		site := Addition(s)
		site.SFTP, site.SFTPListen = "", ""
		if site.Dav+site.S3 == "" && len(site.Login) == 0 {
			site.Users = ""
		}
		all = append(all, site)
	}
	if s.SFTP != "" {
		all = append(all, Addition{SFTP: s.SFTP, SFTPListen: s.SFTPListen, Users: s.Users, Expose: s.Expose})
	}
	return all, nil
}

// CheckNames refuses a typed name that can never get a certificate. Stored ones are not checked.
func (s Source) CheckNames() error {
	for _, name := range s.Site {
		if err := (spec.Site{Name: name, Internal: s.Internal}).CheckCertifiable(); err != nil {
			return err
		}
	}
	return nil
}

func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxASCII })
}

// Names returns the names of the site, or "sftp".
func (a Addition) Names() []string {
	if a.SFTP != "" {
		return []string{sftpName}
	}
	return a.Site
}

// Flags returns the flags that make it, except --site, as a shell takes them.
func (a Addition) Flags() string {
	site := Source(a).asSite("")
	site.SFTP, site.SFTPListen = a.SFTP, a.SFTPListen
	return site.FlagsWith(a.Users)
}

// Has reports whether name is one of its names, however that is spelled.
func (a Addition) Has(name string) bool {
	return slices.ContainsFunc(a.Names(), func(own string) bool { return sameSite(own, name) })
}

// Without returns the additions less one name. A site stays as long as it has other names.
func Without(all []Addition, name string) (rest []Addition) {
	for _, a := range all {
		if a.Has(name) {
			a.Site = slices.DeleteFunc(slices.Clone(a.Site), func(own string) bool { return sameSite(own, name) })
			if len(a.Site) == 0 {
				continue
			}
		}
		rest = append(rest, a)
	}
	return rest
}

func sameSite(a, b string) bool {
	key := func(name string) string {
		at, err := httpcaddyfile.ParseAddress(name)
		if at = at.Normalize(); err != nil {
			return name
		}
		host, _ := idna.ToASCII(at.Host) // it returns what it could convert
		return host + ":" + cmp.Or(at.Port, map[string]string{"http": "80"}[at.Scheme], "443") + strings.TrimSuffix(at.Path, "/")
	}
	return key(a) == key(b)
}

// appendSites puts the added sites after the text of a Caddyfile, whose lines keep their numbers.
func appendSites(file string, text []byte, added []Addition) ([]byte, error) {
	if added != nil && len(text) == 0 {
		text = []byte("\n") // Caddy refuses a file without a byte
	}
	if added = Without(added, sftpName); len(added) == 0 {
		return text, nil
	}
	blocks, err := caddyfile.Parse(file, text)
	if err != nil {
		return nil, err
	}
	for _, block := range blocks {
		for _, key := range block.Keys {
			switch {
			case block.IsNamedRoute:
			case !block.HasBraces:
				return nil, fmt.Errorf("%s:%d: put the lines of this site in { }, so that there can be others", key.File, key.Line)
			case slices.ContainsFunc(added, func(a Addition) bool { return a.Has(key.Text) }):
				return nil, fmt.Errorf("%s:%d: %s cannot be both in this file and added with `honeyant gateway add`", key.File, key.Line, key.Text)
			}
		}
	}
	for _, a := range added {
		site, err := Source(a).Text()
		if err != nil {
			return nil, err
		}
		text = slices.Concat(text, []byte("\n\n"), site)
	}
	return text, nil
}

// mergeSFTP puts an added SFTP server into the adapted Caddyfile. As text it would belong in the
// middle, among the global options.
func mergeSFTP(file string, config []byte, added []Addition) ([]byte, error) {
	i := slices.IndexFunc(added, func(a Addition) bool { return a.SFTP != "" })
	if i < 0 {
		return config, nil
	}
	alone, _, err := Source(added[i]).read()
	if err != nil {
		return nil, err
	}
	var root, other map[string]any
	if err := errors.Join(json.Unmarshal(config, &root), json.Unmarshal(alone, &other)); err != nil {
		return nil, err
	}
	apps := object(root, "apps")
	if apps[gateway.SFTPApp] != nil {
		return nil, fmt.Errorf("SFTP cannot be both in %s and added with `honeyant gateway add`", file)
	}
	apps[gateway.SFTPApp], root["apps"] = object(other, "apps")[gateway.SFTPApp], apps
	return json.Marshal(root)
}
