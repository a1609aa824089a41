package cluster

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"encoding/json"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
)

// Vault encrypts secrets that all members need, such as a bucket's credentials, so that they can be
// stored in ordinary settings and in backups. Its key is derived from the authority's key. Members
// get it from the leader and keep it only in memory.
type Vault struct{ aead cipher.AEAD }

const (
	vaultInfo    = "honeyant vault key 1"
	vaultTimeout = 10 * time.Second
)

// NewVault returns the vault with a 32-byte key.
func NewVault(key []byte) (*Vault, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	return &Vault{aead}, err
}

// Seal encrypts the JSON form of secret. Open needs the same purpose.
func (v *Vault) Seal(purpose string, secret any) ([]byte, error) {
	plain, err := json.Marshal(secret)
	if err != nil {
		return nil, err
	}
	return v.aead.Seal(nil, nil, plain, []byte(purpose)), nil
}

// Open decrypts the result of Seal into secret. Kinds: Permission.
func (v *Vault) Open(purpose string, sealed []byte, secret any) error {
	plain, err := v.aead.Open(nil, nil, sealed, []byte(purpose))
	if err != nil {
		return honeyant.E("cluster.Vault", honeyant.Permission, purpose, errors.New("it was encrypted with another key, or is damaged"))
	}
	return json.Unmarshal(plain, secret)
}

// Vault returns the colony's vault. The first call needs a leader.
func (a *Agent) Vault(ctx context.Context) (*Vault, error) {
	if v := a.vault.Load(); v != nil {
		return v, nil
	}
	ctx, cancel := context.WithTimeout(ctx, vaultTimeout)
	defer cancel()
	key, err := a.askLeader(ctx, MethodVault, nil)
	if err != nil {
		return nil, err
	}
	v, err := NewVault(key)
	if err == nil {
		a.vault.Store(v)
	}
	return v, err
}

// onVault gives the vault's key to a member.
func (a *Agent) onVault(ctx context.Context, peer honeyant.NodeID, _ rpc.Method, _ []byte) ([]byte, error) {
	const op = "cluster.Vault"
	var m *honeyant.Map
	if a.o.Tracker != nil {
		m = a.o.Tracker.Map()
	}
	if m == nil {
		return nil, honeyant.E(op, honeyant.NotLeader, "", nil)
	}
	if n, ok := m.Node(peer); !ok || n.State == honeyant.NodeRemoved {
		return nil, honeyant.E(op, honeyant.Permission, peer.String(), errors.New("not a member"))
	}
	ca, err := LoadCA(ctx, a.o.Tracker.o.Doer)
	if err != nil {
		return nil, err
	}
	return ca.derive(vaultInfo)
}
