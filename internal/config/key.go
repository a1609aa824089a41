package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/internal/host/howto"
)

// AwaitedKey says that the member in dir cannot start for lack of its disk key, and what to do. It
// returns nil for any other directory, and for one that this user cannot read.
func AwaitedKey(dir string) error {
	identity := Layout(dir).Identity()
	_, alone := os.Stat(filepath.Join(identity, "node.crt"))
	secret, unread := os.ReadFile(filepath.Join(identity, "node.key"))
	c, err := Load(dir)
	if errors.Join(alone, unread, err) != nil {
		return nil
	}
	const waits = "this machine is encrypted, and waits for its key"
	if c.KeyFile == "" {
		if diskkey.Sealed(secret) {
			return fmt.Errorf("%s: %s names no key_file; see `honeyant help encryption`", waits, Layout(dir).ConfigFile())
		}
		return nil
	}
	key, err := diskkey.Load(c.KeyFile)
	if err == nil {
		_, err = key.Open(secret)
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, os.ErrNotExist) && howto.InImage():
		return fmt.Errorf("%s: %s is missing. Put your copy there", waits, c.KeyFile)
	case errors.Is(err, os.ErrNotExist):
		return fmt.Errorf("%s: %s is missing. Put your copy there, or send it with: honeyant up --key-file FILE USER@HOST", waits, c.KeyFile)
	}
	return fmt.Errorf("%s: %s does not unlock it (%w). Put the right key there", waits, c.KeyFile, err)
}
