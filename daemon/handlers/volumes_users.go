package handlers

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/meta/setting"
)

// volumeUsers is the setting that lists the machines that may use a volume (doc/format/meta.md). It
// speaks for those that are silent, and decides a race between a use and a removal: a machine
// changes it after its use has begun, and a removal reads it before it asks the machines.
type volumeUsers struct {
	Machines []string     `json:"machines,omitempty"`
	Removing honeyant.Ino `json:"removing,omitempty"` // the directory that nobody may enter
	Change   string       `json:"change"`             // random: it shows each entry and each removal
}

// changeUsers stores what change makes of a volume's users, and calls it again if they have changed
// meanwhile.
func (vc *volumeCommands) changeUsers(ctx context.Context, name string, change func(*volumeUsers) (store bool, _ error)) error {
	key := fmt.Sprintf("users.%.16x", sha256.Sum256([]byte(name))) // a name may be too long
	return setting.Update(ctx, vc.meta, key, func(old []byte) ([]byte, error) {
		users, err := setting.Decode[volumeUsers](key, old)
		if err != nil {
			return nil, err
		}
		if store, err := change(&users); err != nil || !store {
			return old, err
		}
		if len(users.Machines) == 0 && users.Removing == 0 {
			return nil, nil
		}
		return json.Marshal(users)
	})
}

// enter is volumes.Client.Enter. A client of 0.8.0 calls again until the answer is true.
func (vc *volumeCommands) enter(ctx context.Context, req volumes.Request) (recorded bool, _ error) {
	d, err := vc.find(ctx, req.Name)
	if err != nil {
		return false, err
	}
	removed := volumeError(honeyant.NotExist, d.name, "it is being removed; if that was interrupted, remove it again")
	err = vc.changeUsers(ctx, d.name, func(u *volumeUsers) (bool, error) {
		if u.Removing == d.attr.Ino {
			return false, removed
		}
		if self := vc.uses.self.String(); !slices.Contains(u.Machines, self) {
			u.Machines = append(u.Machines, self)
		}
		u.Change, u.Removing = rand.Text(), 0 // that was an earlier volume of this name
		return true, nil
	})
	if err != nil {
		return false, err
	}
	now, err := vc.find(ctx, d.name) // a whole removal may have passed since the first look
	if err == nil && (now.attr.Ino != d.attr.Ino || now.marker.Removing == d.attr.Ino) {
		err = removed
	}
	return err == nil, err
}

// leave is volumes.Client.Leave.
func (vc *volumeCommands) leave(ctx context.Context, req volumes.Request) (left volumes.Use, _ error) {
	if err := volumes.CheckName(req.Name); err != nil {
		return left, err
	}
	err := vc.changeUsers(ctx, req.Name, func(u *volumeUsers) (_ bool, err error) {
		left, err = vc.uses.here(ctx, req.Name, closeDeadline)
		at := slices.Index(u.Machines, vc.uses.self.String())
		if err != nil || at < 0 || left.Need != volumes.Nothing {
			return false, err
		}
		u.Machines = slices.Delete(u.Machines, at, at+1)
		return true, nil
	})
	return left, err
}
