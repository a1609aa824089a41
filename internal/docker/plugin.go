package docker

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/internal/socket"
	"github.com/honeyant/honeyant/internal/worker"
)

// Places of the engine, below /run.
const (
	pluginSocket = "docker/plugins/honeyant.sock"
	engineSocket = "docker.sock"
	enginePID    = "docker.pid"
)

const (
	lookEvery  = 3 * time.Second // for a new engine, and at the socket
	sweepEvery = 3               // looks
)

// Plugin offers the driver on the engine's plugin socket while the node has a mount.
type Plugin struct {
	driver *driver
	run    string // /run
	nudge  chan struct{}
	stop   context.CancelFunc
	done   chan struct{}

	// These belong to the goroutine of Start.
	lock      *os.File // on the socket's directory: a machine has one driver
	server    *http.Server
	greeted   time.Time // when the engine that knows the driver wrote its PID
	complaint string
}

// Start offers the driver until Close. Calls wait for the mount, so start it early.
func Start(o Options) *Plugin {
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // without it, sweep finds the ended uses
	return start(newDriver(o, string(bytes.TrimSpace(boot))), "/run")
}

func start(d *driver, run string) *Plugin {
	ctx, stop := context.WithCancel(context.Background())
	p := &Plugin{driver: d, run: run, nudge: make(chan struct{}), stop: stop, done: make(chan struct{})}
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

// Close removes the socket and cuts the calls in progress. The engine repeats them.
func (p *Plugin) Close() {
	p.stop()
	<-p.done
}

func (p *Plugin) keep(ctx context.Context) {
	defer close(p.done)
	defer p.withdraw()
	for looks := 0; ; {
		if path, _ := p.driver.Mount(""); path == "" {
			p.withdraw()
		} else if err := p.offer(); errors.Is(err, unix.EWOULDBLOCK) {
			// Taking over later would give containers the volumes of another colony.
			p.driver.Log.Warn("docker: another daemon on this machine offers the volume driver; set docker = false for one of them")
			return
		} else if err != nil && err.Error() != p.complaint {
			p.complaint = err.Error()
			p.driver.Log.Warn("docker: cannot offer the volume driver; docker = false turns it off", "error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-p.nudge:
		case <-worker.After(lookEvery):
			if p.server != nil {
				p.greet(ctx)
				if looks++; looks%sweepEvery == 1 {
					p.driver.sweep(ctx)
				}
			}
		}
	}
}

// offer listens, also again if somebody has cleaned the engine's directory.
func (p *Plugin) offer() (err error) {
	path := filepath.Join(p.run, pluginSocket)
	if _, err := os.Lstat(path); err == nil && p.server != nil {
		return nil
	}
	p.withdraw()
	defer func() {
		if err != nil {
			p.withdraw()
		}
	}()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if p.lock, err = os.Open(filepath.Dir(path)); err != nil {
		return err
	}
	if err := unix.Flock(int(p.lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return err
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) { // of a killed daemon
		return err
	}
	// The socket gets its name only when it is closed to other users.
	hidden := path + ".new"
	_ = os.Remove(hidden) // Listen tells if it stays
	ln, err := net.Listen("unix", hidden)
	if err != nil {
		return err
	}
	if err := errors.Join(os.Chmod(hidden, 0o600), os.Rename(hidden, path)); err != nil {
		return errors.Join(err, ln.Close())
	}
	p.server = &http.Server{Handler: p.driver, ConnContext: withCaller, ReadHeaderTimeout: 10 * time.Second, ErrorLog: slog.NewLogLogger(p.driver.Log.Handler(), slog.LevelWarn)}
	go p.server.Serve(ln)
	p.complaint = ""
	return nil
}

func (p *Plugin) withdraw() {
	if p.server != nil {
		_ = os.Remove(filepath.Join(p.run, pluginSocket)) // it may be gone
		_ = p.server.Close()                              // nothing is buffered
	}
	if p.lock != nil {
		_ = p.lock.Close() // only read
	}
	p.server, p.lock = nil, nil
}

// greet makes each new engine list its volumes. An engine loads a driver at its first use, and
// until then Swarm gives it no task that names the driver.
func (p *Plugin) greet(ctx context.Context) {
	file := filepath.Join(p.run, enginePID)
	info, err := os.Stat(file)
	if err != nil || info.ModTime().Equal(p.greeted) {
		return
	}
	raw, _ := os.ReadFile(file) // then there is no number
	if pid, err := strconv.Atoi(string(bytes.TrimSpace(raw))); err != nil || pid <= 0 || unix.Kill(pid, 0) != nil {
		return // systemd would start a stopped engine for the call
	}
	ctx, cancel := context.WithTimeout(ctx, 2*askPatience)
	defer cancel()
	resp, err := socket.New(filepath.Join(p.run, engineSocket), socket.Options{}).Do(ctx, http.MethodGet, "/volumes", nil)
	if err != nil {
		p.driver.Log.Debug("docker: the engine does not answer yet", "error", err)
		return
	}
	_ = resp.Body.Close() // only the question matters
	p.greeted = info.ModTime()
}
