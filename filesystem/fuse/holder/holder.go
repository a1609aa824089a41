// Package holder is a small process that keeps the connections of mounts open while no daemon runs,
// so that programs wait instead of getting ENOTCONN. If no new daemon serves within Patience, it
// aborts the connections, so that no program waits for ever. A daemon that makes progress can
// extend that time.
//
// The daemon talks to it over a socket in its directory (doc/format/ledger.md). A holder from an
// older version also serves a newer daemon. It exits when it has nothing left to hold.
package holder

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// Patience is how long a mount is held without a daemon that serves it, and a descriptor under
// KeptPrefix without any daemon.
const Patience = time.Minute

// ErrNoDaemon ends a new holder that no daemon connects to.
var ErrNoDaemon = errors.New("no daemon has come")

// Socket returns where the holder of a node's directory listens.
func Socket(dir string) string { return filepath.Join(dir, "holder") }

// message is one packet on the socket. Some carry a descriptor.
type message struct {
	Do         string `json:"do"`
	Name       string `json:"name,omitempty"`       // of the held descriptor
	Connection uint32 `json:"connection,omitempty"` // the mount's number in the kernel
	AwayMS     int64  `json:"away_ms,omitempty"`    // time since a daemon last served
	Left       bool   `json:"left,omitempty"`       // the last daemon sent doLeave
	Answers    bool   `json:"answers,omitempty"`    // the holder has Options.Meanwhile
	Outlive    bool   `json:"outlive,omitempty"`    // the mounts survive a crash
	Error      string `json:"error,omitempty"`
}

// The requests, and the replies isHeld and isDone.
const (
	doTake   = "take"   // send all held descriptors
	doHold   = "hold"   // hold the attached descriptor
	doDrop   = "drop"   // close one descriptor
	doServe  = "serve"  // a daemon serves the mounts
	doNotify = "notify" // write the notifications that arrive on the attached socket
	doPush   = "push"   // likewise, for those that store pages
	doAway   = "away"   // the daemon has stopped serving the kept descriptors
	doLeave  = "leave"  // another daemon will follow
	doEnd    = "end"    // release everything
	isHeld   = "held"
	isDone   = "done"
)

const (
	mostMessage = 8 << 10
	// dieAfter is how long a new holder waits for its daemon.
	dieAfter = 30 * time.Second
)

// Options configure Serve.
type Options struct {
	// Abort ends a mount's connection. It is called while the descriptor is still open.
	Abort func(connection uint32) error
	// Meanwhile is the interim server, which runs between two daemons. It gets the descriptors
	// under KeptPrefix, without that prefix, and may add to them. It must return when ctx ends: the
	// cause is ErrLetGo if no daemon takes over. May be nil.
	Meanwhile func(ctx context.Context, kept map[string]*os.File)
	// Quit delivers signals to exit, such as SIGTERM. They are ignored while a daemon is connected:
	// that daemon ends the holder once it has flushed and unmounted.
	Quit <-chan os.Signal
	// Patience is for tests; default Patience.
	Patience time.Duration
	Log      *slog.Logger
}

// held is a descriptor that the holder keeps open.
type held struct {
	file       *os.File
	connection uint32 // 0 if it is not a mount's
}

// custody is the holder's state. Only one goroutine uses it.
type custody struct {
	o        Options
	held     map[string]held
	pushes   pushBuffers
	daemon   *net.UnixConn
	expected bool      // the daemon sent doLeave
	outlive  bool      // another daemon can resume even without doLeave
	since    time.Time // since when no daemon serves; zero while one does
	went     time.Time // when the last daemon went; zero while there is one

	endInterim func(why error) // ends Options.Meanwhile; nil unless that runs
}

// Serve holds the descriptors that the daemon of dir hands over. It returns when it has neither
// descriptors nor a daemon, or when ctx ends. It fails if dir has another holder.
func Serve(ctx context.Context, dir string, o Options) error {
	o.Patience = cmp.Or(o.Patience, Patience)
	l, release, err := claim(ctx, dir)
	if err != nil {
		return err
	}
	defer release()
	c := &custody{o: o, held: map[string]held{}}
	defer c.letGo()
	return c.run(ctx, l)
}

// event is a message from a daemon, or the end of its connection.
type event struct {
	from *net.UnixConn
	message
	file *os.File
	over bool
}

func (c *custody) run(ctx context.Context, l *net.UnixListener) error {
	events := make(chan event)
	go func() {
		for {
			conn, err := l.AcceptUnix()
			if err != nil {
				return
			}
			go listen(ctx, conn, events)
		}
	}()
	idle := time.NewTimer(dieAfter)
	for {
		var unserved, alone <-chan time.Time
		if !c.since.IsZero() && len(c.ofMounts()) > 0 {
			unserved = time.After(time.Until(c.since.Add(c.o.Patience)))
		}
		if !c.went.IsZero() {
			alone = time.After(time.Until(c.went.Add(c.o.Patience)))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-c.o.Quit:
			if c.daemon == nil {
				return nil
			}
			c.o.Log.Info("asked to end, but a daemon serves the mounts: staying until it stops")
		case <-idle.C:
			if c.daemon == nil && c.empty() {
				return ErrNoDaemon
			}
		case <-unserved:
			c.o.Log.Warn("no daemon has come to serve the mounts: they are let go", "after", c.o.Patience)
			c.end(c.ofMounts())
		case <-alone:
			c.o.Log.Warn("no daemon has come: everything is let go", "after", c.o.Patience)
			return nil
		case e := <-events:
			c.take(e)
		}
		if c.daemon == nil && c.empty() && !c.since.IsZero() {
			return nil
		}
	}
}

