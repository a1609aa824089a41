// certmagic writes and reads a certificate as three files, and any machine may die between two of
// them. Here they change together, in the colony and in this machine's copy. A certificate that the
// colony lacks is taken from the copy or from the machine's own storage, and not ordered again.

package credentials

import (
	"context"
	"log/slog"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/caddyserver/certmagic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/keyring"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/internal/logcode"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// storeDeadline is how long a new certificate waits for the colony. Authorities issue few.
	storeDeadline = 10 * time.Minute
	// awayFor is how long copies are used at once after the colony has not answered.
	awayFor = 5 * time.Second
	// sameRead is how long after its key the other files of a certificate come from the same read.
	sameRead = time.Second
)

type certificates struct {
	registry registry.Client
	dir      string
	log      *slog.Logger

	mu        sync.Mutex                // guards the rest
	own       certmagic.Storage         // of the machine's own sites; may be nil
	pending   map[string]keyring.Bundle // files that wait for the last one
	read      map[string]reading
	awayUntil time.Time
	locked    time.Time // when this gateway last got a lock
}

type reading struct {
	bundle keyring.Bundle
	at     time.Time
}

func newCertificates(r registry.Client, dir string, log *slog.Logger) *certificates {
	return &certificates{registry: r, dir: dir, log: log, pending: map[string]keyring.Bundle{}, read: map[string]reading{}}
}

// splitBundle takes certificates/ISSUER/NAME/NAME.SUFFIX apart. file is the suffix, or "" for the
// directory. Both results are empty for other keys.
func splitBundle(key string) (bundle, file string) {
	parts := strings.Split(key, "/")
	switch {
	case parts[0] != keyring.Certificates || !filepath.IsLocal(key):
	case len(parts) == 3:
		return key, ""
	case len(parts) == 4 && strings.HasPrefix(parts[3], parts[2]+"."):
		return path.Dir(key), strings.TrimPrefix(parts[3], parts[2])
	}
	return "", ""
}

func (c *certificates) takeOverFrom(own certmagic.Storage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.own = own
}

// noteLock makes the next loads ask the colony, and wait for it.
func (c *certificates) noteLock() {
	c.forget()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.locked = time.Now()
}

// forget makes the next load ask the colony.
func (c *certificates) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.read)
	c.awayUntil = time.Time{}
}

// load returns nil for a file that is not known. That is safe while the colony is away, since an
// order begins with a lock, and looks again. So for callDeadline after a lock, no read gives up.
func (c *certificates) load(ctx context.Context, name, file string) []byte {
	c.mu.Lock()
	last, away := c.read[name], time.Now().Before(c.awayUntil)
	patience := time.Until(c.locked.Add(callDeadline))
	c.mu.Unlock()
	if file != keyring.Key && last.bundle[file] != nil && time.Since(last.at) < sameRead {
		return last.bundle[file]
	}
	var b keyring.Bundle
	if away && patience <= 0 {
		b = c.local(ctx, name)
	} else {
		b = c.fetch(ctx, name, max(patience, copyDeadline))
	}
	if file == keyring.Key {
		c.mu.Lock()
		c.read[name] = reading{b, time.Now()}
		c.mu.Unlock()
	}
	return b[file]
}

func (c *certificates) fetch(ctx context.Context, name string, limit time.Duration) keyring.Bundle {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	e, err := c.registry.Get(limited, keyring.Prefix+name)
	value := e.Value
	if err == nil && len(value) == 0 {
		b := c.local(ctx, name)
		if !b.Usable() {
			return nil
		}
		value, err = keyring.Offer(limited, c.registry, name, b.Encode())
	}
	if err == nil {
		c.keepCopy(ctx, name, value)
		return keyring.DecodeBundle(value)
	}
	if ctx.Err() == nil { // a reload says nothing about the colony
		c.mu.Lock()
		c.awayUntil = time.Now().Add(awayFor)
		c.mu.Unlock()
	}
	return c.local(ctx, name)
}

