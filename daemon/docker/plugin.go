package docker

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	lookEvery  = 3 * time.Second        // for a new engine, and at the socket
	mountEvery = 100 * time.Millisecond // for a mount that is coming
	sweepEvery = 3                      // looks
	endCalls   = 2 * time.Second        // for cancelled calls to return
)

// Host is what a Plugin needs beside its driver's Options.
type Host struct {
	Holder  Holder
	Left    map[string]*os.File  // what the last daemon gave to Holder
	Unheard func() time.Duration // for how long no leader has answered
	// StandIn starts a process that runs StandIn. It may be nil.
	StandIn func(ctx context.Context, dir string) error
}

// Plugin offers the driver on the engine's plugin socket while the node has a mount.
type Plugin struct {
	driver  *driver
	host    Host
	run     string // /run
	nudge   chan struct{}
	stop    context.CancelCauseFunc
	done    chan struct{}
	missing atomic.Int64 // looks since the colony was last mounted

	// These belong to the goroutine of Start.
	lock      *os.File // a machine has one driver
	server    *http.Server
	listener  *listener
	cancel    context.CancelCauseFunc // the calls
	held      bool                    // the holder has the socket
	greeted   time.Time               // when the engine that knows the driver wrote its PID
	names     names
	complaint string
}

// Start offers the driver until Close. Calls wait for the mount, so start it early.
func Start(o Options, h Host) *Plugin {
	return start(newDriver(o, proc.BootID()), h, "/run") // without an ID, sweep finds the ended uses
}

func start(d *driver, h Host, run string) *Plugin {
	ctx, stop := context.WithCancelCause(context.Background())
	p := &Plugin{driver: d, host: h, run: run, nudge: make(chan struct{}), stop: stop, done: make(chan struct{})}
	go p.keep(ctx)
	return p
}

// Refresh offers or withdraws the driver after a change of the mounts. If the plugin is at work,
// that happens at its next look.
func (p *Plugin) Refresh() {
	for range 2 { // the second is taken when the first has had its effect
		select {
		case p.nudge <- struct{}{}:
		case <-time.After(time.Second):
			return
		}
	}
}

// Close removes the socket. Calls in progress fail.
func (p *Plugin) Close() { p.end(errStopped) }

// Leave is Close for a restart: the socket and the calls in progress wait for the next daemon.
func (p *Plugin) Leave() { p.end(errLeaving) }

func (p *Plugin) end(why error) {
	p.stop(why)
	<-p.done
}

func (p *Plugin) keep(ctx context.Context) {
	defer close(p.done)
	look := worker.After(lookEvery)
	for looks, wasMounted := 0, false; ctx.Err() == nil; {
		path, mounted := p.driver.Mount("")
		var err error
		if path != "" || len(p.host.Left) > 0 {
			err = p.offer(mounted && !wasMounted) // an older holder lets go if the mount takes long
		}
		wasMounted = mounted
		if errors.Is(err, unix.EWOULDBLOCK) {
			// Taking over later would give containers the volumes of another colony.
			p.driver.Log.Warn("docker: another daemon on this machine offers the volume driver; set docker = false for one of them")
			return
		} else if err != nil && err.Error() != p.complaint {
			p.complaint = err.Error()
			p.driver.Log.Warn("docker: cannot offer the volume driver; docker = false turns it off", "error", err)
		}
		if path == "" {
			p.retire(errStopped)
		}
		var soon <-chan time.Time
		if mounted {
			p.missing.Store(0)
		} else if path != "" { // the socket should reach the holder at once
			soon = time.After(mountEvery)
		}
		select {
		case <-ctx.Done():
		case <-p.nudge:
		case <-soon:
		case <-look:
			if p.server != nil {
				p.missing.Add(1)
				p.followNames(ctx)
				p.greet(ctx)
				if looks++; looks%sweepEvery == 1 {
					p.driver.sweep(ctx)
				}
			}
			look = worker.After(lookEvery)
		}
	}
	p.retire(context.Cause(ctx))
}

// ServeHTTP spares an engine without volumes of the colony the wait for a colony that is away.
func (p *Plugin) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := r.Context(), context.CancelFunc(func() {})
	switch name, ours, known := subject(p.driver.Dir, r); {
	case ours: // the engine must not make a local one
		p.driver.warn(name, p.driver.notes.change(name, func(*note) {}))
	case !p.driver.unused():
	case known:
		ctx, cancel = p.whileHere(ctx)
	case r.URL.Path == getCall:
		away := p.host.Unheard()
		if _, mounted := p.driver.Mount(""); !mounted {
			away = max(away, time.Duration(p.missing.Load())*lookEvery)
		}
		ctx, cancel = context.WithTimeout(ctx, namePatience-away)
	}
	defer cancel()
	p.driver.ServeHTTP(w, r.WithContext(ctx))
}

