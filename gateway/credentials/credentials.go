// Package credentials gives a gateway the users, certificates and keys of the colony's sites.
//
// The registry has the truth, and a directory of this machine has a copy. The gateway starts and
// serves from that copy while the colony is away. The machine's own sites use none of this.
package credentials

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/fsutil"
)

// Colony is one gateway's view of the colony's credentials. Made by Start.
type Colony struct {
	registry registry.Client
	dir      string
	users    *usersCopy
	storage  *storage

	stop    context.CancelFunc
	running sync.WaitGroup

	applying  sync.Mutex      // guards the rest
	asked     map[string]bool // the keys whose copies the colony has confirmed
	awayUntil time.Time       // copies are used at once until then
}

// Start keeps the copy in dir current until Close. It does not wait for the colony.
func Start(ctx context.Context, r registry.Client, dir string, log *slog.Logger) (*Colony, error) {
	dir, err := filepath.Abs(dir)
	if err == nil {
		err = os.MkdirAll(dir, 0o700)
	}
	if err != nil {
		return nil, err
	}
	access.Protect(dir)
	c := &Colony{registry: r, dir: dir, asked: map[string]bool{}, users: newUsersCopy(r, filepath.Join(dir, "users"), log), storage: newStorage(r, dir, log)}
	ctx, c.stop = context.WithCancel(ctx)
	c.running.Go(func() { c.users.follow(ctx) })
	c.running.Go(c.storage.certificates.prune)
	publish(dir, c.storage)
	return c, nil
}

// Observe must be called before the first Apply. Without it, no order waits for an address.
func (c *Colony) Observe(o Observer) { c.storage.orders.Observer = o }

// UsersFile returns the file that the doors of the colony's sites must name. Apply fills it.
func (c *Colony) UsersFile() string { return c.users.path }

// Close stops following, and gives back the locks, so that other gateways need not wait for them.
func (c *Colony) Close() {
	access.UnregisterColony(c.users.path)
	c.stop()
	c.running.Wait()
	storages.CompareAndDelete(c.dir, c.storage)
	c.storage.locks.close()
}

// keep writes a file of the copy, unless it has that value. During an upgrade two processes do.
func keep(ctx context.Context, path string, value []byte) error {
	if old, err := os.ReadFile(path); err == nil && string(old) == string(value) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callDeadline)
	defer cancel()
	release, err := fsutil.TakeLock(ctx, path)
	if err != nil {
		return err
	}
	defer release()
	return config.WriteFile(path, value, 0o600)
}
