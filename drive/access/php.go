package access

// PHP source holds passwords, and editors and backups leave copies of it under other names. A site
// that hides PHP serves no file that is source by its name, by the name that a symlink leads to, or
// by its first bytes.

import (
	"bytes"
	"context"
	"io"
	"os"
	"path"
	"regexp"

	"github.com/honeyant/honeyant/internal/private"
)

type hidePHPKey struct{}

// SiteKind tells what an archive such as a.php.zip is likely to be.
type SiteKind uint8

// The kinds of sites.
const (
	Application SiteKind = iota // a backup, with passwords
	Static                      // a download
)

// HidePHP returns a context in which a Site has no PHP source.
func HidePHP(ctx context.Context, kind SiteKind) context.Context {
	return context.WithValue(ctx, hidePHPKey{}, kind)
}

// RunsPHP reports whether a request is for a PHP site.
func RunsPHP(ctx context.Context) bool { return ctx.Value(hidePHPKey{}) == Application }

var (
	// assetName matches what pages are made of. A mirror of a PHP site has index.php.html.
	assetName = regexp.MustCompile(`(?i)\.(html?|css|m?js|json|png|jpe?g|gif|webp|avif|svg|ico|woff2?|mp[34]|webm|pdf)$`)
	// downloadName matches archives, packages, checksums and signatures, but not a.php.gz: that is
	// the source itself.
	downloadName = regexp.MustCompile(`(?i)\.(zip|7z|rar|tar(\.(gz|bz2|xz|zst|lz))?|t[gx]z|tbz2?|deb|rpm|apk|(md5|sha\d*|b2)(sums?)?(\.txt)?|asc|sig|minisig)$`)
)

// isPHP judges a regular file, which was opened as name.
func isPHP(name string, f *os.File, kind SiteKind) (bool, error) {
	asked, actual := path.Base(name), path.Base(f.Name())
	switch {
	case assetName.MatchString(actual):
		return false, nil
	case kind == Static && downloadName.MatchString(actual): // its bytes decide
	case private.IsPHPName(asked), private.IsPHPName(actual):
		return true, nil
	}
	var first [64]byte
	n, err := f.ReadAt(first[:], 0)
	if err != nil && err != io.EOF {
		return false, err
	}
	return bytes.HasPrefix(bytes.ToLower(bytes.TrimLeft(first[:n], "\ufeff \t\r\n")), []byte("<?php")), nil
}
