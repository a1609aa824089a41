package cluster

import (
	"os"
	"path/filepath"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/diskkey"
)

// openSecret decrypts a private key that was read from dir. With that key, the thief of a disk
// could ask the other members for every file.
func openSecret(dir string, content []byte, disk *diskkey.Key) ([]byte, error) {
	plain, err := disk.Open(content)
	if err != nil {
		return nil, honeyant.E("cluster.LoadIdentity", honeyant.Permission, filepath.Dir(dir), err)
	}
	return plain, nil
}

// Encrypted reports whether the node's private key is encrypted on the disk.
func (i *Identity) Encrypted() bool {
	content, err := os.ReadFile(filepath.Join(i.dir, fileKey))
	return err == nil && diskkey.Sealed(content)
}

// Encrypt encrypts the node's private key with the disk key that the identity was loaded with.
func (i *Identity) Encrypt() error {
	_, _, err := ensureKey(i.dir, i.disk)
	return err
}
