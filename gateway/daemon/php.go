package daemon

// The directives behind --root and --php. Only --root with --expose php serves PHP source.

import (
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/gateway/internal/access"
	"github.com/honeyant/honeyant/internal/host/private"
	"github.com/honeyant/honeyant/internal/hosting"
)

// exposePHP is the word of --expose that leaves hide_php out. A Caddyfile has no need of it.
const exposePHP = "php"

// filesBlock takes a directory and a directive that hides PHP.
var filesBlock = `	root * %s
	encode
	%s
	file_server {
		hide ` + strings.Join(private.Always, " ") + `
	}
`

// fileRules returns the lines that hold for every file server of the site.
func (s Source) fileRules() (lines string) {
	if s.Private == hosting.HidePrivate {
		lines += "\thide_private\n"
	}
	if s.AppDir != "" {
		lines += "\tapp_dir * " + quote(s.AppDir) + "\n"
	}
	return lines
}

func (s Source) files() string {
	if s.FPM != "" { // the site's own, so its limits reach no other
		php := "php " + quote(s.PHP) + " " + quote(s.FPM)
		if s.MaxUpload != 0 {
			php += fmt.Sprintf(" {\n\t\tuploads %d\n\t}", s.MaxUpload)
		}
		return fmt.Sprintf(filesBlock, quote(s.PHP), php)
	}
	if s.PHP != "" {
		return fmt.Sprintf(filesBlock, quote(s.PHP), "php "+quote(s.PHP))
	}
	if slices.Contains(s.Expose, exposePHP) {
		return fmt.Sprintf(filesBlock, quote(s.Root), "# PHP source is served")
	}
	return fmt.Sprintf(filesBlock, quote(s.Root), "hide_php")
}

// exposeWords returns the words of --expose that the directive takes.
func (s Source) exposeWords() []string {
	return slices.DeleteFunc(slices.Clone(s.Expose), func(word string) bool { return word == exposePHP })
}

func (s Source) validateExpose() error {
	return new(access.Expose).Add(s.exposeWords()...)
}
