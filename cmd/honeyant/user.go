//go:build linux && !desk

// A user of one machine's file is unknown to the other gateways. These commands change the colony's
// users, which all gateways follow. They need only the daemon's socket, so they also work in the
// browser's terminal, where the machine's files are read-only.

package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/shell"
)

func (o *options) accounts() accounts.Store {
	return accounts.Store{Registry: registry.Client{Call: o.client().Call}}
}

func newUser(o *options) *cobra.Command {
	c := &cobra.Command{Use: "user", Short: "Manage who may log in to the colony's drive, S3 and SFTP",
		Long: "Users belong to the colony, with their passwords, keys and folders. A change counts on every gateway within seconds. " +
			"They are not users of Linux.",
		Example: "  honeyant user add anna\n  honeyant user folder everybody '/srv/colony/drive/{user}'\n  honeyant user ls"}
	c.AddCommand(userAdd(o))
	for _, sub := range []*cobra.Command{userList(o), userRemove(o), userPassword(o), userInvite(o), userKey(o), userFolder(o), userSites(o), userAdmin(o), userLinks(o)} {
		c.AddCommand(o.withStoredName(sub))
	}
	return c
}

// withStoredName lets a command take any spelling of a user's name as its first argument.
func (o *options) withStoredName(c *cobra.Command) *cobra.Command {
	run := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			args[0] = o.accounts().Meant(cmd.Context(), args[0])
		}
		return run(cmd, args)
	}
	return c
}

const passwordStdinHelp = "read the password from standard input"

func userAdd(o *options) *cobra.Command {
	var piped, none, reuse bool
	var sites []string
	c := &cobra.Command{
		Use: "add NAME", Short: "Add a user", Args: cobra.ExactArgs(1),
		Long: "Asks for a password. If you type none, or there is no terminal, it makes one and prints it. " +
			"The user gets the colony's drive; if there are several, name theirs with --site.\n\n" +
			"It refuses a name whose {user} folder has files already, or is somebody's folder.",
		Example: "  honeyant user add anna\n  honeyant user add otto --password-stdin < secret.txt\n  honeyant user add backup --no-password --site s3.example.org",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			ctx, login := cmd.Context(), accounts.Login{Name: args[0]}
			if piped && none {
				return command.Usagef("give either --password-stdin or --no-password")
			}
			if err := accounts.ValidUser(login.Name); err != nil {
				return err
			}
			switch _, err := o.accounts().Get(ctx, login.Name); { // before anybody types
			case err == nil:
				return accounts.Taken(login.Name)
			case honeyant.KindOf(err) != honeyant.NotExist:
				return err
			}
			all, err := o.accounts().List(ctx)
			if err != nil {
				return err
			}
			if err := o.checkNewUser(ctx, all, login.Name, reuse); err != nil {
				return err
			}
			drives, err := drivesOfNewUser(ctx, o, sites)
			if err != nil {
				return err
			}
			var password string
			if !none {
				if password, err = choosePassword(&login, piped); err != nil {
					return err
				}
			}
			sendDeletions(ctx, o, drives)
			if err := o.accounts().Add(ctx, login.Name, password, drives...); err != nil {
				return err
			}
			defer tellOfSiteNames(ctx, o, login.Name)
			if o.json {
				return command.PrintJSON(os.Stdout, login)
			}
			command.Printf(os.Stdout, "Added %s.\n", login.Name)
			showLogin(login)
			if none {
				command.Printf(os.Stdout, "Now give them a key for S3, or with --ssh for SFTP: honeyant user key %s\n", login.Name)
				command.Printf(os.Stdout, "Or let them choose a password: honeyant user invite %s\n", login.Name)
			}
			o.warnOfFolders(ctx, login.Name)
			return nil
		},
	}
	c.Flags().BoolVar(&piped, "password-stdin", false, passwordStdinHelp)
	c.Flags().BoolVar(&none, "no-password", false, "for a program that logs in only with keys, or a person whom you invite")
	c.Flags().StringArrayVar(&sites, "site", nil, "give them this site's drive; may be repeated; '' gives none (default the only drive)")
	c.Flags().BoolVar(&reuse, "reuse-folder", false, "give them the {user} folder of their name even if it is in use")
	return c
}

// checkNewUser refuses a name that looks like another, or would open files that are there already.
func (o *options) checkNewUser(ctx context.Context, all accounts.All, name string, reuse bool) error {
	if err := all.CheckCase(name); err != nil || reuse || len(all.PrivateFolders(name)) == 0 {
		return err
	}
	mounts, err := mountPoints(ctx, o.client().Call)
	if err != nil {
		return err
	}
	return all.CheckUnused(name, shell.Word(name), append(mounts, "")[0])
}

