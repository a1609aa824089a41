package container

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/host/howto"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

// stoppedFile exists while the container is to run no daemon. It is empty if a person has asked for
// that, and otherwise holds the daemon's error.
func stoppedFile(dir string) string { return filepath.Join(dir, "stopped") }

// entryLock is held while the entry point may use the node's directory. It lies outside the volume,
// where a container with a bad setting must store nothing.
func entryLock(dir string) string {
	return filepath.Join(os.TempDir(), "entry"+strings.ReplaceAll(filepath.Clean(dir), "/", "-"))
}

// Stopped reports whether the daemon of dir is to stay stopped.
func Stopped(dir string) bool {
	_, err := os.Stat(stoppedFile(dir))
	return err == nil
}

// Refusal returns the error that keeps the daemon of dir stopped, or "".
func Refusal(dir string) string {
	text, _ := os.ReadFile(stoppedFile(dir)) // without the file there is none
	return string(text)
}

// Supervise calls run, the work of the entry point, unless the daemon is stopped. It keeps the
// container up while it is, so that `exec` can promote or restore the machine.
func Supervise(ctx context.Context, dir string, run func(context.Context) error) error {
	environ := os.Environ() // run removes the secrets
	again, err := supervise(ctx, dir, slog.New(slog.NewTextHandler(os.Stderr, nil)), run)
	if !again {
		return err
	}
	program, err := os.Executable()
	if err != nil {
		return err
	}
	// A new image of the process has no port, lock or goroutine of the old daemon.
	return syscall.Exec(program, os.Args, environ)
}

// supervise reports whether Stop has ended run.
func supervise(ctx context.Context, dir string, log *slog.Logger, run func(context.Context) error) (again bool, err error) {
	if Stopped(dir) {
		log.Warn("the daemon is stopped", "error", Refusal(dir), "start", howto.Start())
	}
	await(ctx, func() bool { return !Stopped(dir) })
	if ctx.Err() != nil && Refusal(dir) != "" {
		return false, Start(dir) // the next container tries again, as systemd does after a reboot
	}
	if ctx.Err() != nil {
		return false, nil
	}
	release, err := fsutil.TakeLock(ctx, entryLock(dir))
	if err == nil { // without it, Stop still waits for the daemon
		defer release()
	}
	if Stopped(dir) {
		return true, nil
	}

	running, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		await(running, func() bool { return Stopped(dir) })
		stop()
	}()
	err = run(running)
	switch {
	case ctx.Err() != nil:
		return false, err
	case running.Err() != nil:
		if err != nil && !errors.Is(err, context.Canceled) {
			log.Error("the daemon has stopped with an error", "error", honeyant.Plain(err))
		}
		return true, nil
	case daemon.Lasting(err):
		// The container ends, with the gateway. After its restart it stays up.
		err = errors.Join(err, config.WriteFile(stoppedFile(dir), []byte(honeyant.Plain(err)), 0o600))
	}
	return false, err
}

// await returns when done or ctx says so. It looks when an idle daemon wakes up anyway.
func await(ctx context.Context, done func() bool) {
	for !done() && wait.For(ctx, worker.Align(worker.Pulse)) == nil {
	}
}

// Stop ends the daemon of dir, and returns when the directory is free. No container runs it until
// Start.
func Stop(ctx context.Context, dir string) error {
	err := config.WriteFile(stoppedFile(dir), nil, 0o600)
	if err != nil {
		return err
	}
	release, err := fsutil.TakeLock(ctx, entryLock(dir))
	if err == nil {
		release()
	}
	for { // the daemon may be in another container
		d, err := config.OpenDir(dir)
		if err == nil {
			return d.Close()
		}
		if !errors.Is(err, honeyant.Conflict) || ctx.Err() != nil {
			return err
		}
		_ = wait.For(ctx, lookPace) // the next round sees the end
	}
}

// Start lets the container run the daemon of dir again.
func Start(dir string) error {
	err := os.Remove(stoppedFile(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return config.SyncDir(dir)
}
