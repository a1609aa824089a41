package gateway

import (
	"context"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/caddyserver/caddy/v2"

	"github.com/honeyant/honeyant/drive/webdav"
	"github.com/honeyant/honeyant/internal/inflight"
	"github.com/honeyant/honeyant/internal/logcode"
)

// shared is what all modules of a process have in common, over all configurations.
type shared struct {
	ledger *inflight.Ledger
	log    atomic.Pointer[slog.Logger] // of the newest configuration

	servers *caddy.UsagePool // see keep

	mu   sync.Mutex             // guards dirs
	dirs map[string]*webdav.Dir // by path: their locks outlive a configuration
}

func newShared(p Parts) *shared {
	s := &shared{ledger: p.Ledger, servers: caddy.NewUsagePool(), dirs: map[string]*webdav.Dir{}}
	s.log.Store(slog.New(slog.DiscardHandler))
	p.Ledger.Observe(inflight.Observer{Fired: s.fired})
	return s
}

// davDir returns the directory at path as it is served.
func (s *shared) davDir(path string) *webdav.Dir {
	path = filepath.Clean(path)
	s.mu.Lock()
	defer s.mu.Unlock()
	d, ok := s.dirs[path]
	if !ok {
		d = webdav.New(path)
		s.dirs[path] = d
	}
	return d
}

// fired logs a deadline with its code, at the level that the code has.
func (s *shared) fired(e inflight.Entry, why *inflight.Ending) {
	s.log.Load().LogAttrs(context.Background(), levelOf(why.Code), why.Text,
		slog.String("code", string(why.Code)), slog.String("deadline", string(why.Name)), slog.Float64("limit_seconds", why.Limit.Seconds()),
		slog.Uint64("id", uint64(e.ID)), slog.String("kind", string(e.Kind)), slog.String("side", string(e.Side)), slog.String("phase", string(e.Phase)),
		slog.String("client", e.Client), slog.String("origin", e.Origin), slog.String("route", e.Route), slog.String("host", e.Host),
		slog.String("path", e.Path), slog.Float64("age_seconds", e.AgeSeconds), slog.Int64("out_bytes", e.OutBytes))
}

func levelOf(id logcode.ID) slog.Level {
	e, _ := logcode.Find(string(id))
	switch e.Level {
	case "debug":
		return slog.LevelDebug
	case "warn":
		return slog.LevelWarn
	case "error":
		return slog.LevelError
	}
	return slog.LevelInfo
}