func userPassword(o *options) *cobra.Command {
	var piped bool
	c := &cobra.Command{
		Use: "password NAME", Aliases: []string{"passwd"}, Short: "Give a user a new password", Args: cobra.ExactArgs(1),
		Long:    "Asks for a password. If you type none, or there is no terminal, it makes one and prints it. Sessions that use the old password end.",
		Example: "  honeyant user password anna\n  honeyant user password anna --password-stdin < secret.txt",
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, login := cmd.Context(), accounts.Login{Name: args[0]}
			if err := accounts.ValidUser(login.Name); err != nil {
				return err
			}
			if _, err := o.accounts().Get(ctx, login.Name); err != nil { // before anybody types
				return err
			}
			password, err := choosePassword(&login, piped)
			if err == nil {
				err = o.accounts().SetPassword(ctx, login.Name, password)
			}
			if err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, login)
			}
			command.Printf(os.Stdout, "Changed the password of %s. Sessions with the old one end within seconds.\n", login.Name)
			showLogin(login)
			o.warnOfGateways(ctx)
			return nil
		},
	}
	c.Flags().BoolVar(&piped, "password-stdin", false, passwordStdinHelp)
	return c
}

// choosePassword puts the password into login too if it was made. It reads a pipe only when told
// to, since that may be the rest of a script.
func choosePassword(login *accounts.Login, piped bool) (password string, err error) {
	if piped {
		password, err = command.PipedPassword(os.Stdin)
		if err == nil && password == "" {
			err = command.Usagef("--password-stdin found no password in the first line; leave the flag out to have one made")
		}
		return password, err
	}
	password, err = command.TypedPassword(login.Name)
	if err == nil && password == "" {
		password = accounts.MadePassword()
		login.Password = password
	}
	return password, err
}

// showLogin does not wrap its lines: people copy them.
func showLogin(l accounts.Login) {
	name := command.Clean(l.Name)
	if l.Password != "" {
		fmt.Printf("The password of %s is  %s  (shown only now; for another: honeyant user password %[1]s)\n", name, l.Password)
	}
	if l.Key != nil {
		fmt.Printf("The S3 key of %s (shown only now; for another: honeyant user key %[1]s):\n%s", name, keyVariables(*l.Key))
	}
}

func userRemove(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "rm NAME", Short: "Remove a user, and end their sessions", Args: cobra.ExactArgs(1),
		Long:    "Removes the password, keys, drives, folders, links and invitation of NAME. A later user of that name gets none of their rights. Running transfers end on every gateway. The files stay.",
		Example: "  honeyant user rm otto",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.accounts().Remove(cmd.Context(), args[0]); err != nil {
				return err
			}
			err := o.done("Removed " + command.Clean(args[0]) + ". Their sessions end within seconds, and their files stay.")
			o.warnOfGateways(cmd.Context())
			o.warnOfLostLogins(cmd.Context(), args[0])
			return err
		},
	}
}

// warnOfLostLogins names the sites at which nobody can log in without a removed user.
func (o *options) warnOfLostLogins(ctx context.Context, removed string) {
	all, err := o.accounts().List(ctx)
	if err != nil { // the change is made already
		return
	}
	exists := func(name string) bool {
		return accounts.IsGroup(name) || all.Named(name).Name != "" && !all.Named(name).Removed
	}
	sites, _ := registry.ListJSON[spec.Site](ctx, registry.Client{Call: o.client().Call}, registry.Sites) // the same
	for _, s := range sites {
		if slices.Contains(s.Login, removed) && !slices.ContainsFunc(s.Login, exists) {
			command.Printf(os.Stderr, "Nobody can log in at %s, which stays closed. Name another user with --login.\n", s.Name)
		}
	}
}

// warnOfFolders names the users who reach nothing: those among names, or else all. The change is
// made already, so a failure is not worth a word.
func (o *options) warnOfFolders(ctx context.Context, names ...string) {
	all, _ := o.accounts().List(ctx)
	for _, name := range names {
		if a := all.Named(name); a.ID != "" && len(a.Drives())+len(a.Folders) == 0 {
			command.Printf(os.Stderr, "%s has no drive. Give one with: honeyant user sites %[1]s SITE\n", name)
		}
	}
	for _, name := range all.WithoutFolder() {
		if len(names) == 0 || slices.Contains(names, name) {
			command.Printf(os.Stderr, "%s has no folder, and reaches nothing. Give one with: honeyant user folder %[1]s DIRECTORY\n", name)
		}
	}
}

// warnOfGateways says where a login that was taken away may still work.
func (o *options) warnOfGateways(ctx context.Context) {
	var machines []spec.Machine
	_ = spec.HostingMachinesMethod.Query(ctx, o.client().Call, &machines) // the change is made already
	var away, own []string
	for _, m := range machines {
		if m.Report.Allowed.Sites && !m.Heard {
			away = append(away, m.Name)
		}
		if g := m.Report.Gateway; g != nil && slices.ContainsFunc(g.Sites, func(s spec.SiteReport) bool { return s.Local }) {
			own = append(own, m.Name)
		}
	}
	if len(away) > 0 {
		command.Printf(os.Stderr, "Not answering now: %s. A gateway there learns of this when it reaches the colony again.\n", strings.Join(away, ", "))
	}
	if len(own) > 0 {
		command.Printf(os.Stderr, "Sites that belong to one machine keep their own users. On %s, see: honeyant gateway password\n", strings.Join(own, ", "))
	}
}
