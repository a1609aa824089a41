package server

// The directives behind --root and --php. Only --root with --expose php serves PHP source.

import (
	"context"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/internal/private"
)

// filesBlock takes a directory, and a directive that runs or hides PHP.
const filesBlock = "\troot * %s\n\tencode\n\t%s\n\tfile_server\n"

// fileRules returns the lines that hold for every file server of the site.
func (s Source) fileRules() (lines string) {
	for _, published := range s.asSite("").Rule().Published {
		lines += "\tpublish * " + quote(published) + "\n"
	}
	if s.AppDir != "" {
		lines += "\tapp_dir * " + quote(s.AppDir) + "\n"
	}
	return lines
}

// HiddenNote names some of the files that a site hides, or is "".
func (a Addition) HiddenNote(ctx context.Context) string {
	if a.Root+a.PHP == "" {
		return ""
	}
	return private.Note(private.SurveyDir(ctx, a.Root+a.PHP, Source(a).asSite("").Rule()))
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
	if slices.Contains(s.Expose, "php") {
		return fmt.Sprintf(filesBlock, quote(s.Root), "# PHP source is served")
	}
	return fmt.Sprintf(filesBlock, quote(s.Root), "hide_php")
}

func (s Source) validateExpose() error {
	return new(access.Expose).Add(s.Expose...)
}
