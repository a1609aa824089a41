package container

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/wait"
)

// keyPace is how often a member looks for its key, and tells the others that it waits.
const keyPace = 2 * time.Second

// identity loads the identity of the node in dir, with the key in keyFile or else in the stored
// key_file. Kinds: NotExist if it has none, Permission without the right key.
func identity(dir, keyFile string) (*cluster.Identity, error) {
	path := config.Layout(dir).Identity()
	id, err := cluster.LoadIdentity(path)
	if !errors.Is(err, honeyant.Permission) {
		return id, err
	}
	c, unread := config.Load(dir)
	if unread != nil {
		return nil, err
	}
	key, unread := diskkey.Load(cmp.Or(keyFile, c.KeyFile))
	if unread != nil {
		return nil, err
	}
	return cluster.LoadEncryptedIdentity(path, key)
}

// keyFileHere returns the key file that this process's environment names.
func keyFileHere() string { return strings.TrimSpace(os.Getenv(prefix + "KEY_FILE")) }

// AwaitKey returns when the member in dir has its key, or needs none. If the container ended
// instead, the engine would start it ever more rarely.
func AwaitKey(ctx context.Context, dir string, log *slog.Logger) error {
	for said := ""; ; {
		lacking := config.AwaitedKey(dir)
		if lacking == nil {
			return nil
		}
		_, err := identity(dir, keyFileHere())
		if err == nil { // the key has a new place
			return nil
		}
		if lacking.Error() != said {
			said = lacking.Error()
			log.Warn(said)
		}
		_ = cluster.TellLocked(ctx, config.Layout(dir), rpc.DialJoin) // then the others call it down
		err = wait.For(ctx, keyPace)
		if err != nil {
			return err
		}
	}
}

// checkKey refuses a key that is missing, or that does not unlock this machine.
func (s *Settings) checkKey(f *faults) {
	if s.place.KeyFile == "" {
		return
	}
	if !filepath.IsAbs(s.place.KeyFile) { // it may be the key, which an error would quote
		f.add("key_file", "give the whole path of a file, such as /run/honeyant/key, and not the key itself")
		s.place.KeyFile = ""
		return
	}
	_, err := diskkey.Load(s.place.KeyFile)
	if err != nil {
		f.add("key_file", "%s; it must be on a volume of the container, and `honeyant key create FILE` makes one", honeyant.Plain(err))
		s.place.KeyFile = "" // the configuration would report it again
		return
	}
	_, err = identity(s.place.Dir, s.place.KeyFile)
	if errors.Is(err, honeyant.Permission) {
		f.add("key_file", "%s", honeyant.Plain(err))
	}
}
