package accounts

import "context"

// AllowLinks turns a user's links on or off.
func (s Store) AllowLinks(ctx context.Context, name string, allowed bool) error {
	return s.changeUser(ctx, name, func(a *Account) error {
		a.NoLinks = !allowed
		return nil
	})
}
