package docker

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// ServeWithoutDaemon runs in the holder between two daemons of the node in dir, until ctx ends. It
// serves only an engine that uses no volume of the colony, and answers only calls that are not
// about such a volume. The other calls wait for the next daemon in kept, beside what the last
// daemon gave to Holder. It reports whether it has served.
func ServeWithoutDaemon(ctx context.Context, dir string, kept map[string]*os.File) bool {
	if kept[socketName] == nil || len(UsedVolumes(dir)) > 0 {
		return false
	}
	ln, err := net.FileListener(kept[socketName])
	if err != nil {
		return false
	}
	holder := &shelf{files: kept}
	left := holder.copies()
	calls := newListener(ln.(*net.UnixListener), holder, left)
	calls.leaving.Store(true)
	for _, file := range left {
		_ = file.Close() // kept has a copy
	}
	server := newServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if answer, ok := introductions[r.URL.Path]; ok {
			respond(w, answer, nil)
		} else if name, ours, known := subject(dir, r); !ours && (known || anonymous.MatchString(name)) {
			respond(w, reply{}, errLeaving)
		} else {
			panic(http.ErrAbortHandler) // the next daemon answers
		}
	}))
	go server.Serve(calls)
	<-ctx.Done()
	shutDown(server)
	holder.mu.Lock()
	defer holder.mu.Unlock()
	holder.files = map[string]*os.File{} // kept is the caller's again
	return true
}

// shelf is a Holder in this process.
type shelf struct {
	mu    sync.Mutex
	files map[string]*os.File
}

func duplicate(c syscall.Conn) (*os.File, error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return nil, err
	}
	var copied int
	if failed := raw.Control(func(fd uintptr) { copied, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) }); failed != nil || err != nil {
		return nil, errors.Join(failed, err)
	}
	return os.NewFile(uintptr(copied), "kept"), nil
}

// Keep implements Holder.
func (s *shelf) Keep(name string, c syscall.Conn) error {
	file, err := duplicate(c)
	if err == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		_ = s.files[name].Close() // it may be nil
		s.files[name] = file
	}
	return err
}

// Drop implements Holder.
func (s *shelf) Drop(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_ = s.files[name].Close() // nothing is buffered
	delete(s.files, name)
}

// Away implements Holder.
func (*shelf) Away() {}

// copies leaves out what it cannot copy.
func (s *shelf) copies() map[string]*os.File {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[string]*os.File{}
	for name, file := range s.files {
		if copied, err := duplicate(file); err == nil {
			all[name] = copied
		}
	}
	return all
}
