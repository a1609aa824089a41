// This file syncs PostgreSQL's files in parallel after a crash, since its own fsyncs would each
// wait for a commit. The server is left only syncfs, which returns at once on the mount. It must
// therefore never recover by itself: it exits, and is started anew.

package database

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strconv"

	"github.com/honeyant/honeyant/internal/fsutil"
)

// syncfsVersion is the first with recovery_init_sync_method.
const syncfsVersion = 14

var syncedArguments = []string{"-c", "recovery_init_sync_method=syncfs", "-c", "restart_after_crash=off"}

// syncAfterCrash reports whether it has done that. If not, the server does as usual.
func (e postgresEngine) syncAfterCrash(s *Server) bool {
	version, _ := strconv.Atoi(s.has) // it has only digits
	data := e.data(s)
	return version >= syncfsVersion && crashed(data) && selfContained(data) && fsutil.SyncTree(data) == nil
}

// crashed reads the state in the control file. A wrong answer would cost only time.
func crashed(data string) bool {
	const stateAt, shutDown = 16, 1
	control, _ := os.ReadFile(filepath.Join(data, "global/pg_control")) // the server reports that
	return len(control) >= stateAt+4 && binary.NativeEndian.Uint32(control[stateAt:]) != shutDown
}

// selfContained reports whether the server would follow no link in its sync.
func selfContained(data string) bool {
	for _, dir := range []string{data, filepath.Join(data, "pg_wal")} {
		if info, err := os.Lstat(dir); err != nil || !info.IsDir() {
			return false
		}
	}
	tablespaces, err := os.ReadDir(filepath.Join(data, "pg_tblspc"))
	return err == nil && len(tablespaces) == 0
}