// offer listens, also again if somebody has cleaned the engine's directory. It gives the socket to
// the holder once, and again if renew is set.
func (p *Plugin) offer(renew bool) error {
	path := filepath.Join(p.run, pluginSocket)
	if _, err := os.Lstat(path); err != nil || p.server == nil {
		p.withdraw(errStopped)
		if err := p.listen(path); err != nil {
			p.withdraw(errStopped)
			return err
		}
	}
	if (renew || !p.held) && p.host.Holder.Keep(socketName, p.listener) == nil {
		p.held = true
	}
	return nil
}

func (p *Plugin) listen(path string) (err error) {
	defer func() {
		for name, file := range p.host.Left {
			p.host.Holder.Drop(name)
			_ = file.Close() // nothing is buffered
		}
		p.host.Left = nil
	}()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if p.lock, err = os.OpenFile(filepath.Join(p.run, pluginLock), os.O_RDWR|os.O_CREATE, 0o600); err != nil {
		return err
	}
	if err := unix.Flock(int(p.lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return err
	}
	var ln net.Listener
	if _, err = os.Lstat(path); err == nil && p.host.Left[socketName] != nil {
		if ln, err = net.FileListener(p.host.Left[socketName]); err == nil {
			_ = p.host.Left[socketName].Close() // ln has a copy
			delete(p.host.Left, socketName)
			p.held = true
		}
	} else {
		ln, _, err = listenAt(path, ".1", 0) // in place of a killed daemon's socket, or a stand-in's
	}
	if err != nil {
		return err
	}
	calls, cancel := context.WithCancelCause(context.Background())
	p.server, p.listener, p.cancel = newServer(p), newListener(ln.(*net.UnixListener), p.host.Holder, p.host.Left), cancel
	p.server.BaseContext = func(net.Listener) context.Context { return calls }
	p.server.ConnContext = withCaller
	p.server.ErrorLog = slog.NewLogLogger(p.driver.Log.Handler(), slog.LevelWarn)
	go p.server.Serve(p.listener)
	p.complaint = ""
	return nil
}

// listenAt gives a new socket its name only when it is closed to other users. Until then the name
// has the suffix. flags are those of renameat2.
func listenAt(path, suffix string, flags uint) (net.Listener, os.FileInfo, error) {
	hidden := path + suffix
	_ = os.Remove(hidden) // Listen tells if it stays
	ln, err := net.Listen("unix", hidden)
	if err != nil {
		return nil, nil, err
	}
	own, err := os.Lstat(hidden)
	if err = errors.Join(err, os.Chmod(hidden, 0o600)); err == nil {
		err = os.NewSyscallError("renameat2", unix.Renameat2(unix.AT_FDCWD, hidden, unix.AT_FDCWD, path, flags))
	}
	if err != nil {
		return nil, nil, errors.Join(err, ln.Close())
	}
	return ln, own, nil
}

// newServer returns a server that takes one call on each connection.
func newServer(h http.Handler) *http.Server {
	s := &http.Server{Handler: h, ReadHeaderTimeout: 10 * time.Second}
	s.SetKeepAlivesEnabled(false)
	return s
}

func shutDown(s *http.Server) {
	ctx, cancel := context.WithTimeout(context.Background(), endCalls)
	defer cancel()
	if s.Shutdown(ctx) != nil {
		_ = s.Close() // nothing is buffered
	}
}

// retire withdraws the driver. If no daemon follows, the engine gets a stand-in.
func (p *Plugin) retire(why error) {
	wanted := p.server != nil && why != errLeaving && p.host.StandIn != nil
	if p.withdraw(why); !wanted || !canStandIn(p.driver.Dir) || runningEngine(p.run) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), askPatience)
	defer cancel()
	if err := p.host.StandIn(ctx, p.driver.Dir); err != nil {
		p.driver.Log.Warn("docker: the engine will wait for the volume driver until it is restarted", "error", err)
	}
}

func (p *Plugin) withdraw(why error) {
	if p.server != nil {
		p.listener.leaving.Store(why == errLeaving)
		if why != errLeaving || !p.held {
			_ = os.Remove(filepath.Join(p.run, pluginSocket)) // it may be gone
			p.host.Holder.Drop(socketName)
		}
		p.cancel(why)
		if shutDown(p.server); why == errLeaving && p.held {
			p.host.Holder.Away()
		}
	}
	if p.lock != nil {
		_ = p.lock.Close() // nothing is written
	}
	p.server, p.lock, p.held = nil, nil, false
}

// greet makes each new engine list its volumes. An engine loads a driver at its first use, and
// until then Swarm gives it no task that names the driver.
func (p *Plugin) greet(ctx context.Context) {
	info, err := os.Stat(filepath.Join(p.run, enginePID))
	if err != nil || info.ModTime().Equal(p.greeted) || runningEngine(p.run) == 0 {
		return
	}
	if _, err := LocalVolumes(ctx, p.run); err != nil { // only the question matters
		p.driver.Log.Debug("docker: the engine does not answer yet", "error", err)
		return
	}
	p.greeted = info.ModTime()
}
