// Package companion names the files that decide how the database beside them reads.
package companion

import "strings"

// What SQLite appends to the name of a database.
const (
	Rollback = "-journal" // made for each transaction, which commits by deleting it
	WAL      = "-wal"
	Index    = "-shm" // of the WAL; it has no data of its own
)

// Suffixes lists them all.
var Suffixes = []string{Rollback, WAL, Index}

// Database returns the name or path of the file that name is a companion of, by the given suffix.
func Database(name, suffix string) (string, bool) {
	db, ok := strings.CutSuffix(name, suffix)
	return db, ok && db != "" && !strings.HasSuffix(db, "/")
}
