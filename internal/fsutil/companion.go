// This file names the side files of a database, such as SQLite's journal and write-ahead log.

package fsutil

import "strings"

// What SQLite appends to the name of a database.
const (
	RollbackSuffix = "-journal" // made for each transaction, which commits by deleting it
	WALSuffix      = "-wal"
	IndexSuffix    = "-shm" // of the WAL; it has no data of its own
)

// CompanionSuffixes lists them all.
var CompanionSuffixes = []string{RollbackSuffix, WALSuffix, IndexSuffix}

// DatabaseOf returns the name or path of the file that name is a companion of, by the given suffix.
func DatabaseOf(name, suffix string) (string, bool) {
	db, ok := strings.CutSuffix(name, suffix)
	return db, ok && db != "" && !strings.HasSuffix(db, "/")
}
