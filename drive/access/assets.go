// This file recognises assets, such as scripts and style sheets, which an open page may request
// after a deploy has replaced them. Only the name decides. Pages, documents and source maps are not
// assets.

package access

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	code     = []string{".js", ".mjs", ".css", ".wasm"}
	fonts    = []string{".woff", ".woff2", ".ttf", ".otf"}
	pictures = []string{".png", ".jpg", ".jpeg", ".gif", ".webp", ".avif", ".svg", ".ico"}

	// suffixes may stand between a hash and the extension.
	suffixes = regexp.MustCompile(`(\.(chunk|bundle|min|module))+$`)
	// longHash is a word with a digit, as from webpack. shortHash has eight signs, as from Vite.
	longHash  = regexp.MustCompile(`(?:^|[-._~])([0-9A-Za-z]{8,})$`)
	shortHash = regexp.MustCompile(`(?:^|[-._~])([0-9A-Za-z_-]{8})$`)
	// likeHash tells a hash from a word in one case, or in camel case.
	likeHash = regexp.MustCompile(`[0-9].*[A-Za-z]|[0-9A-Z].*[0-9A-Z]`)
	// viteHash may look like a word, but begins with one of four letters.
	viteHash = regexp.MustCompile(`-[A-D][\w-]{7}$`)
	date     = regexp.MustCompile(`^(19|20)\d\d-?[01]\d`)
)

func extension(name string) string { return strings.ToLower(path.Ext(name)) }

// IsCodeAsset reports whether a path names a script or a style sheet.
func IsCodeAsset(name string) bool { return slices.Contains(code, extension(name)) }

func isPicture(name string) bool { return slices.Contains(pictures, extension(name)) }

// IsAsset reports whether a path names an asset.
func IsAsset(name string) bool {
	return IsCodeAsset(name) || isPicture(name) || slices.Contains(fonts, extension(name))
}

// IsHashedAsset reports whether a path names an asset with a hash of its contents, as builds make
// them.
func IsHashedAsset(name string) bool {
	_, hashed := withoutHash(name)
	return hashed
}

// withoutHash returns what all versions of a hashed asset have in common.
func withoutHash(name string) (common string, hashed bool) {
	if !IsAsset(name) {
		return "", false
	}
	dir, file := path.Split(name)
	stem := suffixes.ReplaceAllString(strings.TrimSuffix(file, path.Ext(file)), "")
	hash := ""
	long, short := longHash.FindStringSubmatch(stem), shortHash.FindStringSubmatch(stem)
	switch {
	case long != nil && strings.ContainsAny(long[1], "0123456789"):
		hash = long[1]
	case short != nil:
		hash = short[1]
	}
	if !likeHash.MatchString(hash) && !viteHash.MatchString(stem) || date.MatchString(hash) {
		return "", false
	}
	return dir + strings.TrimSuffix(stem, hash) + path.Ext(file), true
}
