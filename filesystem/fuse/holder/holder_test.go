package holder

import (
	"context"
	"io"
	"log/slog"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

const testDeadline = 30 * time.Second

// running is a holder in this process.
type running struct {
	quit    chan os.Signal
	done    chan error
	aborted atomic.Int32
	interim chan map[string]*os.File // to Meanwhile
	ends    chan error               // why that ended
}

func serve(t *testing.T, dir string) *running { return serveFor(t, dir, Patience) }

func serveFor(t *testing.T, dir string, patience time.Duration) *running {
	r := &running{quit: make(chan os.Signal), done: make(chan error, 1), interim: make(chan map[string]*os.File, 9), ends: make(chan error, 9)}
	serve := func(ctx context.Context, kept map[string]*os.File) {
		r.interim <- maps.Clone(kept)
		<-ctx.Done()
		kept["call"], _ = os.Open(os.DevNull)
		r.ends <- context.Cause(ctx)
	}
	abort := func(uint32) error { r.aborted.Add(1); return nil }
	go func() {
		r.done <- Serve(t.Context(), dir, Options{Abort: abort, Meanwhile: serve, Quit: r.quit, Patience: patience, Log: slog.New(slog.DiscardHandler)})
	}()
	return r
}

func (r *running) ended(t *testing.T) error {
	t.Helper()
	select {
	case err := <-r.done:
		return err
	case <-time.After(testDeadline):
		t.Fatal("the holder does not end")
		return nil
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// holdPipe connects as a daemon and hands over a "mount" from which "kept" can be read.
func holdPipe(t *testing.T, dir string) *Client {
	t.Helper()
	c, err := Start(t.Context(), dir, func(context.Context) error { return nil })
	must(t, err)
	t.Cleanup(func() { c.Close() })
	r, w, err := os.Pipe()
	must(t, err)
	defer r.Close()
	defer w.Close()
	_, err = w.WriteString("kept")
	must(t, err)
	must(t, c.Hold("/mount", 7, r))
	must(t, c.Serve(true))
	return c
}

// takeOver checks what the next daemon finds.
func takeOver(t *testing.T, dir string) {
	t.Helper()
	c, left, err := Connect(dir)
	must(t, err)
	defer c.End()
	if len(left.Held) != 1 || left.Held[0].Name != "/mount" || left.Held[0].Connection != 7 {
		t.Fatalf("the next daemon finds %+v", left.Held)
	}
	defer left.Held[0].File.Close()
	if got, err := io.ReadAll(left.Held[0].File); string(got) != "kept" {
		t.Errorf("the held descriptor reads %q, %v", got, err)
	}
}

func TestSignalIsIgnoredWhileADaemonServes(t *testing.T) {
	dir := t.TempDir()
	h := serve(t, dir)
	c := holdPipe(t, dir)
	h.quit <- syscall.SIGTERM
	must(t, c.Leave())
	must(t, c.Close())
	if n := h.aborted.Load(); n > 0 {
		t.Errorf("%d mounts were aborted", n)
	}
	takeOver(t, dir)
	must(t, h.ended(t))
}

func TestSignalEndsTheWaitForADaemon(t *testing.T) {
	dir := t.TempDir()
	h := serve(t, dir)
	must(t, holdPipe(t, dir).Close())
	for late := time.After(testDeadline); ; { // until it has seen the daemon go
		select {
		case h.quit <- syscall.SIGTERM:
		case err := <-h.done:
			if n := h.aborted.Load(); err != nil || n != 1 {
				t.Errorf("%d mounts were aborted, %v", n, err)
			}
			return
		case <-late:
			t.Fatal("the holder stays")
		}
	}
}

func TestSecondHolderLeavesTheSocketAlone(t *testing.T) {
	for _, older := range []bool{false, true} {
		dir := t.TempDir()
		serve(t, dir)
		c := holdPipe(t, dir)
		if older { // it has no lock
			must(t, os.Remove(Socket(dir)+".lock"))
		}
		if err := serve(t, dir).ended(t); err == nil || !strings.Contains(err.Error(), "has a holder already") {
			t.Errorf("the second holder: %v", err)
		}
		must(t, c.Close())
		takeOver(t, dir)
	}
}

func TestHolderRemovesOnlyItsOwnSocket(t *testing.T) {
	dir := t.TempDir()
	first := serve(t, dir)
	c := holdPipe(t, dir)
	must(t, os.RemoveAll(dir))
	must(t, os.Mkdir(dir, 0o700))
	serve(t, dir)
	must(t, holdPipe(t, dir).Close())
	must(t, c.End())
	must(t, first.ended(t))
	takeOver(t, dir)
}

func TestDeadHolderIsReplaced(t *testing.T) {
	t.Run("while the daemon serves", func(t *testing.T) { replaceDeadHolder(t, true) })
	t.Run("during a takeover", func(t *testing.T) { replaceDeadHolder(t, false) })
}

func replaceDeadHolder(t *testing.T, served bool) {
	dir := t.TempDir()
	// The first holder says yes to everything, and dies with its connection.
	l, err := net.ListenUnix("unixpacket", &net.UnixAddr{Name: Socket(dir), Net: "unixpacket"})
	must(t, err)
	accepted := make(chan *net.UnixConn, 1)
	go func() {
		conn, err := l.AcceptUnix()
		accepted <- conn
		for err == nil {
			var file *os.File
			if _, file, err = receive(conn); err == nil {
				file.Close()
				err = send(conn, message{Do: isDone}, nil)
			}
		}
	}()
	c, begun := holdPipe(t, dir), make(chan struct{})
	if !served {
		c.spare.serve = nil // as after Connect
	}
	must(t, c.Hold("dropped", 0, os.Stdin))
	must(t, c.Drop("dropped"))
	c.KeepAlive(func(context.Context) error { serve(t, dir); close(begun); return nil }, slog.New(slog.DiscardHandler))
	must(t, l.Close())
	must(t, (<-accepted).Close())
	select {
	case <-begun:
	case <-time.After(testDeadline):
		t.Fatal("no other holder is started")
	}
	c.mu.Lock() // waits for the replacement
	crash := c.conn.CloseWrite()
	_, seen := c.conn.Read(make([]byte, 1)) // the holder hangs up once it has seen that
	c.mu.Unlock()
	if must(t, c.Close()); crash != nil || seen != io.EOF {
		t.Fatal(crash, seen)
	}
	takeOver(t, dir)
}

func TestWhatIsKeptIsServedBetweenDaemons(t *testing.T) {
	dir := t.TempDir()
	r := serve(t, dir)
	c := holdPipe(t, dir)
	must(t, c.Hold(KeptPrefix+"socket", 0, os.Stdin))
	must(t, c.Away())
	if kept := <-r.interim; len(kept) != 1 || kept["socket"] == nil {
		t.Errorf("interim: %v", kept)
	}
	first := c
	c, left, err := Connect(dir)
	must(t, err)
	must(t, first.Close())
	if why := <-r.ends; why == ErrLetGo || len(left.Held) != 3 {
		t.Errorf("%v; the next daemon gets %v", why, left.Held)
	}
	must(t, c.Close()) // a crash
	<-r.interim
	r.quit <- syscall.SIGTERM
	if must(t, r.ended(t)); <-r.ends != ErrLetGo {
		t.Error("it is not told that no daemon follows")
	}
}

// A daemon may wait for its colony for much longer than its mounts are held.
func TestWhatIsKeptOutlastsTheMounts(t *testing.T) {
	const patience = time.Second
	dir := t.TempDir()
	r := serveFor(t, dir, patience)
	crashed := holdPipe(t, dir)
	must(t, crashed.Hold(KeptPrefix+"socket", 0, os.Stdin))
	must(t, crashed.Close())
	<-r.interim
	c, _, err := Connect(dir)
	must(t, err)
	<-r.ends
	var held []string
	for pace, began := time.Tick(patience/20), time.Now(); held == nil || slices.Contains(held, "/mount"); <-pace {
		held = nil
		_, err := c.ask(message{Do: doTake}, nil, func(m message, f *os.File) { held = append(held, m.Name); f.Close() })
		if must(t, err); len(held) == 0 || time.Since(began) > testDeadline {
			t.Fatalf("%d mounts were aborted, and the holder has %q", r.aborted.Load(), held)
		}
	}
	went := time.Now()
	must(t, c.Close()) // another crash
	if kept := <-r.interim; kept["socket"] == nil {
		t.Errorf("interim: %v", kept)
	}
	if must(t, r.ended(t)); <-r.ends != ErrLetGo || time.Since(went) < patience {
		t.Errorf("the holder has ended %v after the daemon, or has not said that none follows", time.Since(went))
	}
}
