//go:build linux && !desk

// People name a folder by its path on a mount, and the colony by the path from the volume's root.
// No symlink in the volume is followed: a client could have planted it to get somebody's folder.

package main

import (
	"context"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

func userFolder(o *options) *cobra.Command {
	var readOnly, remove bool
	c := &cobra.Command{
		Use: "folder NAME DIRECTORY", Short: "Give users private and shared folders", Args: cobra.ExactArgs(2),
		Long: "Lets NAME reach DIRECTORY by the drive, its page, S3 and SFTP, and makes it if need be. From the first folder on, users reach only their folders.\n\n" +
			"NAME is a user, everybody (who has the drive) or anonymous. {user} in DIRECTORY stands for each user's name.",
		Example: "  honeyant user folder everybody '/srv/colony/drive/{user}'\n  honeyant user folder everybody /srv/colony/drive/handbook --read-only\n" +
			"  honeyant user folder anna /srv/colony/drive/accounts\n  honeyant user folder anna /srv/colony/drive/accounts --remove",
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, name := cmd.Context(), args[0]
			if remove && readOnly {
				return command.Usagef("give either --read-only or --remove")
			}
			mount, dir, err := o.placeFolder(ctx, args[1])
			if err != nil {
				return err
			}
			if !remove {
				return o.giveFolder(ctx, name, mount, accounts.Folder{Path: dir, ReadOnly: readOnly})
			}
			before, err := o.accounts().List(ctx)
			if err != nil {
				return err
			}
			if err := o.accounts().RemoveFolder(ctx, name, dir); err != nil {
				return err
			}
			err = o.done(command.Clean("Took the folder " + path.Join(mount, dir) + " from " + name + ". Its files stay."))
			o.warnOfFolders(ctx)
			o.warnOfReach(ctx, mount, before, "")
			return err
		},
	}
	c.Flags().BoolVar(&readOnly, "read-only", false, "let NAME change nothing there")
	c.Flags().BoolVar(&remove, "remove", false, "take the folder away; its files stay")
	return c
}

// placeFolder returns the mount that a directory is on, and its path from the volume's root.
func (o *options) placeFolder(ctx context.Context, typed string) (mount, dir string, err error) {
	mounts, err := mountPoints(ctx, o.client().Call)
	if err != nil {
		return "", "", err
	}
	if len(mounts) == 0 {
		return "", "", command.Usagef("this machine has no mount of the colony; run this on another, or here: honeyant mount /srv/colony")
	}
	abs, err := filepath.Abs(typed)
	for _, mount := range mounts {
		dir, inside := folderInVolume(abs, []string{mount})
		if inside && typed != "" && err == nil {
			return mount, dir, nil
		}
	}
	return "", "", command.Usagef("%q is not in the colony; name a directory such as %s/drive/anna", typed, mounts[0])
}

func (o *options) giveFolder(ctx context.Context, name, mount string, f accounts.Folder) error {
	local := path.Join(mount, f.Path)
	if err := accounts.ValidFolder(name, local); err != nil {
		return command.Usage(err)
	}
	if _, err := o.accounts().Get(ctx, name); err != nil { // before anything is made
		return err
	}
	before, err := o.accounts().List(ctx)
	if err != nil {
		return err
	}
	fixed, _, _ := strings.Cut(f.Path, accounts.EachUser)
	if err := makeFolder(mount, fixed); err != nil {
		return err
	}
	accounts.SendDeletions(mount, path.Join(mount, fixed))
	if err := o.accounts().SetFolder(ctx, name, f); err != nil {
		return err
	}
	text := name + " may read and write " + local + "."
	if f.ReadOnly {
		text = name + " may read " + local + "."
	}
	if !before.Limited {
		text += " From now on, users reach only their folders."
	}
	err = o.done(command.Clean(text))
	o.warnOfFolders(ctx)
	o.warnOfReach(ctx, mount, before, f.Path)
	return err
}

// makeFolder makes the missing directories of a path in the volume.
func makeFolder(mount, dir string) error {
	root, err := os.OpenRoot(mount)
	if err != nil {
		return err
	}
	defer root.Close()
	at := "."
	for name := range strings.FieldsFuncSeq(dir, func(r rune) bool { return r == '/' }) {
		at = path.Join(at, name)
		made := root.Mkdir(at, 0o755)
		info, err := root.Lstat(at)
		if err != nil {
			return command.Usagef("%s cannot be made: %v", path.Join(mount, at), made)
		}
		if !info.IsDir() {
			return command.Usagef("%s is a file or a symlink; name a directory by its real path", path.Join(mount, at))
		}
	}
	return nil
}