// local returns the copy, or else what the machine had for a site of its own.
func (c *certificates) local(ctx context.Context, name string) keyring.Bundle {
	value, err := os.ReadFile(filepath.Join(c.dir, name))
	c.mu.Lock()
	own := c.own
	c.mu.Unlock()
	if err == nil || own == nil {
		return keyring.DecodeBundle(value)
	}
	ctx, cancel := context.WithTimeout(ctx, copyDeadline)
	defer cancel()
	return keyring.ReadBundle(func(suffix string) ([]byte, error) { return own.Load(ctx, path.Join(name, path.Base(name)+suffix)) })
}

func (c *certificates) keepCopy(ctx context.Context, name string, value []byte) {
	if err := keep(ctx, filepath.Join(c.dir, name), value); err != nil {
		c.log.Error("a certificate of the colony has no copy on this machine", "code", string(logcode.ColonyError), "error", err.Error())
	}
}

// store holds key and certificate back until the metadata come.
func (c *certificates) store(ctx context.Context, name, file string, value []byte) error {
	files := keyring.Bundle{file: slices.Clone(value)}
	c.mu.Lock()
	for suffix, held := range c.pending[name] {
		if suffix != file && file != keyring.Key {
			files[suffix] = held
		}
	}
	delete(c.pending, name)
	incomplete := file == keyring.Key || file == keyring.Certificate
	if incomplete {
		c.pending[name] = files
	}
	c.mu.Unlock()
	if incomplete {
		return nil
	}
	add := func(b keyring.Bundle) { maps.Copy(b, files) }
	if files[keyring.Certificate] == nil {
		return c.change(ctx, name, add)
	}
	// A reload must not cost a certificate that was just issued.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeDeadline)
	defer cancel()
	err := c.change(ctx, name, add)
	for err != nil && honeyant.KindOf(err) != honeyant.Invalid && wait.For(ctx, retryPause) == nil {
		err = c.change(ctx, name, add)
	}
	if err != nil {
		c.mu.Lock()
		c.pending[name] = files // certmagic now deletes them, and must not hit the former ones
		c.mu.Unlock()
	}
	return err
}

func (c *certificates) remove(ctx context.Context, name, file string) error {
	c.mu.Lock()
	_, held := c.pending[name][file]
	delete(c.pending[name], file)
	if c.pending[name][keyring.Key] == nil {
		delete(c.pending, name)
	}
	c.mu.Unlock()
	if held {
		return nil
	}
	return c.change(ctx, name, func(b keyring.Bundle) { delete(b, file) })
}

func (c *certificates) change(ctx context.Context, name string, edit func(keyring.Bundle)) error {
	ctx, cancel := context.WithTimeout(ctx, callDeadline)
	defer cancel()
	defer c.forget()
	var value []byte
	err := c.registry.Update(ctx, keyring.Prefix+name, func(old []byte) ([]byte, error) {
		b := keyring.DecodeBundle(old)
		edit(b)
		value = b.Encode()
		return value, nil
	})
	if err == nil {
		c.keepCopy(ctx, name, value)
	}
	return err
}

// keepExpired is how long the copy of a certificate outlasts its last change and its validity.
const keepExpired = 30 * 24 * time.Hour

// prune deletes the copies of sites that are long gone. certmagic cleans the registry.
func (c *certificates) prune() {
	copies, _ := filepath.Glob(filepath.Join(c.dir, keyring.Certificates, "*", "*")) // the pattern is valid
	for _, file := range copies {
		info, err := os.Stat(file)
		if err != nil || time.Since(info.ModTime()) < keepExpired {
			continue
		}
		value, err := os.ReadFile(file)
		if err == nil && !keyring.DecodeBundle(value).Usable() {
			_ = os.Remove(file) // the next start tries again
		}
	}
}
