package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// loadKey reads a disk key. An empty path gives nil.
func loadKey(path string) (*diskkey.Key, error) {
	if path == "" {
		return nil, nil
	}
	key, err := diskkey.Load(path)
	if errors.Is(err, os.ErrNotExist) {
		err = errors.New("the key file is missing: put your copy of the key there; see `honeyant help encryption`")
	}
	if err != nil {
		return nil, honeyant.E("node.Key", honeyant.Permission, path, err)
	}
	return key, nil
}

// unlock loads the identity of the node in dir, and makes the parts use its disk key, if it has
// one. Only an encrypted identity comes with encrypted files, so a missing or wrong key is noticed
// here, before anything else is read.
func (p *Parts) unlock(dir *config.Dir) (*cluster.Identity, error) {
	c, err := config.Load(string(dir.Layout))
	if err != nil {
		return nil, err
	}
	if p.key, err = loadKey(c.KeyFile); err != nil {
		return nil, err
	}
	id, err := cluster.LoadEncryptedIdentity(dir.Identity(), p.key)
	if err == nil && p.key != nil && !id.Encrypted() {
		err = beginEncryption(dir, id)
	}
	p.FS = pebblekv.EncryptFS(p.FS, p.key)
	return id, err
}

// tellOfKey follows unlock. Without its key the node tells the others what it waits for. With the
// key it prepares for that.
func (n *settings) tellOfKey(ctx context.Context, unlocked error) {
	var err error
	switch {
	case unlocked == nil && n.parts.key != nil:
		err = n.identity.PrepareNotice()
	case unlocked != nil && config.AwaitedKey(n.path) != nil:
		err = cluster.TellLocked(ctx, n.dir.Layout, n.parts.DialJoin)
	}
	if err != nil {
		n.log.Warn("the other machines will not learn when this one waits for its key", "error", err)
	}
}

// beginEncryption turns encryption on for a node that ran without it. Below its format level, the
// node must stay readable for the program that it ran before.
func beginEncryption(dir *config.Dir, id *cluster.Identity) error {
	m, err := cluster.LoadMap(dir.MapFile())
	if err != nil {
		return err
	}
	if level := wire.LevelOf(m); level < feature.Encoding {
		return honeyant.E("node.Open", honeyant.Unsupported, dir.ConfigFile(), fmt.Errorf(
			"key_file needs format level %d, and the colony is at %d: remove the line until all machines have run this version for a minute", feature.Encoding, level))
	}
	return id.Encrypt()
}

// compresses reports whether the stores may compress new chunks.
func (n *Node) compresses() bool {
	return n.cfg.Compress && n.colony.joined() && n.level() >= feature.Encoding
}

// KeyBesideData reports whether the key file is on a file system that it is meant to protect.
func KeyBesideData(c *config.Config) bool {
	return sameDisk(c.KeyFile, c.Dir) || hasStoreOn(c, c.KeyFile)
}

// hasStoreOn reports whether a store shares its file system with path.
func hasStoreOn(c *config.Config, path string) bool {
	return slices.ContainsFunc(c.Stores, func(s config.Store) bool { return sameDisk(s.Path, path) })
}
