// This file lets a program that syncs afterwards change many names without a commit for each.

package door

import (
	"os"
	"runtime"

	"github.com/honeyant/honeyant/meta/record"
)

// BatchNames is Batch for all changes of names: also renames, new directories and exclusive
// creates. None of them may serve as a lock.
func BatchNames(dir *os.File, work func()) { batch(dir, record.XattrBatchNames, work) }

func batch(dir *os.File, request string, work func()) {
	runtime.LockOSThread()
	begun, _ := get(dir, request) // after an error each change waits
	work()
	if begun != "" {
		if _, err := get(dir, record.XattrBatchEnd); err != nil {
			return // no other goroutine may get this thread
		}
	}
	runtime.UnlockOSThread()
}
