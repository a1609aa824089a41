package cluster

import (
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base32"
	"errors"
	"path/filepath"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/diskkey"
)

// RecoveryKey decrypts the copy of the authority that is kept in buckets. With both, a new machine
// can restore the colony. It is derived from the authority's key, so it never changes.
type RecoveryKey [32]byte

const (
	recoveryInfo    = "honeyant recovery key 1"
	recoveryPrefix  = "hrk1-"
	recoveryPurpose = "authority"
)

var recoveryEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// Text returns the key as people store it.
func (k RecoveryKey) Text() string { return recoveryPrefix + recoveryEncoding.EncodeToString(k[:]) }

// ParseRecoveryKey reads the result of Text, in any case and with any spaces. Kinds: Invalid.
func ParseRecoveryKey(text string) (RecoveryKey, error) {
	digits, ok := strings.CutPrefix(strings.ToLower(strings.Join(strings.Fields(text), "")), recoveryPrefix)
	raw, err := recoveryEncoding.DecodeString(digits)
	if !ok || err != nil || len(raw) != len(RecoveryKey{}) {
		return RecoveryKey{}, honeyant.E("cluster.ParseRecoveryKey", honeyant.Invalid, "", errors.New("a recovery key is hrk1- and 52 letters and digits, as `honeyant store key` prints it"))
	}
	return RecoveryKey(raw), nil
}

// derive returns a 32-byte key that depends on the authority's key and on info.
func (c *CA) derive(info string) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(c.key)
	if err != nil {
		return nil, err
	}
	return hkdf.Key(sha256.New, der, []byte(c.cluster), info, 32)
}

// RecoveryKey returns the colony's recovery key.
func (c *CA) RecoveryKey() (k RecoveryKey, err error) {
	raw, err := c.derive(recoveryInfo)
	copy(k[:], raw)
	return k, err
}

// Vault returns the colony's vault.
func (c *CA) Vault() (*Vault, error) { return c.vaultFor(vaultInfo) }

func (c *CA) vaultFor(info string) (*Vault, error) {
	key, err := c.derive(info)
	if err != nil {
		return nil, err
	}
	return NewVault(key)
}

// Escrow encrypts the authority with the recovery key.
func (c *CA) Escrow() ([]byte, error) {
	v, err := c.vaultFor(recoveryInfo)
	if err != nil {
		return nil, err
	}
	cert, key, err := c.MarshalPEM()
	if err != nil {
		return nil, err
	}
	return v.Seal(recoveryPurpose, [2]string{string(cert), string(key)})
}

// Recover decrypts the result of Escrow. Kinds: Invalid.
func (k RecoveryKey) Recover(escrow []byte) (*CA, error) {
	v, err := NewVault(k[:])
	if err != nil {
		return nil, err
	}
	var pem [2]string
	if v.Open(recoveryPurpose, escrow, &pem) != nil {
		return nil, honeyant.E("cluster.Recover", honeyant.Invalid, "", errors.New("the recovery key does not fit; it is mistyped or belongs to another colony"))
	}
	return ParseCA([]byte(pem[0]), []byte(pem[1]))
}

// NodeKey returns the public key of the identity in dir, and creates the key if there is none.
func NodeKey(dir string, disk *diskkey.Key) ([]byte, error) {
	key, _, err := ensureKey(dir, disk)
	if err != nil {
		return nil, err
	}
	return x509.MarshalPKIXPublicKey(key.Public())
}

// Certify completes the identity in dir as that of node.
func (c *CA) Certify(dir string, disk *diskkey.Key, node honeyant.NodeID) error {
	key, _, err := ensureKey(dir, disk)
	if err != nil {
		return err
	}
	der, err := c.sign(key.Public(), node)
	if err != nil {
		return err
	}
	if err := config.WriteFile(filepath.Join(dir, fileCACert), encodeCert(c.cert.Raw), 0o644); err != nil {
		return err
	}
	return config.WriteFile(filepath.Join(dir, fileCert), encodeCert(der), 0o644)
}
