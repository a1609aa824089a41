// A site's --admin and --login are lists of names, and stay when a user is removed. So a later user
// of such a name starts without them, and gets each site from a command that names them for it.

package accounts

import (
	"context"
	"slices"
	"time"
)

// begin makes the entry that of a new user.
func (a *Account) begin(drives []string) {
	a.Successor, a.Removed = a.Removed, false
	a.Since = time.Now().UTC()
	a.admit(drives)
}

// IsMeantAt reports whether the user's name stands for them in the flags of a site.
func (a Account) IsMeantAt(siteID string) bool {
	return !a.Successor || slices.Contains(a.NamedAt, siteID)
}

// NameAt records that the user's name was typed in --admin or --login of these sites.
func (s Store) NameAt(ctx context.Context, name string, siteIDs []string) error {
	return s.changeUser(ctx, name, func(a *Account) error {
		for _, id := range siteIDs {
			if !a.IsMeantAt(id) {
				a.NamedAt = append(a.NamedAt, id)
			}
		}
		return nil
	})
}
