package docker

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/internal/wait"
)

// standInLooks is how often a stand-in checks whether it is still needed.
const standInLooks = 500 * time.Millisecond

// StandIn answers for the driver of the node in dir, from its names. An engine never forgets a
// driver, and waits 15 s whenever one does not answer. It returns when the engine below run ends,
// when a daemon offers the driver again, or when ctx ends.
func StandIn(ctx context.Context, dir, run string) error {
	engine, path := runningEngine(run), filepath.Join(run, pluginSocket)
	if engine == 0 || !canStandIn(dir) {
		return nil
	}
	removeDead(path)
	ln, own, err := listenAt(path, ".2", unix.RENAME_NOREPLACE)
	if errors.Is(err, os.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}
	server := newServer(standIn{dir, UsedVolumes(dir)})
	go server.Serve(ln)
	defer server.Close()
	for {
		needed := wait.For(ctx, standInLooks) == nil && runningEngine(run) == engine
		if now, err := os.Lstat(path); err != nil || !os.SameFile(own, now) {
			return nil
		}
		if !needed {
			return os.Remove(path)
		}
	}
}

// canStandIn reports whether the node in dir knows enough. Otherwise an engine with volumes had
// better wait: the daemon may come back.
func canStandIn(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, namesFile))
	return err == nil || len(UsedVolumes(dir)) == 0
}

// standIn refuses every call, except where the engine would take that for "no such volume".
type standIn struct {
	dir  string
	used []string
}

// ServeHTTP implements http.Handler.
func (s standIn) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch name, ours, _ := subject(s.dir, r); {
	case ours || slices.Contains(s.used, name):
		respond(w, reply{Volume: describe(volumes.Volume{Name: name})}, nil)
	case r.URL.Path == getCall && name == "" && len(s.used) > 0: // a repeated call has no body
		panic(http.ErrAbortHandler)
	case r.URL.Path == listCall && len(s.used) == 0:
		respond(w, reply{}, nil)
	default: // also to Activate, so that no other engine loads the driver
		respond(w, reply{}, errStopped)
	}
}

// removeDead removes the socket that a holder has let go. It leaves one that a daemon has just put
// in its place.
func removeDead(path string) {
	if aside := path + ".3"; refuses(path) && os.Rename(path, aside) == nil {
		if !refuses(aside) {
			_ = os.Link(aside, path) // if it fails, the daemon listens again
		}
		_ = os.Remove(aside) // the next rename replaces it
	}
}

func refuses(socket string) bool {
	conn, err := net.Dial("unix", socket)
	if err == nil {
		_ = conn.Close() // nothing is written
	}
	return errors.Is(err, unix.ECONNREFUSED)
}
