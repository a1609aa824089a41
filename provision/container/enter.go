package container

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/filesystem/fuse/holder"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	firstPause, longestPause = time.Second, 30 * time.Second // between attempts that fail
	lookPace                 = 100 * time.Millisecond        // for the holder and the mount
	holderDeadline           = time.Minute                   // for its container to start
)

// Member reports whether the directory belongs to a colony. In doubt it does.
func (s *Settings) Member() bool {
	id, err := identity(s.place.Dir, s.place.KeyFile)
	if err != nil {
		return !errors.Is(err, honeyant.NotExist)
	}
	return !id.Founding()
}

// Found creates a colony.
func (s *Settings) Found(ctx context.Context) error {
	_, err := daemon.Init(ctx, s.place) // its token must not reach the log
	return err
}

// Join makes one attempt to join a colony.
func (s *Settings) Join(ctx context.Context, j api.Join) error {
	_, err := daemon.Join(ctx, s.place, j)
	return err
}

// Enter joins the colony that the settings name, however long it does not answer. If they name
// none, it creates one.
func Enter(ctx context.Context, s *Settings, log *slog.Logger) error {
	if s.join.Address == "" && s.restore {
		return awaitRestore(ctx, log)
	}
	if s.join.Address == "" && betweenColonies(s.place.Dir) {
		return config.ErrRemoved
	}
	if s.join.Address == "" {
		log.Info("creating a colony")
		return s.Found(ctx)
	}
	log.Info("joining a colony", "member", s.join.Address)
	for pause := firstPause; ; pause = wait.Next(pause, firstPause, longestPause) {
		err := s.Join(ctx, s.join)
		if !errors.Is(err, honeyant.Unavailable) {
			return err
		}
		log.Warn("the colony does not answer; is its port open to this machine?", "error", honeyant.Plain(err), "retry", pause)
		if err := wait.For(ctx, pause); err != nil {
			return err
		}
	}
}

// AwaitHolder waits for the holder's container, if there is one. A mount that begins without it
// would end with this daemon.
func (s *Settings) AwaitHolder(ctx context.Context, log *slog.Logger) error {
	for began := time.Now(); s.Held && !holder.Listens(s.place.Dir); {
		if time.Since(began) > holderDeadline {
			log.Warn("no holder runs on this volume, although HONEYANT_HOLDER says so; going on without")
			break
		}
		if err := wait.For(ctx, lookPace); err != nil {
			return err
		}
	}
	return nil
}

// Apply stores the settings for the daemon and the gateway. Kind: Conflict if a daemon runs.
func (s *Settings) Apply() error {
	dir, err := config.OpenDir(s.place.Dir)
	if err != nil {
		return err
	}
	defer dir.Close()
	if s.refused {
		return nil
	}
	c, err := s.config()
	if err == nil {
		err = config.Write(s.place.Dir, c)
	}
	if err == nil {
		err = s.gateway.store(filepath.Join(s.place.Dir, gatewayDir))
	}
	if err == nil && s.allow != nil {
		err = s.allow.Save(s.place.Dir)
	}
	if err != nil {
		return fmt.Errorf("storing the settings: %w", err)
	}
	return nil
}
