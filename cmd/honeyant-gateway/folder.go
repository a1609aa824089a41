package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/drive/users"
)

func newFolder(o *options) *cobra.Command {
	var file string
	var readOnly, remove bool
	c := &cobra.Command{
		Use: "folder [NAME DIRECTORY]", Short: "Give users private and shared folders", Args: cobra.MaximumNArgs(2),
		Long: "Lets NAME reach DIRECTORY by WebDAV, the page, S3 and SFTP. From the first folder on, users reach only their folders.\n" +
			"NAME is a user, everybody (who has the drive) or anonymous. {user} in DIRECTORY stands for each user's name.\n" +
			"Changes count at once. Without arguments it lists the folders.",
		Example: "  honeyant gateway folder everybody '/srv/colony/home/{user}'\n  honeyant gateway folder everybody /srv/colony/handbook --read-only\n" +
			"  honeyant gateway folder anna /srv/colony/accounts\n  honeyant gateway folder anna /srv/colony/accounts --remove",
		RunE: func(_ *cobra.Command, args []string) error {
			path := usersFile(file)
			switch {
			case len(args) == 0 && !readOnly && !remove:
				return listFolders(path, o.json)
			case len(args) < 2 || args[1] == "":
				return command.Usagef("give a NAME and a DIRECTORY: honeyant gateway folder anna /srv/colony/anna")
			}
			dir, err := filepath.Abs(args[1])
			if err != nil {
				return err
			}
			if remove {
				return removeFolder(path, args[0], dir)
			}
			return addFolder(path, users.Folder{User: args[0], Path: dir, ReadOnly: readOnly, Since: time.Now()})
		},
	}
	c.Flags().StringVar(&file, "users", "", "file of users and keys (default "+usersFile("")+")")
	c.Flags().BoolVar(&readOnly, "read-only", false, "let NAME change nothing there")
	c.Flags().BoolVar(&remove, "remove", false, "take the folder away; its files stay")
	return c
}

// resolved returns a folder's path without symlinks, since the gateway judges real paths.
func resolved(dir string) (string, error) {
	fixed, _, _ := strings.Cut(dir, accounts.EachUser)
	target, err := filepath.EvalSymlinks(fixed)
	if info, statErr := os.Stat(target); err != nil || statErr != nil || !info.IsDir() {
		return "", fmt.Errorf("%s is not a directory; make it first", fixed)
	}
	return filepath.Join(target, dir[len(fixed):]), nil
}

func addFolder(path string, f users.Folder) (err error) {
	if err := f.Validate(); err != nil {
		return command.Usage(err)
	}
	if f.Path, err = resolved(f.Path); err != nil {
		return err
	}
	if err := users.SetFolder(path, f); err != nil {
		return err
	}
	return warnOfFolders(path)
}

func removeFolder(path, name, dir string) error {
	was, err := users.RemoveFolder(path, name, dir)
	if target, missing := resolved(dir); err == nil && !was && missing == nil {
		was, err = users.RemoveFolder(path, name, target)
	}
	if err == nil && !was {
		err = fmt.Errorf("%s has no folder %s; list them with: honeyant gateway folder", name, dir)
	}
	if err != nil {
		return err
	}
	return warnOfFolders(path)
}

// warnOfFolders names the users who reach nothing.
func warnOfFolders(path string) error {
	folders, limited, err := users.Folders(path)
	names, namesErr := users.Names(path)
	keys, keysErr := users.Keys(path)
	if err := cmp.Or(err, namesErr, keysErr, warn(path)); err != nil || !limited {
		return err
	}
	for _, key := range keys {
		names = append(names, key.User)
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		if !slices.ContainsFunc(folders, func(f users.Folder) bool { return f.User == name || f.User == accounts.Everybody }) {
			fmt.Fprintf(os.Stderr, "%s has no folder; give one with: honeyant gateway folder %[1]s DIRECTORY\n", command.Clean(name))
		}
	}
	return nil
}

func listFolders(path string, asJSON bool) error {
	folders, limited, err := users.Folders(path)
	switch {
	case err != nil:
		return err
	case asJSON:
		return command.PrintJSON(os.Stdout, map[string]any{"limited": limited, "folders": folders})
	case !limited:
		fmt.Printf("No folders in %s: users reach all files of their drives.\n", path)
		return nil
	}
	var rows [][]string
	for _, f := range folders {
		access := "read, write"
		if f.ReadOnly {
			access = "read"
		}
		rows = append(rows, []string{f.User, access, f.Path})
	}
	command.PrintTable(os.Stdout, []string{"USER", "ACCESS", "FOLDER"}, rows)
	return warnOfFolders(path)
}
