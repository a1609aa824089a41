// Package private says which files of a site no visitor should get. The gateway hides by its Rule,
// and commands name by it. This file knows the names with a dot, and those of files of variables,
// keys, dumps and databases.
//
// Invariant: what pages are made of is judged by its name alone, so it costs a request no read.
package private

import (
	"io"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// Dir is the directory at an application's top that is never served, whatever its flags.
const Dir = ".private"

// Always has patterns of the names that a site hides even if they are published.
var Always = []string{".git", ".hg", ".svn", ".env", ".env.*", ".htpasswd", ".user.ini", Dir}

// IsAlwaysHidden reports whether a name of a path matches Always.
func IsAlwaysHidden(p string) bool {
	return slices.ContainsFunc(strings.Split(strings.ToLower(p), "/"), func(name string) bool {
		return slices.ContainsFunc(Always, func(pattern string) bool {
			matches, _ := path.Match(pattern, name) // the patterns are valid
			return matches
		})
	})
}

// HasDot reports whether a name of a path begins with a dot. RFC 8615's directory is public.
func HasDot(p string) bool {
	for name := range strings.SplitSeq(p, "/") {
		if strings.HasPrefix(name, ".") && name != "." && name != ".." && name != ".well-known" {
			return true
		}
	}
	return false
}

func set(words string) map[string]bool {
	all := map[string]bool{}
	for word := range strings.FieldsSeq(words) {
		all[word] = true
	}
	return all
}

var (
	// packings and copies may follow the extension that tells what a file is.
	packings = set(".gz .bz2 .xz .zst .br .lz4 .zip .7z .rar .tar .tgz")
	copies   = set(".bak .backup .old .orig .save .tmp")
	// secrets are the extensions of dumps, databases and stores of keys.
	secrets = set(".sql .dump .pgdump .sqlite .sqlite3 .db .db3 .mdb .accdb .p12 .pfx .jks .keystore .kdbx .ppk .wpress")
	// toolFiles have Composer's passwords, and what PHP says of its errors.
	toolFiles = set("auth.json error_log error.log debug.log php_errors.log")

	variablesName = lazyregexp.New(`(^|\.)env(\.(local|dev|development|test|staging|prod|production))?$`)
	// sideName matches shop.db-wal, but no page such as my-journal.
	sideName = lazyregexp.New(`\.[a-z0-9]+-(wal|shm|journal)$`)
	// backupName matches db-backup and dump-2026-10-01, but neither tcpdump nor backup-1.2.
	backupName = lazyregexp.New(`^((db|database|site|full|sql|mysql|pg)[-_.]?)?(backups?|dump|db|database)([-_.]?\d{4}[-_.:t\d]*z?)?$`)
)

// fileName is the last name of a path, in lower case.
type fileName struct {
	stem   string // without packings and copies
	ext    string // of stem
	packed bool
}

func parse(p string) fileName {
	n := fileName{stem: strings.TrimRight(strings.ToLower(path.Base(p)), "~")}
	for {
		n.ext = path.Ext(n.stem)
		if !packings[n.ext] && !copies[n.ext] {
			return n
		}
		n.packed = n.packed || packings[n.ext]
		n.stem = strings.TrimSuffix(n.stem, n.ext)
	}
}

func (n fileName) isPrivate() bool {
	if assets[n.ext] {
		return false
	}
	return secrets[n.ext] || toolFiles[n.stem] || variablesName.MatchString(n.stem) || sideName.MatchString(n.stem) || n.packed && backupName.MatchString(n.stem)
}

// ByName reports whether the last name of a file's path marks it as private. It leaves dots to
// HasDot, which holds for directories too.
func ByName(p string) bool { return parse(p).isPrivate() }

// IsFile judges a regular file by its last name, and by its first bytes if that cannot tell.
func IsFile(p string, f io.ReaderAt) (bool, error) {
	n := parse(p)
	switch {
	case assets[n.ext]:
		return false, nil
	case n.isPrivate() && n.ext != ".env": // Babylon.js has textures of that extension
		return true, nil
	}
	head, err := readHead(f, headSize)
	if err != nil {
		return false, err
	}
	switch {
	case n.ext == ".env":
		return !hasPrefix(head, babylonTexture), nil
	case n.ext == ".key" && !n.packed && !isPublicKey(head):
		return true, nil
	case strings.HasSuffix(n.stem, "-journal") && hasPrefix(head, spentJournal):
		return true, nil
	case isPEM(head) || n.ext == ".pem":
		return hasPrivateKey(f)
	}
	head, err = unpack(f, head)
	return isPrivateHead(head), err
}
