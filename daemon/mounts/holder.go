package mounts

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/filesystem/fuse/holder"
)

// Names of descriptors at the holder. A mount's connection is named by its path.
const (
	ledgerName = "ledger"
	bytesName  = "bytes"
	requestsOf = "requests:" // followed by the path of a mount
)

func (o *outliving) beginHolder(ctx context.Context) error { return o.begin(ctx, o.dir) }

func (o *outliving) client() *holder.Client { return o.holder.Load() }

// meetOldHolder is for a holder of 0.3.0 or older. It still keeps the mounts, so they go on. The
// helper that daemons up to 0.8.0 started beside it is ended, since it would answer for Docker.
func (o *outliving) meetOldHolder() {
	o.log.Warn("the process that holds the mounts is from version 0.3.0 or older, so a restart can hold up Docker, and a killed daemon may not exit; " +
		"to replace it, stop the programs that use the mounts, and run: honeyant daemon stop && honeyant daemon start")
	helper, found, err := holder.Connect(filepath.Join(o.dir, "holder.2"))
	if err != nil {
		return
	}
	for _, h := range found.Held {
		_ = h.File.Close() // nothing is buffered
	}
	_ = helper.End() // otherwise it ends after holder.Patience
}

// hold gives a connection to the holder, and starts one if none answers.
func (o *outliving) hold(ctx context.Context, path string, connection uint32, fd int, requests *os.File) error {
	fd, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return err
	}
	f := os.NewFile(uintptr(fd), path)
	defer f.Close()
	handOver := func(c *holder.Client) error {
		return errors.Join(o.share(c), c.Hold(requestsOf+path, 0, requests), c.Hold(path, connection, f))
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.client() != nil {
		if err = handOver(o.client()); err == nil {
			return nil
		}
		_ = o.client().Close() // it does not answer
		o.holder.Store(nil)
	}
	return o.startHolder(ctx, handOver)
}

// started returns the holder, and tries once to start one if there is none. It may return nil.
func (o *outliving) started(ctx context.Context) *holder.Client {
	o.early.Do(func() { o.startEarly(ctx) })
	return o.client()
}

// startEarly starts a holder without a mount, unless there is one.
func (o *outliving) startEarly(ctx context.Context) {
	if o.begin == nil || o.client() != nil { // a takeover holds o.mu for long
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.client() != nil {
		return
	}
	if err := o.startHolder(ctx, o.share); err != nil {
		o.log.Warn("cannot start a holder; Docker and programs may wait longer when the daemon restarts", "error", err)
	}
}

// startHolder starts a holder, and calls handOver with it. o.mu is held.
func (o *outliving) startHolder(ctx context.Context, handOver func(*holder.Client) error) error {
	client, err := holder.Start(ctx, o.dir, o.beginHolder)
	if err != nil {
		return err
	}
	err = errors.Join(handOver(client), client.Serve(true))
	if err != nil {
		return errors.Join(err, client.Close())
	}
	o.holder.Store(client)
	client.KeepAlive(o.beginHolder, o.log)
	return nil
}

// share gives the holder the ledger and the write buffers, if there are any. The next daemon needs
// both to store what was written. o.mu is held.
func (o *outliving) share(c *holder.Client) error {
	if o.arena == nil {
		return nil
	}
	return errors.Join(c.Hold(ledgerName, 0, o.ledger.Load().File()), c.Hold(bytesName, 0, o.arena.File()))
}

// release makes the holder close a mount's descriptors. o.mu is held.
func (o *outliving) release(path string) error {
	return errors.Join(o.client().Drop(path), o.client().Drop(requestsOf+path))
}

// expectNext tells the holder that another daemon will follow.
func (o *outliving) expectNext(client *holder.Client) error {
	err := client.Leave()
	o.expected.Store(err == nil)
	return err
}

// end stops the holder after everything is unmounted.
func (o *outliving) end() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.client() == nil {
		return nil
	}
	client := o.client()
	o.holder.Store(nil)
	return client.End()
}
