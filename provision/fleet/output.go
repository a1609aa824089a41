// This file separates a remote command's output from that of login scripts. The shell prints a
// marker first, and exactly the bytes after the first marker are passed on.

package fleet

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
)

const (
	// outputMarker has no line end, which a terminal would change.
	outputMarker = "honeyant-output-begins:"
	// markedCommand has the marker in two parts, in case a login script prints its command.
	markedCommand = `printf 'honeyant-%s:' output-begins && exec "$@"`
	// maxLoginText is how much of the text before the marker is kept for an error.
	maxLoginText = 4 << 10
)

// commandFor returns markedCommand. If output and errors go to one file, as in a log, it joins them
// on the machine, because ssh lets one stream overtake the other.
func commandFor(out, errs *os.File) string {
	a, errA := out.Stat()
	b, errB := errs.Stat()
	if errA == nil && errB == nil && os.SameFile(a, b) {
		return markedCommand + " 2>&1"
	}
	return markedCommand
}

// afterMarker is a writer that holds back what a login prints.
type afterMarker struct {
	to    io.Writer
	begun bool
	login []byte // the end of what came before the marker
}

func (w *afterMarker) Write(b []byte) (int, error) {
	if w.begun {
		return w.to.Write(b)
	}
	w.login = append(w.login, b...)
	_, output, found := bytes.Cut(w.login, []byte(outputMarker))
	if !found {
		w.login = w.login[max(0, len(w.login)-maxLoginText):]
		return len(b), nil
	}
	w.begun = true
	_, err := w.to.Write(output)
	return len(b), err
}

// run returns how ssh has ended, and why its output could not be written. It waits for a slow
// reader as long as ctx lasts: a deadline would cut a dump short.
func (w *afterMarker) run(ctx context.Context, ssh *exec.Cmd) (ended, unwritten error) {
	from, to, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer from.Close()
	ssh.Stdout = to
	brokenPipe := make(chan os.Signal, 1) // by default it would end this process, and leave ssh
	signal.Notify(brokenPipe, syscall.SIGPIPE)
	defer signal.Stop(brokenPipe)
	err = ssh.Start()
	to.Close()
	if err != nil {
		return err, nil
	}
	copied := make(chan error, 1)
	go func() {
		_, err := io.Copy(w, from)
		from.Close() // ssh then tells the command that nobody reads
		copied <- err
	}()
	ended = ssh.Wait()
	select {
	case <-ctx.Done():
		return ended, context.Canceled
	case unwritten = <-copied:
	}
	if errors.Is(unwritten, syscall.EPIPE) { // a reader such as head has had enough
		return ended, nil
	}
	return ended, unwritten
}
