//go:build linux && !desk

// `site add` names users, and `site import` brings a machine's users and keys. A refused site makes
// no user, and an imported one is never served before its logins and keys are in the colony.

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/keyring"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/drive/users"
)

// siteUsers are those of --user and --admin, and the doors of their site.
type siteUsers struct {
	Names                    []string
	Dav, S3, SFTP, Anonymous bool
}

// checkSiteUsers finds what inviteSiteUsers would refuse, and changes nothing.
func (o *options) checkSiteUsers(ctx context.Context, s siteUsers) error {
	switch {
	case len(s.Names) == 0:
		return nil
	case !s.Dav && !s.S3 && !s.SFTP:
		return command.Usagef("--user is for --dav, --s3 and --sftp; other sites have --login")
	}
	all, err := o.accounts().List(ctx)
	for _, name := range s.Names {
		err = cmp.Or(err, accounts.ValidUser(name))
		switch i := slices.IndexFunc(all.Accounts, func(a accounts.Account) bool { return a.Name == name }); {
		case err != nil:
			return err
		case i < 0:
			err = o.checkNewUser(ctx, all, name, false)
			all.Accounts = append(all.Accounts, accounts.Account{Name: name}) // for the next names
		case all.Accounts[i].Removed:
			err = accounts.WasRemoved(name)
		}
	}
	return err
}

// checkVisitors is checkSiteUsers for --login. It also refuses the words that remove other flags.
func (o *options) checkVisitors(ctx context.Context, names []string) error {
	for _, name := range names {
		if !strings.EqualFold(name, "false") && !strings.EqualFold(name, "none") {
			continue
		}
		all, err := o.accounts().List(ctx)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(all.Accounts, func(a accounts.Account) bool { return a.Name == name && !a.Removed }) {
			return command.Usagef("--login takes the names of users, and there is no user %q. To remove the login, write --login ''", name)
		}
	}
	return o.checkSiteUsers(ctx, siteUsers{Names: names, Dav: true})
}

// inviteSiteUsers gives the users the sites' drives, and makes the passwords and keys that are
// missing. It prints those, unless the caller prints JSON.
func (o *options) inviteSiteUsers(ctx context.Context, s siteUsers, added []siteChange) (made []accounts.Login, err error) {
	if !s.Dav && !s.S3 && !s.SFTP {
		return nil, nil
	}
	sites := asStored(added)
	doors := accounts.FrontEnds{Dav: s.Dav, S3: s.S3, SFTP: s.SFTP, Dirs: drivesOf(sites)}
	if len(s.Names) > 0 {
		sendDeletions(ctx, o, doors.Dirs)
	}
	for _, name := range s.Names {
		login, err := o.accounts().Invite(ctx, name, doors)
		if err != nil {
			return made, fmt.Errorf("the site was added, but the user %s was not: %w", name, err)
		}
		if login.Password != "" || login.Key != nil {
			made = append(made, login)
		}
		if !o.json {
			showLogin(login)
		}
	}
	all, err := o.accounts().List(ctx)
	if err != nil {
		return made, nil // the change is made already
	}
	for _, note := range notesOnUsers(all, s, sites) {
		command.Printf(os.Stderr, "%s\n", note)
	}
	return made, nil
}

func asStored(added []siteChange) (sites []storedSite) {
	for _, c := range added {
		sites = append(sites, storedSite{Site: c.site})
	}
	return sites
}

// inviteVisitors makes the users and passwords that --login lacks. A new one reaches no files.
func (o *options) inviteVisitors(ctx context.Context, names []string) (made []accounts.Login, _ error) {
	for _, name := range names {
		login, err := o.accounts().Invite(ctx, name, accounts.FrontEnds{Visitor: true})
		if err != nil {
			return made, fmt.Errorf("the site was added, but the user %s was not: %w", name, err)
		}
		if login.Password != "" {
			made = append(made, login)
		}
		if !o.json {
			showLogin(login)
		}
	}
	return made, nil
}

