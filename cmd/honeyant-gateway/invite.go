package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/gateway/graceful"
	"github.com/honeyant/honeyant/gateway/server"
)

func (s *sourceFlags) hasUsers() bool { return s.Dav+s.S3+s.SFTP != "" || len(s.Login) > 0 }

// names returns all users whom the flags name.
func (s *sourceFlags) names() []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.user, s.Admins, s.Login))))
}

// checkUsers finds what invite would refuse, and changes nothing.
func (s *sourceFlags) checkUsers() error {
	if !s.hasUsers() {
		if len(s.names()) > 0 {
			return command.Usagef("--user is for --dav, --s3 and --sftp; other sites have --login")
		}
		return nil
	}
	if graceful.HasPredecessor() {
		return nil
	}
	names, err := users.Names(usersFile(s.Users))
	for _, name := range s.names() {
		if err := accounts.ValidName(name); err != nil && !slices.Contains(names, name) {
			return command.Usage(err)
		}
	}
	keys, keysErr := users.Keys(usersFile(s.Users))
	if err = cmp.Or(err, keysErr); err == nil && len(names)+len(keys)+len(s.names()) == 0 && s.Anonymous != "write" {
		return command.Usagef("nobody could log in: say --user NAME")
	}
	return err
}

// invite gives those of --user their drives, and the passwords and keys that they lack.
// added is what `add` has made of the flags.
func (s *sourceFlags) invite(added ...server.Addition) error {
	if err := s.checkUsers(); err != nil || !s.hasUsers() {
		return err
	}
	if graceful.HasPredecessor() { // an upgrade must not bring back who was removed since the start
		return nil
	}
	path := usersFile(s.Users)
	names, err := users.Names(path)
	keys, keysErr := users.Keys(path)
	removed, removedErr := users.Removed(path)
	if err := cmp.Or(err, keysErr, removedErr, warnOfFolders(path)); err != nil {
		return err
	}
	for _, name := range s.names() {
		lacks := func(kind string) bool {
			return !slices.ContainsFunc(keys, func(k users.Key) bool { return k.User == name && k.Kind == kind })
		}
		needsPassword, needsKey := (s.Dav != "" || slices.Contains(s.Login, name) || s.SFTP != "" && lacks(users.SSH)) && !slices.Contains(names, name), s.S3 != "" && lacks(users.S3)
		if (needsPassword || needsKey) && slices.Contains(removed, name) {
			fmt.Fprintf(os.Stderr, "A password or key of %s was removed, so --user makes no new one. For that use: honeyant gateway password %[1]s, or key %[1]s\n", name)
			continue
		}
		if err := s.grant(path, name, added); err != nil {
			return err
		}
		if needsPassword {
			if err := newLogin(path, name, false); err != nil {
				return err
			}
		}
		if needsKey {
			key, err := users.AddS3Key(path, name, users.Scope{})
			if err != nil {
				return err
			}
			fmt.Fprintf(os.Stderr, "The S3 key of %s (another one: honeyant gateway key %[1]s):\n%s", name, environment(key))
		}
	}
	if s.Dav != "" {
		s.announceDrive()
	}
	return nil
}

// grant records what the flags give a user. Those of `run` may be a unit's, and older than the
// user, so only `add` lets --admin and --login stand for a later user of a name.
func (s *sourceFlags) grant(path, name string, added []server.Addition) error {
	var dirs, sites []string
	for _, a := range append(slices.Clone(added), server.Addition(s.Source)) {
		for _, dir := range []string{a.Dav, a.S3, a.SFTP} {
			abs, err := filepath.Abs(dir)
			if dir != "" && err == nil && a.Users == s.Users && slices.Contains(slices.Concat(s.user, s.Admins), name) {
				dirs = append(dirs, abs)
			}
		}
	}
	if err := users.Grant(path, name, dirs); err != nil || len(added) == 0 || !slices.Contains(slices.Concat(s.Admins, s.Login), name) {
		return err
	}
	for _, site := range s.Site {
		sites = append(sites, spec.SiteID(site))
	}
	return users.NameAt(path, name, sites)
}

func (s *sourceFlags) announceDrive() {
	for _, site := range s.Site {
		if strings.HasPrefix(site, ":") || strings.HasPrefix(site, "http://") {
			fmt.Fprintf(os.Stderr, "%s is plain HTTP: only this machine can log in there. With a host name, and --internal on a private network, it is HTTPS.\n", site)
		} else if command.IsTerminal(os.Stderr) {
			fmt.Fprintf(os.Stderr, "The files open at https://%s  (macOS: Connect to Server; Windows: Map network drive; more: honeyant gateway help drive)\n", site)
		}
	}
}
