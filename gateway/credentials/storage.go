// certmagic expects a small file system with locks. Gateways that share one order a certificate
// once, and each can answer the authority's challenge. It gives up for good if its test of the
// storage, a lock or the first load fails, so those never fail because the colony is away.

package credentials

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/caddyserver/certmagic"

	"github.com/honeyant/honeyant/api/keyring"
	"github.com/honeyant/honeyant/api/registry"
)

// maxLookups bounds the reads that wait for the colony. Any visitor can ask for a challenge.
const maxLookups = 8

// storage is a certmagic.Storage in the registry.
type storage struct {
	*locks
	registry     registry.Client
	certificates *certificates
	orders       *orders
	staples      *certmagic.FileStorage // each gateway fetches its own
	probes       sync.Map               // what certmagic writes to test the storage
	lookups      chan struct{}
}

func newStorage(r registry.Client, dir string, log *slog.Logger) *storage {
	return &storage{locks: newLocks(r, log), registry: r, certificates: newCertificates(r, dir, log), orders: newOrders(r),
		staples: &certmagic.FileStorage{Path: filepath.Join(dir, "staples")}, lookups: make(chan struct{}, maxLookups)}
}

func isProbe(key string) bool     { return strings.HasPrefix(key, "rw_test_") }
func isStaple(key string) bool    { return strings.HasPrefix(key+"/", "ocsp/") }
func isChallenge(key string) bool { return path.Base(path.Dir(key)) == "challenge_tokens" }

// String is for logs.
func (s *storage) String() string { return "the colony's registry" }

// Lock also makes the next read ask the colony: the last holder may have done the work.
func (s *storage) Lock(ctx context.Context, name string) error {
	err := s.locks.Lock(ctx, name)
	if err == nil {
		s.certificates.noteLock()
	}
	return err
}

// Store implements certmagic.Storage.
func (s *storage) Store(ctx context.Context, key string, value []byte) error {
	bundle, file := splitBundle(key)
	switch {
	case isProbe(key):
		s.probes.Store(key, slices.Clone(value))
		return nil
	case isStaple(key):
		return s.staples.Store(ctx, key, value)
	case file != "":
		return s.certificates.store(ctx, bundle, file, value)
	case isChallenge(key):
		awaitGateways(ctx, s.registry, value)
	}
	ctx, cancel := context.WithTimeout(ctx, callDeadline)
	defer cancel()
	if isRegistration(key) {
		if err := s.registry.Put(ctx, keyring.Prefix+otherHalf(key), nil); err != nil {
			return err
		}
	}
	return s.registry.Put(ctx, keyring.Prefix+key, value)
}

// Load implements certmagic.Storage.
func (s *storage) Load(ctx context.Context, key string) (value []byte, err error) {
	bundle, file := splitBundle(key)
	switch {
	case isProbe(key):
		probe, _ := s.probes.Load(key)
		value, _ = probe.([]byte)
	case isStaple(key):
		return s.staples.Load(ctx, key)
	case file != "":
		value = s.certificates.load(ctx, bundle, file)
	default:
		value, err = s.lookUp(ctx, key)
	}
	if err == nil && len(value) == 0 {
		return nil, fs.ErrNotExist
	}
	return value, err
}

func (s *storage) lookUp(ctx context.Context, key string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, callDeadline)
	defer cancel()
	if isChallenge(key) {
		select {
		case s.lookups <- struct{}{}:
			defer func() { <-s.lookups }()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		return newestChallenge(ctx, s.registry, path.Base(key))
	}
	e, err := s.registry.Get(ctx, keyring.Prefix+key)
	return e.Value, err
}

// Delete implements certmagic.Storage.
func (s *storage) Delete(ctx context.Context, key string) error {
	ctx, cancel := context.WithTimeout(ctx, callDeadline)
	defer cancel()
	bundle, file := splitBundle(key)
	switch {
	case isProbe(key):
		s.probes.Delete(key)
		return nil
	case isStaple(key):
		return s.staples.Delete(ctx, key)
	case file != "":
		return s.certificates.remove(ctx, bundle, file)
	}
	entries, err := s.within(ctx, key)
	for _, e := range entries {
		err = errors.Join(err, s.registry.Put(ctx, e.Key, nil))
	}
	return err
}

// within returns the entry of a key and those below it.
func (s *storage) within(ctx context.Context, key string) ([]registry.Entry, error) {
	ctx, cancel := context.WithTimeout(ctx, callDeadline)
	defer cancel()
	key = keyring.Prefix + key
	entries, err := s.registry.List(ctx, key)
	return slices.DeleteFunc(entries, func(e registry.Entry) bool { return e.Key != key && !strings.HasPrefix(e.Key, key+"/") }), err
}

// Exists implements certmagic.Storage.
func (s *storage) Exists(ctx context.Context, key string) bool {
	_, err := s.Stat(ctx, key)
	return err == nil
}

// Stat implements certmagic.Storage. Files of certificates have no time.
func (s *storage) Stat(ctx context.Context, key string) (certmagic.KeyInfo, error) {
	if isStaple(key) {
		return s.staples.Stat(ctx, key)
	}
	if _, file := splitBundle(key); file != "" || isProbe(key) {
		value, err := s.Load(ctx, key)
		return certmagic.KeyInfo{Key: key, Size: int64(len(value)), IsTerminal: true}, err
	}
	entries, err := s.within(ctx, key)
	if err == nil && len(entries) == 0 {
		err = fs.ErrNotExist
	}
	info := certmagic.KeyInfo{Key: key}
	for _, e := range entries {
		if e.Modified.After(info.Modified) {
			info.Modified = e.Modified
		}
		if slices.Contains(filesOf(e), key) {
			info.Size, info.IsTerminal = int64(len(e.Value)), true
		}
	}
	return info, err
}

// filesOf returns the keys by which certmagic knows an entry.
func filesOf(e registry.Entry) (keys []string) {
	key := strings.TrimPrefix(e.Key, keyring.Prefix)
	if bundle, _ := splitBundle(key); bundle == "" {
		return []string{key}
	}
	for suffix := range keyring.DecodeBundle(e.Value) {
		keys = append(keys, path.Join(key, path.Base(key)+suffix))
	}
	return keys
}

// List implements certmagic.Storage.
func (s *storage) List(ctx context.Context, dir string, recursive bool) (keys []string, err error) {
	if isStaple(dir) {
		return s.staples.List(ctx, dir, recursive)
	}
	entries, err := s.within(ctx, dir)
	entries = withoutHalfAccounts(entries)
	if err == nil && len(entries) == 0 {
		err = fs.ErrNotExist
	}
	for _, e := range entries {
		for _, key := range filesOf(e) {
			for ; len(key) > len(dir); key = path.Dir(key) {
				if recursive || path.Dir(key) == dir {
					keys = append(keys, key)
				}
			}
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys), err
}

var (
	_ certmagic.Storage   = (*storage)(nil)
	_ certmagic.TryLocker = (*storage)(nil)
)
