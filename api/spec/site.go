// This file defines and checks a site. A site that passes Check cannot inject anything into a
// Caddyfile, and names no directory outside the colony. Each gateway checks it again, since any
// member may have written it.

package spec

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/honeyant/honeyant/internal/shell"
)

// Site is a site of the colony, or its SFTP server. The fields are the flags of `site add`.
// Directories are paths from the volume's root.
type Site struct {
	Name string `json:"name"` // see SiteName

	Root   string   `json:"root,omitempty"`
	PHP    string   `json:"php,omitempty"`
	To     []string `json:"to,omitempty"`
	Follow string   `json:"follow,omitempty"` // DIRECTORY:PORT
	Dav    string   `json:"dav,omitempty"`
	S3     string   `json:"s3,omitempty"`

	// UID is a PHP site's own user, or 0. Home is the directory that belongs to it.
	UID  uint32 `json:"uid,omitempty"`
	Home string `json:"home,omitempty"`
	// PHPUser says that a site without an own user is meant to run in the machine's FPM, and names
	// the user of that. It needs level 9.
	PHPUser string `json:"php_user,omitempty"`

	SFTP       string `json:"sftp,omitempty"`
	SFTPListen string `json:"sftp_listen,omitempty"`

	Anonymous string   `json:"anonymous,omitempty"`
	Dashboard string   `json:"dashboard,omitempty"` // "off", or ""
	Terminal  string   `json:"terminal,omitempty"`
	Admins    []string `json:"admins,omitempty"`
	Expose    []string `json:"expose,omitempty"`
	Internal  bool     `json:"internal,omitempty"`

	// Private has an effect only as PublishPrivate, which publishes the whole site.
	Private string `json:"private,omitempty"`

	Release Release `json:"release,omitzero"`

	SiteOptions
}

// LoadSite returns a stored definition with the paths of a machine that has mounted the volume at
// mount. After an error, only the name counts.
func LoadSite(key string, value []byte, mount string) (Site, error) {
	named := Site{Name: strings.TrimPrefix(key, sitePrefix)}
	var s Site
	d := json.NewDecoder(bytes.NewReader(value))
	d.DisallowUnknownFields() // a later version's may restrict what is served
	err := d.Decode(&s)
	if s.Key() == key {
		named.Name = s.Name
	}
	switch {
	case err != nil || s.Key() != key:
		return named, errors.New("its definition is damaged, or from a later version; upgrade this machine, or add the site again with --replace")
	case mount == "" && len(s.Directories()) > 0:
		return named, errors.New("the colony is not mounted; run there: honeyant mount /srv/colony")
	}
	if err := errors.Join(s.Check(), checkText(mount)); err != nil {
		return named, err
	}
	return s.At(mount), nil
}

// MapPaths returns the site with what f makes of each of its directories.
func (s Site) MapPaths(f func(string) string) Site {
	for _, dir := range []*string{&s.Root, &s.PHP, &s.Dav, &s.S3, &s.SFTP, &s.Home} {
		if *dir != "" {
			*dir = f(*dir)
		}
	}
	if i := strings.LastIndexByte(s.Follow, ':'); i > 0 {
		s.Follow = f(s.Follow[:i]) + s.Follow[i:]
	}
	return s
}

// At returns the site with the paths below a mount point.
func (s Site) At(mount string) Site {
	return s.MapPaths(func(dir string) string { return path.Join(mount, dir) })
}

// Directories returns all that the site names.
func (s Site) Directories() (dirs []string) {
	s.MapPaths(func(dir string) string {
		dirs = append(dirs, dir)
		return dir
	})
	return dirs
}

// Writable returns the directories that its users can change. Some are "".
func (s Site) Writable() []string { return []string{s.Dav, s.S3, s.SFTP} }

// HasLogins reports whether the colony's users log in there to reach its files.
func (s Site) HasLogins() bool { return s.Dav+s.S3+s.SFTP != "" }

// NeedsUsers reports whether it asks for any user's password or key.
func (s Site) NeedsUsers() bool { return s.HasLogins() || len(s.Login) > 0 }

// Check finds what cannot be meant. It looks at no machine.
func (s Site) Check() error {
	if err := s.CheckFlags(); err != nil {
		return err
	}
	for _, dir := range s.Directories() {
		if !path.IsAbs(dir) || path.Clean(dir) != dir {
			return fmt.Errorf("%q is no path from the root of the colony", dir)
		}
	}
	return errors.Join(s.checkOwnUser(), s.Release.Check())
}

// CheckFlags is Check for a site whose directories are still as they were typed.
func (s Site) CheckFlags() error {
	if name, err := SiteName(s.Name); err != nil || name != s.Name {
		return errNoName(s.Name)
	}
	for _, value := range slices.Concat(s.Directories(), s.To, s.Admins, []string{s.SFTPListen, s.Terminal}) {
		if err := checkText(value); err != nil {
			return err
		}
	}
	if (s.Name == SFTP) != (s.SFTP != "") {
		return errors.New("SFTP has no host name, and is added by itself: honeyant site add sftp --sftp DIRECTORY")
	}
	if err := s.CheckServing(); err != nil {
		return err
	}
	return s.checkForColony()
}

