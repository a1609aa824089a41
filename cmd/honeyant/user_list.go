//go:build linux && !desk

// The list of users says how each logs in and what each reaches. It never shows a hash or a secret.

package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

// listedUser is a user, everybody or anonymous, without secrets.
type listedUser struct {
	Name     string            `json:"name"`
	Password bool              `json:"password"`
	Keys     []accounts.Key    `json:"keys"`
	Folders  []accounts.Folder `json:"folders"` // paths from the volume's root
	Admin    bool              `json:"admin,omitempty"`
	NoLinks  bool              `json:"no_links,omitempty"`
	Only     []string          `json:"only,omitempty"` // the directories of the user's drives
	Invited  time.Time         `json:"invited_until,omitzero"`

	reach []accounts.Folder
}

type listedUsers struct {
	Users   []listedUser `json:"users"`
	Limited bool         `json:"limited"` // users reach only their folders
	Damaged []string     `json:"damaged,omitempty"`
}

// listUsers keeps the groups beside one name, since their folders are that user's too.
func listUsers(all accounts.All, only []string) listedUsers {
	list := listedUsers{Users: []listedUser{}, Limited: all.Limited, Damaged: all.Damaged}
	for _, a := range all.Accounts {
		group := accounts.IsGroup(a.Name)
		if a.Removed || group && len(a.Folders) == 0 || !group && len(only) > 0 && a.Name != only[0] {
			continue
		}
		u := listedUser{Name: a.Name, Password: a.Hash != "", Keys: append([]accounts.Key{}, a.Keys...), Folders: append([]accounts.Folder{}, a.Folders...), Admin: a.Admin, NoLinks: a.NoLinks}
		u.Only, u.reach = a.Drives(), all.Reach(a)
		if a.Invitation.Open() {
			u.Invited = a.Invitation.Expires
		}
		for i := range u.Keys {
			u.Keys[i].Secret = ""
		}
		list.Users = append(list.Users, u)
	}
	return list
}

func userList(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "ls [NAME]", Short: "List the users, or one user's keys and folders", Args: cobra.MaximumNArgs(1),
		Example: "  honeyant user ls\n  honeyant user ls anna",
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			if len(args) > 0 {
				if _, err := o.accounts().Get(ctx, args[0]); err != nil {
					return err
				}
			}
			all, err := o.accounts().List(ctx)
			if err != nil {
				return err
			}
			list := listUsers(all, args)
			if o.json {
				return command.PrintJSON(os.Stdout, list)
			}
			mounts, _ := mountPoints(ctx, o.client().Call) // without one, paths begin at the volume's root
			list.show(os.Stdout, append(mounts, "/")[0], len(args) > 0)
			o.warnOfFolders(ctx, args...)
			return nil
		},
	}
}

func (l listedUsers) show(w io.Writer, mount string, withKeys bool) {
	var rows, keys [][]string
	for _, u := range l.Users {
		var folders []string
		for _, f := range u.reach {
			folders = append(folders, path.Join(mount, f.Path)+map[bool]string{true: " (read-only)"}[f.ReadOnly])
		}
		if len(folders) == 0 {
			folders = []string{"nothing"}
		}
		marks := map[bool]string{true: " (administrator)"}[u.Admin] + map[bool]string{true: " (links off)"}[u.NoLinks]
		rows = append(rows, []string{u.Name + marks, u.logins(), folders[0]})
		for _, folder := range folders[1:] {
			rows = append(rows, []string{"", "", folder})
		}
		for _, k := range u.Keys {
			keys = append(keys, []string{k.ID, keyRights(k)})
		}
	}
	if len(rows) == 0 {
		fmt.Fprintln(w, "The colony has no user. Add one with: honeyant user add NAME")
	} else {
		command.PrintTable(w, []string{"user", "logs in with", "reaches"}, rows)
	}
	if withKeys && len(keys) > 0 {
		fmt.Fprintln(w)
		command.PrintTable(w, []string{"key", "for"}, keys)
	}
	for _, name := range l.Damaged {
		command.Printf(w, "The entry of %s is damaged, so all users reach only their folders. Remove it: honeyant user rm %[1]s\n", name)
	}
}

func (u listedUser) logins() string {
	switch u.Name {
	case accounts.Everybody:
		return "any login"
	case accounts.Anonymous:
		return "no login"
	}
	var ways []string
	if u.Password {
		ways = append(ways, "password")
	}
	if !u.Invited.IsZero() {
		ways = append(ways, "invitation")
	}
	counts := map[string]int{}
	for _, k := range u.Keys {
		counts[k.Kind]++
	}
	for _, kind := range []string{accounts.S3, accounts.SSH} {
		if counts[kind] == 1 {
			ways = append(ways, strings.ToUpper(kind)+" key")
		} else if counts[kind] > 1 {
			ways = append(ways, fmt.Sprintf("%d %s keys", counts[kind], strings.ToUpper(kind)))
		}
	}
	return cmp.Or(strings.Join(ways, ", "), "nothing yet")
}

func keyRights(k accounts.Key) string {
	if k.Kind == accounts.SSH {
		return "SFTP"
	}
	verb := "reads and writes"
	if k.ReadOnly {
		verb = "reads"
	}
	return "S3: " + verb + " " + cmp.Or(strings.Join(k.Buckets, ", "), "all buckets")
}
