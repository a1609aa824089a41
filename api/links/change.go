// This file changes a link that has already been sent. The link keeps its address, password and
// limits. A revoked or expired link is never revived.

package links

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
)

// Change is what can be changed in a link. Zero leaves a thing as it is.
type Change struct {
	Until  time.Time // a later expiry
	ByName bool
}

var errNotByName = refuse(honeyant.Invalid, "only a link to a file can go by its name")

// Latest returns the time beyond which the link cannot be extended. It never changes, so it names
// the count of what a link has collected. Older releases name that by the expiry.
func (l Link) Latest() time.Time {
	if l.Kind == Collect && l.Dir == 0 {
		return l.Expires
	}
	return l.Created.Add(MaxLife)
}

// Change returns the changed link. Errors: NotExist, Invalid.
func (s Store) Change(ctx context.Context, id string, c Change) (Link, error) {
	err := s.Registry.Update(ctx, keyOf(id), func(old []byte) ([]byte, error) {
		l, ok := decode(registry.Entry{Key: keyOf(id), Value: old})
		if !ok || l.Expired() {
			return nil, errNoLink
		}
		if err := c.check(l); err != nil {
			return nil, err
		}
		if !c.Until.IsZero() {
			l.Expires = c.Until.UTC()
		}
		l.ByName = l.ByName || c.ByName
		return encode(l)
	})
	if err != nil {
		return Link{}, err
	}
	return s.Get(ctx, id)
}

func (c Change) check(l Link) error {
	switch {
	case c.ByName && l.Kind != File:
		return errNotByName
	case l.Dir == 0 && (c.ByName || l.Kind == Collect):
		return refuse(honeyant.Invalid, "this link is from an older release, and cannot be changed so; make a new one")
	case c.Until.After(l.Latest()):
		return refuse(honeyant.Invalid, "this link can last until %s; make a new one for longer", l.Latest().Format(time.DateOnly))
	case !c.Until.IsZero() && c.Until.Before(l.Expires):
		return refuse(honeyant.Invalid, "this link works until %s already; to end it sooner, revoke it", l.Expires.Format(time.DateOnly))
	}
	return nil
}