// listen forwards a daemon's messages to events.
func listen(ctx context.Context, conn *net.UnixConn, events chan<- event) {
	pass := func(e event) bool {
		select {
		case events <- e:
			return true
		case <-ctx.Done():
			return false
		}
	}
	for {
		m, file, err := receive(conn)
		if err != nil {
			pass(event{from: conn, over: true})
			return
		}
		if !pass(event{from: conn, message: m, file: file}) {
			return
		}
	}
}

func (c *custody) take(e event) {
	if e.over {
		_ = e.from.Close() // its other end is gone
		if e.from == c.daemon {
			c.gone()
		}
		return
	}
	answer := message{Do: isDone}
	switch e.Do {
	case doTake:
		if err := c.pushes.revoke(); err != nil {
			c.o.Log.Warn("cannot stop the last daemon's pushes: the mounts are let go", "error", err)
			c.end(c.ofMounts())
		}
		c.stopInterim(nil)
		c.daemon, c.went, answer.Left, c.expected = e.from, time.Time{}, c.expected, false
		answer.Answers = c.o.Meanwhile != nil
		for name, h := range c.held {
			if err := send(e.from, message{Do: isHeld, Name: name, Connection: h.connection}, h.file); err != nil {
				answer.Error = err.Error()
			}
		}
		if !c.since.IsZero() {
			answer.AwayMS = time.Since(c.since).Milliseconds()
		}
	case doHold:
		if e.file == nil {
			answer.Error = "no descriptor came along"
			break
		}
		c.drop(e.Name)
		c.held[e.Name] = held{file: e.file, connection: e.Connection}
	case doDrop:
		c.drop(e.Name)
	case doServe:
		c.since, c.outlive = time.Time{}, e.Outlive
	case doNotify:
		if err := c.notify(e); err != nil {
			answer.Error = err.Error()
		}
	case doPush:
		if err := c.push(e); err != nil {
			answer.Error = err.Error()
		}
	case doAway:
		c.startInterim()
	case doLeave:
		c.expected = true
	case doEnd:
		c.letGo()
	default:
		answer.Error = fmt.Sprintf("this holder does not know %q", e.Do)
	}
	_ = send(e.from, answer, nil) // listen reports a broken connection
}

// gone is called when the daemon has ended.
func (c *custody) gone() {
	c.daemon, c.went = nil, time.Now()
	if c.since.IsZero() {
		c.since = c.went
	}
	if !c.expected && !c.outlive {
		c.letGo()
	} else {
		c.startInterim()
	}
}

func (c *custody) abort(name string, h held) {
	// Once the connection has ended, another mount may have its number.
	if h.connection != 0 && Connected(int(h.file.Fd())) {
		if err := c.o.Abort(h.connection); err != nil {
			c.o.Log.Warn("a mount could not be ended", "mount", name, "error", err)
		}
	}
}

func (c *custody) drop(name string) {
	if h, ok := c.held[name]; ok {
		_ = h.file.Close() // nothing is buffered
		delete(c.held, name)
	}
}

func (c *custody) letGo() {
	c.stopInterim(ErrLetGo)
	c.end(c.held)
}

// end aborts the connections. Closing is not enough: a hung daemon may still have them open.
func (c *custody) end(these map[string]held) {
	for name, h := range these {
		c.abort(name, h)
		c.drop(name)
	}
}

// Connected reports whether a connection's file system is still there.
func Connected(fd int) bool {
	p := []unix.PollFd{{Fd: int32(fd)}}
	for {
		n, err := unix.Poll(p, 0)
		if err != unix.EINTR {
			return err == nil && (n == 0 || p[0].Revents&(unix.POLLERR|unix.POLLNVAL) == 0)
		}
	}
}

func send(conn *net.UnixConn, m message, file *os.File) error {
	raw, err := json.Marshal(m)
	if err != nil {
		return err
	}
	var with []byte
	if file != nil {
		with = unix.UnixRights(int(file.Fd()))
	}
	if err := conn.SetWriteDeadline(time.Now().Add(answerDeadline)); err != nil {
		return err
	}
	_, _, err = conn.WriteMsgUnix(raw, with, nil)
	return err
}

func receive(conn *net.UnixConn) (m message, file *os.File, err error) {
	raw, with := make([]byte, mostMessage), make([]byte, unix.CmsgSpace(4))
	n, extra, _, _, err := conn.ReadMsgUnix(raw, with)
	if err != nil {
		return m, nil, err
	}
	if n == 0 {
		return m, nil, net.ErrClosed
	}
	if all, err := unix.ParseSocketControlMessage(with[:extra]); err == nil && len(all) > 0 {
		if fds, err := unix.ParseUnixRights(&all[0]); err == nil && len(fds) > 0 {
			unix.CloseOnExec(fds[0])
			file = os.NewFile(uintptr(fds[0]), "held")
		}
	}
	if err := json.Unmarshal(raw[:n], &m); err != nil {
		return m, nil, fmt.Errorf("a message of the holder: %w", err)
	}
	return m, file, nil
}