// checkText refuses what a Caddyfile would replace as a placeholder, or cannot spell.
func checkText(value string) error {
	if strings.ContainsAny(value, `{}\`) || strings.ContainsFunc(value, unicode.IsControl) || !utf8.ValidString(value) {
		return fmt.Errorf(`%q cannot be stored: use a name in UTF-8, without {, }, \ and control characters`, value)
	}
	return nil
}

// Kinds counts what the site serves. That must be one thing.
func (s Site) Kinds() (n int) {
	for _, said := range []bool{s.Root != "", s.PHP != "", s.Dav+s.S3 != "", len(s.To) > 0, s.Follow != "", s.Redirect != "", s.SFTP != ""} {
		if said {
			n++
		}
	}
	return n
}

// CheckServing judges what is served and how. It holds for the sites of one machine too.
func (s Site) CheckServing() error {
	followed := strings.LastIndexByte(s.Follow, ':')
	switch {
	case s.Kinds() != 1:
		return errors.New("say what to serve, with exactly one of --root, --php, --dav or --s3 DIRECTORY, --to ORIGIN, --follow DIRECTORY:PORT and --redirect ADDRESS")
	case s.Dav == "" && (s.Anonymous+s.Dashboard+s.Terminal != "" || len(s.Admins) > 0):
		return errors.New("--admin, --anonymous, --dashboard and --terminal are for --dav")
	case s.Terminal != "" && len(s.Admins) == 0:
		return errors.New("give --terminal SYSTEM-USER together with --admin NAME")
	case s.SFTP == "" && s.SFTPListen != "":
		return errors.New("--sftp-listen is for --sftp")
	case len(s.Expose) > 0 && len(s.To)+len(s.Follow+s.Redirect) > 0:
		return errors.New("--expose is for sites that serve a directory")
	case slices.Contains(s.Expose, "php") && s.Root == "":
		return errors.New("--expose php is for --root alone")
	case s.Private != "" && s.Root+s.PHP == "":
		return errors.New("--private is for --root and --php")
	case s.Private != "" && s.Private != HidePrivate && s.Private != PublishPrivate:
		return fmt.Errorf("--private %q: write hide or publish", s.Private)
	case s.Follow != "" && (followed < 1 || portOf(s.Follow[followed+1:]) == 0):
		return errors.New("--follow takes the service's directory and port, such as /srv/colony/app:8080")
	case s.Anonymous != "" && s.Anonymous != "read" && s.Anonymous != "write":
		return fmt.Errorf("--anonymous %q: write read or write, or leave it out", s.Anonymous)
	case s.RedirectsTo(s.Name):
		return fmt.Errorf("--redirect would send the visitors of %s to that site again; leave that name out", s.Name)
	}
	for _, to := range s.To {
		u, err := url.Parse(to)
		if err != nil || u.Host == "" || !slices.Contains([]string{"http", "https", "h2c"}, u.Scheme) {
			return errNoOrigin(to)
		}
		if len(u.Path) > 1 {
			return fmt.Errorf("--to %q has a path; write the origin without a path, and map paths with --caddy 'mount /a/* %s/*'", to, strings.TrimSuffix(to, "/"))
		}
	}
	return s.checkOptions()
}

func errNoOrigin(to string) error {
	return fmt.Errorf("--to %q is not an origin; write http://host:port, https://host, or h2c://host:port for gRPC", to)
}

// checkForColony refuses what only one machine could mean, or what `gateway add` has always taken.
func (s Site) checkForColony() error {
	for _, to := range s.To {
		if u, err := url.Parse(to); err != nil || u.User != nil {
			return errNoOrigin(to)
		}
	}
	for _, word := range s.Expose {
		if word != "snapshots" && word != "symlinks" && word != "php" && word != ExposeOthers {
			return fmt.Errorf("--expose takes others, php, snapshots and symlinks, not %q", word)
		}
	}
	_, listen, _ := net.SplitHostPort(s.SFTPListen)
	switch {
	case s.Terminal != "" && s.Dashboard != "":
		return errors.New("the terminal is part of the dashboard, which is off")
	case s.Internal && !s.TLS():
		return fmt.Errorf("--internal is for HTTPS, which %s does not use", s.Name)
	case s.SFTPListen != "" && portOf(listen) == 0:
		return fmt.Errorf("--sftp-listen %q has no port; write :2022", s.SFTPListen)
	case s.Dashboard != "" && s.Dashboard != "off":
		return errors.New("--dashboard takes only off: each gateway shows the dashboard of its own daemon")
	case slices.Contains(s.Admins, ""):
		return errors.New("--admin needs a name")
	}
	return nil
}

// Flags returns the flags that make the site, as a shell takes them.
func (s Site) Flags() string { return s.FlagsWith("") }

// FlagsWith is Flags for a site of one machine, which may have a users file.
func (s Site) FlagsWith(users string) string {
	var words []string
	for _, f := range [][2]string{
		{"root", s.Root}, {"php", s.PHP}, {"to", strings.Join(s.To, ",")}, {"follow", s.Follow}, {"dav", s.Dav}, {"s3", s.S3},
		{"sftp", s.SFTP}, {"sftp-listen", s.SFTPListen}, {"users", users}, {"anonymous", s.Anonymous}, {"dashboard", s.Dashboard},
		{"terminal", s.Terminal}, {"admin", strings.Join(s.Admins, ",")}, {"expose", strings.Join(s.Expose, ",")},
	} {
		if f[1] != "" {
			words = append(words, "--"+f[0], shell.Word(f[1]))
		}
	}
	if s.PHPUser != "" && s.UID == 0 {
		words = append(words, "--user", shell.Word(s.PHPUser))
	}
	if s.UID != 0 && s.Home != s.PHP {
		words = append(words, "--home", shell.Word(s.Home))
	}
	if s.Private == PublishPrivate {
		words = append(words, "--private", PublishPrivate)
	}
	if s.Internal {
		words = append(words, "--internal")
	}
	return strings.Join(append(words, s.words()...), " ")
}
