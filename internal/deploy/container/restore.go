package container

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"time"

	"github.com/honeyant/honeyant/node"
)

// asideDeadline bounds the end of an entry point that runs no daemon.
const asideDeadline = 2 * time.Minute

// awaitRestore takes the place of creating a colony. SetUp ends it.
func awaitRestore(ctx context.Context, log *slog.Logger) error {
	log.Info("waiting for a restore, as HONEYANT_RESTORE says", "run", "honeyant backup restore --from s3://BUCKET/PREFIX")
	<-ctx.Done()
	return ctx.Err()
}

// SetUp lets restore make a member of a container that is none yet. The entry point stands aside
// meanwhile, and then starts anew.
func SetUp(ctx context.Context, p node.Place, restore func(node.Place) error) error {
	p, err := complete(p)
	if err != nil {
		return err
	}
	stopping, cancel := context.WithTimeout(ctx, asideDeadline)
	defer cancel()
	err = Stop(stopping, p.Dir)
	if err == nil {
		err = restore(p)
	}
	if ctx.Err() != nil { // an interrupted restore has the directory until its process ends
		return err
	}
	return errors.Join(err, Start(p.Dir))
}

// complete adds what the container's variables say to the place of a restored machine.
func complete(p node.Place) (node.Place, error) {
	s, err := Read(p.Dir, os.Environ())
	if err != nil {
		return p, err
	}
	p.Name, p.Zone = cmp.Or(p.Name, s.place.Name), cmp.Or(p.Zone, s.place.Zone)
	p.Listen, p.Advertise = cmp.Or(p.Listen, s.place.Listen), cmp.Or(p.Advertise, s.place.Advertise)
	p.KeyFile = cmp.Or(p.KeyFile, s.place.KeyFile)
	p.NoStore = p.NoStore || s.place.NoStore
	return p, nil
}

// Login returns the user that this container sets at each start, or "" if it runs no gateway.
func Login(dir string) string {
	s, err := Read(dir, os.Environ())
	if err != nil || len(s.gateway.sites) == 0 {
		return ""
	}
	return s.gateway.user
}
