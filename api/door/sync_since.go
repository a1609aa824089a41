package door

// The gateway answers for programs that never call fsync. See record.XattrSyncMark.

import (
	"os"

	"github.com/honeyant/honeyant/meta/record"
)

// Mark names the present moment on dir's colony. It is "" outside a colony.
func Mark(dir *os.File) (string, error) { return get(dir, record.XattrSyncMark) }

// SyncSince makes durable what programs on this machine have written and closed since the mark.
func SyncSince(dir *os.File, mark string) error {
	if mark == "" {
		return nil
	}
	_, err := get(dir, record.XattrSyncSince+mark)
	return err
}
