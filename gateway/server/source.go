package server

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/drive/access"
)

// Source says where the configuration comes from: a file, or the few words that stand for one.
type Source struct {
	File    string // a Caddyfile, or JSON as Caddy reads it if its name ends in .json
	Adapter string // a Caddy adapter's name; "" goes by the file's name

	Site      []string // host names, or addresses such as :8080
	Root      string   // a directory to serve
	PHP       string   // a directory with a PHP application
	FPM       string   // its socket; "" the machine's
	Gate      string   // of an application; see spec.Gate
	AppDir    string   // its directory, without symlinks
	To        []string // origins to pass requests to
	Follow    string   // DIRECTORY:PORT: the origin is the machine that owns the directory
	Dav       string   // a directory for WebDAV clients
	Users     string   // its file of names and hashes; "" the default
	Anonymous string   // what those may do there who do not log in: read, write, "" nothing
	Internal  bool     // certificates of an authority made here, instead of ACME
	Expose    []string // snapshots, symlinks, php
	Private   string   // hide, publish or ""; see spec.Site

	S3         string // a directory of buckets
	SFTP       string // a directory for SFTP clients
	SFTPListen string // its address; "" the default

	Dashboard string   // the daemon's socket for the drive's dashboard, or off; "" the default
	Terminal  string   // the system user of the dashboard's terminal; "" for none
	Admins    []string // who may open the dashboard and its terminal

	spec.SiteOptions
}

// Validate finds what cannot be meant.
func (s Source) Validate() error {
	flags := len(s.Site) > 0 || s.Root+s.PHP != "" || len(s.To) > 0 || s.Follow+s.Dav+s.S3+s.SFTP != "" || s.IsAdjusted()
	switch {
	case s.File == "" && !flags:
		return errors.New("choose what to serve: --config FILE, --sftp DIRECTORY, or --site NAME with --root DIRECTORY, --php DIRECTORY, --dav DIRECTORY, --s3 DIRECTORY, --to ORIGIN or --follow DIRECTORY:PORT")
	case s.File != "" && flags:
		return errors.New("--config and --site, --root, --php, --dav, --s3, --sftp, --to, --follow exclude one another: put them all into the file")
	case s.File != "" && s.SFTPListen+s.Dashboard+s.Terminal != "":
		return errors.New("with --config, the settings of SFTP, dashboard and terminal belong in the file")
	case len(s.Expose) > 0 && s.Root+s.PHP+s.Dav+s.S3+s.SFTP == "":
		return errors.New("--expose is for --root, --php, --dav, --s3 and --sftp; in a Caddyfile write `expose` in the site")
	case s.Private != "" && s.Root+s.PHP == "":
		return errors.New("--private is for --root and --php; in a Caddyfile write `publish` in the site")
	case s.File != "":
		return nil
	case len(s.Site) == 0 && s.asSite("").Kinds() == 0 && !s.IsAdjusted(): // SFTP alone
	case len(s.Site) == 0:
		return errors.New("a site name is required: --site example.org (or --site :8080 for plain HTTP on that port)")
	}
	for _, site := range s.asSites() {
		if err := site.CheckServing(); err != nil {
			return err
		}
	}
	return errors.Join(directory("--root", s.Root), directory("--php", s.PHP), s.validateFrontEnds(), s.validateFollow(), s.validateExpose(), s.checkLines())
}

// asSite returns what one name serves, in the type that the colony's sites have.
func (s Source) asSite(name string) spec.Site {
	return spec.Site{
		Name: name, Root: s.Root, PHP: s.PHP, To: s.To, Follow: s.Follow, Dav: s.Dav, S3: s.S3, Anonymous: s.Anonymous, Internal: s.Internal,
		Expose: s.Expose, Private: s.Private, Dashboard: s.Dashboard, Terminal: s.Terminal, Admins: s.Admins, SiteOptions: s.SiteOptions,
	}
}

// asSites returns a site for each name, and one for SFTP.
func (s Source) asSites() (all []spec.Site) {
	for _, name := range s.Site {
		site := s.asSite(name)
		if s.SFTP == "" {
			site.SFTPListen = s.SFTPListen
		} else if len(site.Claims()) == 0 { // --expose is for SFTP then
			site.Expose = nil
		}
		all = append(all, site)
	}
	if s.SFTP == "" {
		return all
	}
	sftp := spec.Site{Name: spec.SFTP, Expose: s.Expose}
	if len(s.Site) == 0 {
		sftp = s.asSite(spec.SFTP)
	}
	sftp.SFTP, sftp.SFTPListen = s.SFTP, s.SFTPListen
	return append(all, sftp)
}

func directory(flag, path string) error {
	if path == "" {
		return nil
	}
	info, err := os.Stat(path)
	if err != nil {
		return fmt.Errorf("%s: %w", flag, err)
	}
	if !info.IsDir() {
		return fmt.Errorf("%s %s is not a directory", flag, path)
	}
	return nil
}

// Name returns how messages call the configuration.
func (s Source) Name() string {
	if s.File != "" {
		return s.File
	}
	return "command line"
}

// maxConfig has room for thousands of sites. Caddy takes minutes to adapt much more.
const maxConfig = 2 << 20

// Text returns the configuration as its author would have written it.
func (s Source) Text() ([]byte, error) {
	if s.File != "" {
		if info, err := os.Stat(s.File); err == nil && info.Size() > maxConfig {
			return nil, fmt.Errorf("%s is larger than %d MiB, the limit for a configuration", s.File, maxConfig>>20)
		}
		access.Protect(s.File)
		return os.ReadFile(s.File)
	}
	for _, dir := range []*string{&s.Root, &s.PHP, &s.Dav, &s.S3, &s.SFTP} {
		if *dir == "" {
			continue
		}
		var err error
		if *dir, err = filepath.Abs(*dir); err != nil {
			return nil, err
		}
	}
	var b strings.Builder
	if s.SFTP != "" {
		b.WriteString("{\n" + s.frontEnd("sftp", s.SFTP, option("listen", s.SFTPListen), s.expose()) + "}\n")
	}
	if len(s.Site) == 0 {
		return []byte(b.String()), nil
	}
	for i, site := range s.Site {
		if i > 0 {
			b.WriteString(", ")
		}
		b.WriteString(quote(site))
	}
	b.WriteString(" {\n")
	if s.Internal {
		b.WriteString("\ttls internal\n")
	}
	if s.Gate != "" {
		b.WriteString("\trelease * " + quote(s.Gate) + "\n")
	}
	b.WriteString(strings.TrimPrefix(s.expose(), "\t"))
	switch {
	case s.Root+s.PHP != "":
		b.WriteString(s.fileRules() + s.files())
	case s.Dav+s.S3 != "":
		b.WriteString(s.siteFrontEnds())
	case s.Follow != "":
		b.WriteString(s.follow())
	case s.Redirect != "":
		b.WriteString(s.redirect())
	default:
		b.WriteString("\treverse_proxy")
		for _, to := range s.To {
			b.WriteString(" " + quote(strings.TrimSuffix(to, "/")))
		}
		b.WriteString("\n")
	}
	b.WriteString(s.options() + "}\n")
	return []byte(b.String()), nil
}

// quote makes one token of a Caddyfile out of anything.
func quote(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", " ").Replace(text) + `"`
}
