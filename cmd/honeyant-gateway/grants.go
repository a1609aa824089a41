// This file records which users have which of a machine's drives, which share one users file. A new
// drive is served only after that is recorded.

package main

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/gateway/server"
)

// fileID is the same for all names of a users file.
func fileID(said string) string {
	file, _ := filepath.Abs(usersFile(said)) // without a working directory it cannot be read either
	target, _ := filepath.EvalSymlinks(file) // it need not exist yet
	return cmp.Or(target, file)
}

// recordDrives records, in one users file, the drives of a Caddyfile and of its stored additions.
func recordDrives(config, file string, since time.Time) error {
	config = cmp.Or(config, dist.GatewayConfig)
	added, err := server.Added(config)
	if err != nil {
		return err
	}
	drives, err := server.Drives(config, added)
	if err != nil {
		return err
	}
	var d users.Drives
	for _, drive := range drives {
		if fileID(drive.Users) == fileID(file) {
			d.Dirs = append(d.Dirs, filepath.Clean(drive.Dir))
		}
	}
	for _, a := range added {
		if fileID(a.Users) == fileID(file) {
			d.Visitors = append(d.Visitors, a.Login...)
		}
	}
	d.Dirs = slices.Compact(slices.Sorted(slices.Values(d.Dirs)))
	if isColonysCopy(usersFile(file)) {
		return nil
	}
	return users.Record(usersFile(file), d, since)
}

// recordAdded is recordDrives for the files of those additions that have drives.
func recordAdded(config string, adds []server.Addition, since time.Time) error {
	for _, a := range adds {
		if a.Dav+a.S3+a.SFTP == "" {
			continue
		}
		if err := recordDrives(config, a.Users, since); err != nil {
			return err
		}
	}
	return nil
}

// withOnlyDrive runs a change that may add a user, who then gets the drive if there is only one.
func withOnlyDrive(file, name string, change func() error) error {
	// Only the service's configuration is known here. In a file that it does not use, the default
	// that `add` has recorded holds.
	added, _ := server.Added(dist.GatewayConfig)
	added = slices.DeleteFunc(added, func(a server.Addition) bool { return fileID(a.Users) != fileID(file) })
	_ = recordAdded("", added, time.Time{}) // a broken Caddyfile must not keep a password from being changed
	if err := change(); err != nil {
		return err
	}
	_ = recordAdded("", added, time.Now())
	all, err := users.Accounts(usersFile(file))
	if slices.ContainsFunc(all.Accounts, func(a accounts.Account) bool {
		return a.Name == name && len(a.Only) > 0 && len(a.Drives())+len(a.Folders) == 0
	}) {
		command.Printf(os.Stderr, "%s has no drive. Give one with: honeyant gateway add --site SITE --user %[1]s\n", name)
	}
	return err
}
