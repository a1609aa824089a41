// This file hands out user IDs for sites and services. No ID is used twice, because snapshots keep
// owners for years.

package spec

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
)

// LastIDKey has the last ID that was handed out.
const LastIDKey = "ids/last"

// HasOwnUser reports whether its user is one that the colony has made.
func (s Service) HasOwnUser() bool { return IsOwnUser(s.UID) && s.User == OwnUserName(s.UID) }

// SetOwnUser lets it run as such a user.
func (s *Service) SetOwnUser(id uint32) { s.User, s.UID, s.GID = OwnUserName(id), id, id }

// UserName returns the user as whom it runs.
func (s Service) UserName() string { return cmp.Or(s.User, "root") }

func (s Site) checkOwnUser() error {
	if s.PHPUser != "" && s.PHP != "" && s.UID == 0 && s.Home == "" {
		return CheckPHPUser(s.PHPUser)
	}
	if s.PHPUser != "" && s.UID == 0 {
		return errors.New("the user of the machine's PHP-FPM is for --php, without --home")
	}
	if s.UID == 0 && s.Home == "" || IsOwnUser(s.UID) && s.PHP != "" && len(s.Home) > 1 {
		return nil
	}
	return errors.New("an own user needs --php, one of the colony's IDs, and a directory inside the colony")
}

// TakeID returns the ID that a directory had if that is the colony's, and else a new one.
func TakeID(ctx context.Context, colony registry.Client, had uint32) (id uint32, _ error) {
	err := colony.Update(ctx, LastIDKey, func(old []byte) ([]byte, error) {
		last, err := strconv.ParseUint(string(old), 10, 32)
		if err != nil && len(old) > 0 {
			return nil, honeyant.E("", honeyant.Corrupt, LastIDKey, err)
		}
		if IsOwnUser(had) && had <= uint32(last) {
			id = had
			return old, nil
		}
		for id = max(uint32(last)+1, FirstOwnUser); IsOwnUser(id); id++ {
			if CheckOwnUser(id) == nil {
				return fmt.Append(nil, id), nil
			}
		}
		return nil, fmt.Errorf("the colony has handed out all IDs up to %d; name a user with --user", LastOwnUser)
	})
	return id, err
}
