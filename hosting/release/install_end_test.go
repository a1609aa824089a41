package release

import (
	"bytes"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

// Visitors of static files wait from the last state on, so no work that grows may follow it.
func TestTheStagingDirectoryIsEmptiedBeforeTheLastState(t *testing.T) {
	r := aged(t)
	sum := r.keep(r.list(edition("b")))
	r.ok(r.Prepare(t.Context(), sum))
	watcher, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	r.ok(err)
	defer unix.Close(watcher)
	r.step = sync.OnceValue(func() error { // the first state is written by then
		_, err := unix.InotifyAddWatch(watcher, r.mount+"/apps/shop/"+stagingDir, unix.IN_CREATE|unix.IN_DELETE)
		return err
	})
	r.install(sum)
	events := make([]byte, 1<<16)
	n, err := unix.Read(watcher, events)
	r.ok(err)
	removed, written := bytes.Index(events[:n], []byte(notesFile)), bytes.Index(events[:n], []byte("state"))
	if removed < 0 || written < removed {
		t.Errorf("the notes were removed at %d of the events, and the state was begun at %d", removed, written)
	}
}
