package container

import (
	"cmp"
	"context"
	"log/slog"
	"os"

	"github.com/honeyant/honeyant/internal/util/howto"
	"github.com/honeyant/honeyant/node"
)

// awaitRestore takes the place of creating a colony. Stopping the daemon ends it.
func awaitRestore(ctx context.Context, log *slog.Logger) error {
	log.Info("waiting for a restore, as HONEYANT_RESTORE says", "run", howto.WhileStopped(howto.Here, "backup restore --from s3://BUCKET/PREFIX"))
	<-ctx.Done()
	return ctx.Err()
}

// Complete adds what the container's variables say to the place of a restored machine.
func Complete(p node.Place) (node.Place, error) {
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
