package container

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/internal/host/howto"
	"github.com/honeyant/honeyant/provision/kubeapi"
)

// asideDeadline bounds the end of an entry point that runs no daemon.
const asideDeadline = 2 * time.Minute

// awaitRestore takes the place of creating a colony. SetUp ends it.
func awaitRestore(ctx context.Context, log *slog.Logger) error {
	log.Info("waiting for a restore, as HONEYANT_RESTORE says", "run", "honeyant backup restore --from s3://BUCKET/PREFIX")
	<-ctx.Done()
	return ctx.Err()
}

// betweenColonies reports whether a removed machine has put its data aside, and has not joined
// again. For a pod, the Secret decides what comes next.
func betweenColonies(dir string) bool {
	aside, _ := fs.Glob(os.DirFS(dir), "removed-*") // the pattern is valid
	return len(aside) > 0 && howto.Current() != howto.Kubernetes
}

// SetUp lets restore make a member of a container that is none yet. The entry point stands aside
// meanwhile, and then starts anew.
func SetUp(ctx context.Context, p daemon.NodeOptions, restore func(daemon.NodeOptions) error) error {
	environ := os.Environ()
	if howto.Current() == howto.Kubernetes {
		environ = append(environ, podVariables(secretKeyFile)...)
	}
	p, err := complete(p, environ)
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

// podVariables returns the name and the disk key of a new pod. Prepare sets them only in the entry
// point, which `exec` does not inherit from.
func podVariables(keyFile string) []string {
	all := []string{prefix + "NAME=" + kubeapi.MemberName(os.Getenv(prefix+"NAME"))}
	_, noKey := os.Stat(keyFile)
	if noKey == nil {
		all = append(all, prefix+"KEY_FILE="+cmp.Or(keyFileHere(), keyFile))
	}
	return all
}

// complete adds what the container's variables say to the place of a restored machine.
func complete(p daemon.NodeOptions, environ []string) (daemon.NodeOptions, error) {
	s, err := Read(p.Dir, environ)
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