// importLogins copies this machine's users, and the keys of the hosts and of SFTP, into the colony.
// An empty name stands for the default users file. Users whom it gives every door get drives.
func (o *options) importLogins(ctx context.Context, usersFiles, drives, hosts []string, sftp bool) (notes []string, err error) {
	for _, file := range slices.Compact(slices.Sorted(slices.Values(usersFiles))) {
		more, err := o.importUsers(ctx, cmp.Or(file, users.DefaultFile(os.Geteuid(), os.Getenv)), drives)
		if err != nil {
			return nil, err
		}
		notes = append(notes, more...)
	}
	r := o.accounts().Registry
	for _, dir := range o.gatewayStorages() {
		more, err := keyring.ImportHosts(ctx, r, os.DirFS(dir), hosts)
		notes = append(notes, more...)
		if err == nil && sftp {
			more, err = keyring.ImportHostKeys(ctx, r, os.DirFS(dir))
			notes = append(notes, more...)
		}
		if err != nil {
			return nil, fmt.Errorf("importing the keys in %s: %w", dir, err)
		}
	}
	return notes, nil
}

// gatewayStorages returns where the service or the container keeps certificates. A gateway takes
// over those of another storage when it loads the site.
func (o *options) gatewayStorages() (dirs []string) {
	for _, home := range o.gatewayHomes() {
		dirs = append(dirs, filepath.Join(home, "caddy"))
	}
	return slices.DeleteFunc(dirs, func(dir string) bool {
		_, err := os.Stat(dir)
		return errors.Is(err, fs.ErrNotExist)
	})
}

// gatewayHomes returns the data directories of the container's gateway, and of the service's.
func (o *options) gatewayHomes() []string {
	dirs := []string{filepath.Join(o.dir, "gateway")}
	if o.dir == serviceDir {
		dirs = append(dirs, "/var/lib/honeyant-gateway")
	}
	return dirs
}

func (o *options) importUsers(ctx context.Context, file string, drives []string) (notes []string, err error) {
	all, err := users.Accounts(file)
	if err != nil {
		return nil, err
	}
	if notes, err = users.Faults(file); err != nil {
		return nil, err
	}
	mounts, err := mountPoints(ctx, o.client().Call)
	if err != nil {
		return nil, err
	}
	for i, a := range all.Accounts {
		all.Accounts[i].Only, all.Accounts[i].DriveDates = importedDrives(a, drives, mounts)
		all.Accounts[i].Folders, all.Accounts[i].FolderDates = nil, map[string]time.Time{}
		for _, f := range a.Folders {
			dir, inside := folderInVolume(f.Path, mounts)
			if !inside {
				notes = append(notes, fmt.Sprintf("The folder %s of %s is not in the colony, and was not imported.", f.Path, a.Name))
				continue
			}
			all.Accounts[i].Folders = append(all.Accounts[i].Folders, accounts.Folder{Path: dir, ReadOnly: f.ReadOnly})
			all.Accounts[i].FolderDates[dir] = a.FolderDates[f.Path]
		}
	}
	more, err := o.accounts().Import(ctx, all)
	if err != nil {
		return nil, err
	}
	merged, err := o.accounts().List(ctx)
	for _, name := range merged.WithoutFolder() {
		more = append(more, fmt.Sprintf("%s has no folder, and reaches nothing. Give one with: honeyant user folder %[1]s DIRECTORY", name))
	}
	return append(notes, more...), err
}

// importedDrives returns those of a machine's user that lie in the colony, with their dates.
func importedDrives(a accounts.Account, every, mounts []string) (dirs []string, dates map[string]time.Time) {
	if len(a.Only) == 0 && a.CanLogIn() {
		return slices.Clone(every), nil
	}
	dates = map[string]time.Time{}
	for _, local := range a.Drives() {
		dir, inside := folderInVolume(local, mounts)
		if target, err := filepath.EvalSymlinks(local); !inside && err == nil { // as the site's is stored
			dir, inside = folderInVolume(target, mounts)
		}
		if inside {
			dirs, dates[dir] = append(dirs, dir), a.DriveDates[local]
		}
	}
	return dirs, dates
}

// folderInVolume returns the path from the volume's root of a clean path of this machine.
func folderInVolume(local string, mounts []string) (dir string, inside bool) {
	for _, mount := range mounts {
		rest, inside := strings.CutPrefix(local+"/", mount+"/")
		if inside {
			return path.Clean("/" + rest), true
		}
	}
	return "", false
}
