// Visitors learn to trust the root of --internal and the host keys of SFTP, so all gateways need
// the same ones, for good. The first gateway that needs one offers the machine's own, or a new one.
// All then use what the registry has kept, and their copy while the colony is away.

package credentials

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/caddyserver/certmagic"

	"github.com/honeyant/honeyant/api/keyring"
	"github.com/honeyant/honeyant/drive/sftp"
)

// shared returns a key of the colony, and keeps its copy. first is asked if nobody has one.
func (c *Colony) shared(ctx context.Context, key string, first func(context.Context) ([]byte, error)) ([]byte, error) {
	file := filepath.Join(c.dir, key)
	copied, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	deadline := callDeadline
	if len(copied) > 0 {
		if c.asked[key] || time.Now().Before(c.awayUntil) { // it never changes, and a reload holds up new connections
			return copied, nil
		}
		deadline = copyDeadline
	}
	ctx, cancel := context.WithTimeout(ctx, deadline)
	defer cancel()
	e, err := c.registry.Get(ctx, keyring.Prefix+key)
	value := e.Value
	if err == nil && len(value) == 0 {
		value = copied
		if len(value) == 0 {
			value, err = first(ctx)
		}
		if err == nil {
			value, err = keyring.Offer(ctx, c.registry, key, value)
		}
	}
	switch {
	case err == nil:
		c.asked[key] = true
		return value, keep(ctx, file, value)
	case len(copied) > 0:
		c.awayUntil = time.Now().Add(awayFor)
		return copied, nil
	}
	return nil, fmt.Errorf("getting %s from the colony: %w", key, err)
}

// hostKeys puts the keys of SFTP into the copy.
func (c *Colony) hostKeys(ctx context.Context, own certmagic.Storage) error {
	generate := []func() ([]byte, error){sftp.NewHostKey, sftp.NewECDSAHostKey, sftp.NewRSAHostKey}
	for i, key := range keyring.HostKeys {
		_, err := c.shared(ctx, key, func(ctx context.Context) ([]byte, error) {
			value, err := own.Load(ctx, key)
			if errors.Is(err, fs.ErrNotExist) {
				return generate[i]()
			}
			return value, err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// authority is the files of the colony's root on this machine.
type authority struct {
	certificate, key string
	// issued is for this gateway's intermediate and certificates. They live for hours, and are
	// renewed without the colony. Another root has another directory.
	issued string
}

func (c *Colony) authority(ctx context.Context, own certmagic.Storage) (authority, error) {
	both, err := c.shared(ctx, keyring.Authority, func(ctx context.Context) ([]byte, error) {
		certificate, err := own.Load(ctx, keyring.OwnRootCertificate)
		key, keyErr := own.Load(ctx, keyring.OwnRootKey)
		if err = errors.Join(err, keyErr); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		if _, err := keyring.Pair(certificate, key); err != nil {
			return newRoot()
		}
		return slices.Concat(certificate, key), nil
	})
	if err != nil {
		return authority{}, err
	}
	root, key := pem.Decode(both)
	if root == nil {
		return authority{}, errors.New("the colony's authority is damaged")
	}
	dir := filepath.Join(c.dir, filepath.Dir(keyring.Authority))
	sum := sha256.Sum256(root.Bytes)
	a := authority{filepath.Join(dir, "root.crt"), filepath.Join(dir, "root.key"), filepath.Join(dir, fmt.Sprintf("%x", sum[:8]))}
	return a, errors.Join(keep(ctx, a.certificate, pem.EncodeToMemory(root)), keep(ctx, a.key, key))
}

// rootYears outlasts a colony, since nothing renews a root.
const rootYears = 30

func newRoot() ([]byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	// Browsers confuse two roots of one name.
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "Honeyant colony " + rand.Text()[:8]},
		NotBefore: now.AddDate(0, 0, -1), NotAfter: now.AddDate(rootYears, 0, 0),
		IsCA: true, BasicConstraintsValid: true, MaxPathLen: 1, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return nil, err
	}
	private, err := certmagic.PEMEncodePrivateKey(key)
	return slices.Concat(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), private), err
}
