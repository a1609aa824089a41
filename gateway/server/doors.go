package server

import (
	"errors"
	"fmt"
	"os/user"
	"strings"

	"github.com/caddyserver/caddy/v2/caddyconfig/httpcaddyfile"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/gateway"
)

// validateFrontEnds checks what the drive, S3 and SFTP need of this machine.
func (s Source) validateFrontEnds() error {
	if s.Dav+s.S3+s.SFTP == "" && len(s.Login) == 0 && s.Users != "" {
		return errors.New("--user and --users are for --dav, --s3 and --sftp")
	}
	if err := systemUser(s.Terminal); err != nil {
		return err
	}
	return errors.Join(directory("--dav", s.Dav), directory("--s3", s.S3), directory("--sftp", s.SFTP))
}

// systemUser checks the user of a terminal, if there is one.
func systemUser(name string) error {
	if name == "" {
		return nil
	}
	if _, err := user.Lookup(name); err != nil {
		return fmt.Errorf("--terminal: this machine has no user %q; name one, such as root", name)
	}
	return nil
}

// frontEnd returns a directive with a directory and options, or "" without a directory.
func (s Source) frontEnd(name, dir string, options ...string) string {
	if dir == "" {
		return ""
	}
	return fmt.Sprintf("\t%s %s {\n%s%s\t}\n", name, quote(dir), option("users", s.Users), strings.Join(options, ""))
}

// option returns a line of a directive's block, or "" if its first value is empty.
func option(name, first string, more ...string) string {
	if first == "" {
		return ""
	}
	for _, value := range append([]string{first}, more...) {
		name += " " + quote(value)
	}
	return "\t\t" + name + "\n"
}

// expose returns the line for --expose, or "".
func (s Source) expose() string {
	words := s.Expose
	if len(words) == 0 {
		return ""
	}
	return option("expose", words[0], words[1:]...)
}

// domains returns the lines by which the star of a site such as *.example.org names a bucket.
func (s Source) domains() (lines string) {
	for _, site := range s.Site {
		address, err := httpcaddyfile.ParseAddress(site)
		if domain, starred := strings.CutPrefix(address.Host, "*."); err == nil && starred && !strings.Contains(domain, "*") {
			lines += option("domain", domain)
		}
	}
	return lines
}

// siteIDs returns the lines that tell a directive with users' names which site it guards.
func (s Source) siteIDs() (lines string) {
	for _, site := range s.Site {
		lines += option("site", spec.SiteID(site))
	}
	return lines
}

// siteFrontEnds returns the directives of S3 and the drive, which can share a site.
func (s Source) siteFrontEnds() string {
	if s.Dav == "" {
		return s.frontEnd("s3", s.S3, s.domains())
	}
	admins := ""
	if len(s.Admins) > 0 {
		admins = option("admins", s.Admins[0], s.Admins[1:]...)
	}
	if s.Terminal != "" {
		admins = fmt.Sprintf("\t\tterminal %s {\n\t%s\t\t}\n", quote(s.Terminal), admins)
	}
	if admins != "" {
		admins += s.siteIDs()
	}
	return s.frontEnd("s3", s.S3, s.domains(), "\t\tpass_unsigned\n") + s.frontEnd("dav", s.Dav, option("anonymous", s.Anonymous), option("dashboard", s.Dashboard), admins)
}

// finishSFTP lets SFTP listen on a socket that is handed on in an upgrade.
func finishSFTP(root map[string]any) {
	app := object(object(root, "apps"), gateway.SFTPApp)
	if address, ok := app["listen"].(string); ok && !strings.Contains(address, "/") {
		app["listen"] = network + "/" + address
	}
}
