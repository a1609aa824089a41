//go:build linux && !desk

// `service add` makes the directory and fixes the ID of the service's user. It gives away only a
// directory that is empty, so it never changes who can read existing files.

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/user"
	"strings"
	"syscall"
	"unicode"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/supervisor"
	"github.com/honeyant/honeyant/internal/shell"
)

func (a *serviceAddition) makeDirectory() error {
	dir, s := a.at.local(), &a.def
	if err := a.findUser(); err != nil {
		return err
	}
	if err := a.checkRecipePath(); err != nil {
		return err
	}
	d, err := supervisor.OpenDirectory(dir, true)
	if err != nil {
		return command.Usage(err)
	}
	defer d.Close()
	info, err := d.Stat()
	if err != nil {
		return err
	}
	_, err = d.Readdirnames(1)
	if err != nil && err != io.EOF {
		return err
	}
	empty, owner := err == io.EOF, info.Sys().(*syscall.Stat_t).Uid
	if a.recipe != nil {
		if err := a.fitRecipe(owner, empty); err != nil {
			return err
		}
	}
	if !empty && s.UID != 0 && owner != s.UID && spec.IsOwnUser(owner) && info.Mode()&0o011 == 0 {
		return command.Usagef("%s belongs to %s, and is closed to %s. To give it away, remove any service there, and run: chown -R %d:%d %s",
			dir, spec.OwnUserName(owner), s.User, s.UID, s.GID, shell.Word(dir))
	}
	if !empty || s.UID == 0 || owner == s.UID && (a.recipe == nil || info.Mode().Perm() == 0o700) {
		return nil
	}
	err = d.Chown(int(s.UID), int(s.GID))
	if a.recipe != nil {
		err = errors.Join(err, d.Chmod(0o700))
	}
	return errors.Join(err, d.Sync())
}

func (a *serviceAddition) checkRecipePath() error {
	dir := a.at.local()
	odd := func(c rune) bool {
		return !unicode.IsLetter(c) && !unicode.IsDigit(c) && !strings.ContainsRune("/._-", c)
	}
	if a.recipe != nil && strings.ContainsFunc(dir, odd) {
		return command.Usagef("%q: the tools of databases need a path of letters, digits, dots, dashes and underscores", dir)
	}
	return nil
}

// findUser takes the IDs that the user has on this machine.
func (a *serviceAddition) findUser() error {
	s := &a.def
	if s.User == "" || s.HasOwnUser() || a.keepsUser {
		return nil
	}
	c, _, err := credential(s.User)
	if err != nil {
		host, _ := os.Hostname() // it only helps to find the machine
		return command.Usagef("--user, on %s: %w. Or give a number, which needs no account", host, err)
	}
	s.UID, s.GID = c.Uid, c.Gid
	return nil
}

// fitRecipe chooses the user of a database: the one who has its files, or else the recipe's.
func (a *serviceAddition) fitRecipe(owner uint32, empty bool) (err error) {
	dir, s := a.at.local(), &a.def
	a.adopted, err = a.recipe.Holds(dir)
	if err != nil {
		return command.Usagef("%w. Nothing was changed; name a new or empty directory", err)
	}
	if s.User == "" {
		a.chooseUser(owner, empty)
	}
	switch {
	case s.UID == 0:
		return command.Usagef("a database must not run as root; leave --user out")
	case !empty && owner != s.UID:
		return command.Usagef("%s belongs to the user ID %d, and the database would run as %d. To give it away: chown -R %[3]d %[1]s", dir, owner, s.UID)
	}
	return nil
}

func (a *serviceAddition) chooseUser(owner uint32, empty bool) {
	s := &a.def
	var old spec.Service
	if json.Unmarshal(a.old.Value, &old) == nil && old.Recipe == s.Recipe {
		s.User, s.UID, s.GID = old.User, old.UID, old.GID
		return
	}
	s.User, s.UID = a.recipe.User, a.recipe.UID
	if c, _, err := credential(s.User); err == nil {
		s.UID = c.Uid
	}
	if !empty && owner != 0 {
		s.UID = owner
		if u, err := user.LookupId(fmt.Sprint(owner)); err == nil {
			s.User = u.Username
		} else if spec.IsOwnUser(owner) {
			s.User = spec.OwnUserName(owner)
		}
	}
	s.GID = s.UID
}
