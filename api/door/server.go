package door

import (
	"os"

	"github.com/honeyant/honeyant/meta/record"
)

// Serve tells a colony that this process works for many users, so that it is not fenced when one of
// them loses a name to another machine. A restart of the daemon forgets that.
func Serve(dir *os.File) error {
	_, err := get(dir, record.XattrServer)
	return err
}
