package accounts

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
)

// CheckLastingLinks fails with Unsupported while a machine may run a release that would refuse the
// newer fields of a link, or ignore NoLinks.
func (s Store) CheckLastingLinks(ctx context.Context) error {
	return s.needLevel(ctx, feature.LastingLinks)
}

func (s Store) needLevel(ctx context.Context, level uint32) error {
	var state upgradeState
	err := upgradeStateMethod.Call(ctx, s.Registry.Call, upgradeRequest{}, &state)
	if err == nil && state.Level < level {
		return refuse(honeyant.Unsupported, "this needs format level %d; upgrade all machines, then run: honeyant upgrade --finish", level)
	}
	return err
}

// AllowLinks turns a user's links on or off.
func (s Store) AllowLinks(ctx context.Context, name string, allowed bool) error {
	if err := s.CheckLastingLinks(ctx); err != nil {
		return err
	}
	return s.changeUser(ctx, name, func(a *Account) error {
		a.NoLinks = !allowed
		return nil
	})
}
