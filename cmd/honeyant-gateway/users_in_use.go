// A machine can have several users files, and the colony's sites use none of them. A new password
// in the wrong one leaves the old one working. So a change of the default file is refused when the
// logins are known to be elsewhere. A file that is named with --users is taken at its word.

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/gateway"
	"github.com/honeyant/honeyant/gateway/server"
)

// lookDeadline bounds each question to the gateway and to the colony.
const lookDeadline = 3 * time.Second

// logins is where the sites of this machine take their users from, as far as that can be known.
type logins struct {
	files   []string // of this machine's own sites
	unknown bool     // a Caddyfile may name more
	colony  bool     // the colony has users, or this machine only steers one
}

// guardUsersFile makes a command that edits a users file look first whether anything uses it.
// Without arguments these commands only list.
func guardUsersFile(o *options, c *cobra.Command) *cobra.Command {
	run := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		named := cmd.Flag("users").Value.String()
		file, instead := usersFile(named), colonyCommand(cmd, args)
		var note string
		var refusal error
		if isColonysCopy(file) {
			refusal = command.Usagef("%s is a copy of the colony's users, which the gateway rewrites. Use: %s", file, instead)
		} else if named == "" {
			note, refusal = findLogins(cmd.Context(), o).judge(file, instead)
		}
		switch {
		case refusal != nil && len(args) > 0:
			return refusal
		case refusal != nil:
			note = refusal.Error()
		}
		err := run(cmd, args)
		if errors.Is(err, syscall.EROFS) {
			return command.Usagef("%s is read-only here, as in the browser's terminal. Use ssh, or for the colony's sites: %s", file, instead)
		}
		if err == nil && note != "" {
			fmt.Fprintln(os.Stderr, command.Clean(note))
		}
		return err
	}
	return c
}

// colonyCommand returns what does the same for the colony's users.
func colonyCommand(cmd *cobra.Command, args []string) string {
	switch {
	case len(args) == 0:
		return "honeyant user ls"
	case cmd.Name() == "password" && cmd.Flags().Changed("remove"):
		return "honeyant user rm " + args[0]
	}
	return "honeyant user " + cmd.Name() + " " + strings.Join(args, " ")
}

func (l logins) judge(file, instead string) (note string, refusal error) {
	used := slices.ContainsFunc(l.files, func(f string) bool { return realPath(f) == realPath(file) })
	switch {
	case (used || l.unknown) && l.colony:
		return "This is only about this machine's own sites. For the colony's: " + instead, nil
	case used || l.unknown:
		return "", nil
	case len(l.files) > 0:
		return "", command.Usagef("no site uses %s. Name the file of this machine's sites: --users %s", file, strings.Join(l.files, " or --users "))
	case l.colony:
		return "", command.Usagef("no site uses %s. For the colony's sites: %s. For a site that this machine will get, add --users %[1]s", file, instead)
	}
	return "No site uses " + file + " yet. Those of `honeyant gateway add` will; those of `honeyant site add` have their users from `honeyant user`.", nil
}

func findLogins(ctx context.Context, o *options) (l logins) {
	client := o.client()
	client.Limit = lookDeadline
	status, err := client.Status(ctx)
	switch {
	case err == nil:
		l.files = status.UsersFiles
	default:
		added, err := server.Added(dist.GatewayConfig)
		l.unknown = err != nil || exists(dist.GatewayConfig)
		for _, a := range added {
			if a.Dav+a.S3+a.SFTP != "" || len(a.Login) > 0 {
				l.files = append(l.files, usersFile(a.Users))
			}
		}
	}
	l.colony = slices.ContainsFunc(l.files, isColonysCopy) || colonyHasUsers(ctx)
	l.files = slices.Compact(slices.Sorted(slices.Values(slices.DeleteFunc(l.files, isColonysCopy))))
	return l
}

func isColonysCopy(file string) bool {
	f, err := os.Open(file)
	if err != nil {
		return false
	}
	defer f.Close()
	head := make([]byte, len(accounts.CopyHeader))
	_, err = io.ReadFull(f, head)
	return err == nil && string(head) == accounts.CopyHeader
}

// colonyHasUsers also reports true on a machine that has set up a colony and is no part of it.
func colonyHasUsers(ctx context.Context) bool {
	nodeDir := os.Getenv("HONEYANT_DIR")
	if nodeDir == "" {
		nodeDir = filepath.Dir(gateway.DefaultSocket)
	}
	if _, err := os.Stat(nodeDir); errors.Is(err, fs.ErrNotExist) {
		dir, err := os.UserConfigDir()
		return err == nil && exists(filepath.Join(dir, "honeyant", "colony.json"))
	}
	ctx, cancel := context.WithTimeout(ctx, lookDeadline)
	defer cancel()
	all, _ := accounts.Store{Registry: registry.Client{Call: api.NewClient(nodeDir).Call}}.List(ctx) // a client gets none
	return len(all.Accounts) > 0
}
