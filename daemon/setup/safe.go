package setup

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/meta"
)

// Safe is the leader's side of a Store. It encrypts with the recovery key, which
// only machines that keep the metadata have: a users file has S3 secrets in clear.
type Safe struct {
	Leader meta.Doer            // this node's own
	Map    func() *honeyant.Map // the leader's
	Caller func(context.Context) honeyant.NodeID
}

// vaults returns the vault of level 5, and the one that all members have.
func (s *Safe) vaults(ctx context.Context) (voters, members *cluster.Vault, _ error) {
	ca, err := cluster.LoadCA(ctx, s.Leader)
	if err != nil {
		return nil, nil, err
	}
	key, err := ca.RecoveryKey()
	if err != nil {
		return nil, nil, err
	}
	if voters, err = cluster.NewVault(key[:]); err != nil {
		return nil, nil, err
	}
	members, err = ca.Vault()
	return voters, members, err
}

// Seal stores the caller's packed Setup.
func (s *Safe) Seal(ctx context.Context, packed []byte) (none struct{}, _ error) {
	vault, _, err := s.vaults(ctx)
	if err != nil {
		return none, err
	}
	return none, store(ctx, s.Leader, vault, s.Caller(ctx), packed)
}

// Names returns a machine's Setup without the contents of its files.
func (s *Safe) Names(ctx context.Context, of Machine) (Setup, error) {
	stored, err := s.read(ctx, of)
	for name := range stored.Files {
		stored.Files[name] = nil
	}
	return stored, err
}

// Open returns a machine's Setup. Any member may take the place of a lost machine. The users of one
// that runs go only to those that have the key anyway.
func (s *Safe) Open(ctx context.Context, of Machine) (Setup, error) {
	stored, err := s.read(ctx, of)
	if err != nil || !stored.HasUsers() {
		return stored, err
	}
	m := s.Map()
	if m == nil {
		return Setup{}, honeyant.E("setup.Open", honeyant.Unavailable, "", errors.New("the leader has just changed; try again"))
	}
	id, _ := honeyant.ParseNodeID(of.ID) // read has checked it
	owner, _ := m.Node(id)
	caller, _ := m.Node(s.Caller(ctx))
	if owner.State == honeyant.NodeUp && caller.ID != id && caller.Role == honeyant.RoleNone {
		return Setup{}, honeyant.E("setup.Open", honeyant.NotPermitted, "",
			fmt.Errorf("%s is up, so only machines that keep the metadata get its users; stop its daemon, and try again when `honeyant node ls` shows it as down", id))
	}
	return stored, nil
}

func (s *Safe) read(ctx context.Context, of Machine) (Setup, error) {
	voters, members, err := s.vaults(ctx)
	if err != nil {
		return Setup{}, err
	}
	stored, err := load(ctx, s.Leader, voters, of)
	if errors.Is(err, honeyant.Permission) { // its machine has not run since level 4
		return load(ctx, s.Leader, members, of)
	}
	return stored, err
}

// HasUsers reports whether one of the files is a gateway's list of users.
func (s *Setup) HasUsers() bool {
	for name := range s.Files {
		if strings.HasPrefix(name, Gateway) && name != Caddyfile && name != Sites {
			return true
		}
	}
	return false
}
