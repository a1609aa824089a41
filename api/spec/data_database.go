// This file recognises a database by its contents, or by a file name that its server fixes. A
// file's extension alone never decides.

package spec

import (
	"bytes"
	"unicode/utf8"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// signatures are in the first bytes of a database or of its log. An encrypted SQLite has only those
// of its logs.
var signatures = []struct {
	at   int
	text string
}{
	{0, "SQLite format 3\x00"},
	{0, "\x37\x7f\x06\x82"}, {0, "\x37\x7f\x06\x83"}, // its write-ahead log
	{0, "\xd9\xd5\x05\xf9\x20\xa1\x63\xd7"}, // its rollback journal
	{8, "DUCK"},
	{16, "\xed\xda\x0c\xed"}, // Bolt
	{0, "REDIS00"},
}

// SignatureBytes is how much of a file HasDatabaseSignature needs.
const SignatureBytes = 20

// markers are files by which a server knows its directory: those of PostgreSQL, MySQL and MariaDB,
// MongoDB, LMDB, Redis, and LevelDB with its heirs.
var markers = lazyregexp.New(`^(PG_VERSION|ibdata1|WiredTiger\.turtle|lock\.mdb|appendonly\.aof\.manifest|MANIFEST-\d{6})$`)

// IsDatabaseMarker reports whether a file's name shows that its directory is a database.
func IsDatabaseMarker(name string) bool { return markers.MatchString(name) }

// HasDatabaseSignature judges the first bytes of a file.
func HasDatabaseSignature(first []byte) bool {
	isText := !bytes.ContainsFunc(first, func(r rune) bool { return r == 0 || r == utf8.RuneError })
	for _, s := range signatures {
		if !isText && len(first) > s.at && bytes.HasPrefix(first[s.at:], []byte(s.text)) {
			return true
		}
	}
	return false
}
