// A database keeps its newest rows in a side file, so its main file can look untouched for weeks.
//
// Invariant: contents tell a database, never the ending of a name.

package release

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"regexp"
	"syscall"
	"unicode/utf8"

	"github.com/honeyant/honeyant/internal/hosting"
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

const signatureBytes = 20

// markers are files by which a server knows its directory: those of PostgreSQL, MySQL and MariaDB,
// MongoDB, LMDB, Redis, and LevelDB with its heirs.
var markers = regexp.MustCompile(`^(PG_VERSION|ibdata1|WiredTiger\.turtle|lock\.mdb|appendonly\.aof\.manifest|MANIFEST-\d{6})$`)

// listing is what the names in a directory tell.
type listing struct {
	sides      map[string][]string // by their main file
	isDatabase bool
	isEmpty    bool
}

// list reads a directory in pieces, since it may have a million uploads.
func list(root *os.Root, dir string) (listing, error) {
	const piece = 4096
	l := listing{sides: map[string][]string{}, isEmpty: true}
	d, err := root.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return l, nil
	}
	if err != nil {
		return l, err
	}
	defer d.Close()
	for err == nil {
		var names []string
		names, err = d.Readdirnames(piece)
		for _, name := range names {
			l.isEmpty = false
			l.isDatabase = l.isDatabase || markers.MatchString(name)
			if main := hosting.MainFileOf(name); main != name {
				main = path.Join(dir, main)
				l.sides[main] = append(l.sides[main], path.Join(dir, name))
			}
		}
	}
	if err == io.EOF {
		err = nil
	}
	return l, err
}

// hasSignature follows no link: one to a database is a part of the code.
func hasSignature(root *os.Root, name string) (bool, error) {
	first, err := head(root, name, signatureBytes)
	isText := !bytes.ContainsFunc(first, func(r rune) bool { return r == 0 || r == utf8.RuneError })
	for _, s := range signatures {
		if !isText && len(first) > s.at && bytes.HasPrefix(first[s.at:], []byte(s.text)) {
			return true, nil
		}
	}
	return false, err
}

// head returns the first bytes of a regular file, and none of anything else.
func head(root *os.Root, name string, size int) ([]byte, error) {
	info, err := root.Lstat(name)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || err == nil && !info.Mode().IsRegular() {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	f, err := openRegular(root, name)
	if errors.Is(err, fs.ErrNotExist) { // a journal comes and goes
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, int64(size)))
}
