// This file decides which files may be users' uploads, and so may be downloaded whatever their
// kind. A file at the top of a site, or among backups, logs or libraries, never is.

package private

import (
	"path"
	"strings"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

var (
	// uploadFolders have the usual names, and those of Laravel, Drupal and MediaWiki.
	uploadFolders = lazyregexp.New(`(^|/)(uploads?|attachments|blogs\.dir|fileadmin|storage/app/public|sites/[^/]+/files|images/[0-9a-f]/[0-9a-f]{2})/`)
	otherFolders  = lazyregexp.New(`(^|/)([^/]*backup[^/]*|updraft|wp-snapshots|([^/]*[-_])?logs?|cache|tmp|temp|sessions|config|vendor|node_modules)/`)
	phpSource     = lazyregexp.New(`(?i)\.(php\d*|phps|phtml|pht)($|[^a-z0-9])`)
	// ownKinds are what an application writes for itself: settings, state, logs and code.
	ownKinds = set(`.yml .yaml .ini .toml .conf .cfg .config .neon .properties .json .xml .md .txt .lock .log .pid .cache .dat .ser
		.inc .tpl .twig .sh .py .rb .pl .bak .backup .old .orig .save .tmp .swp`)
)

// IsPHPName also matches a.php~, a.php.bak, a.php.gz and .a.php.swp.
func IsPHPName(name string) bool { return phpSource.MatchString(name) }

// InUploadFolder reports whether a file is an upload by its place, whoever has put it there.
func InUploadFolder(p string) bool {
	p = strings.ToLower(p)
	return uploadFolders.MatchString(p) && !otherFolders.MatchString(p)
}

// MayBeUpload reports whether a file elsewhere is an upload, unless a release has brought it.
func MayBeUpload(p string) bool {
	p, _ = decoded(p)
	ext := path.Ext(p)
	isOwn := ext == "" || ownKinds[ext] || strings.HasSuffix(p, "~") || IsPHPName(path.Base(p))
	return strings.Contains(p, "/") && !isOwn && !assets[ext] && !otherFolders.MatchString(p) && !InUploadFolder(p)
}
