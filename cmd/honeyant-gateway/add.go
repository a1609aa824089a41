package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/gateway/server"
)

const configHelp = "the gateway's Caddyfile, which need not exist (default " + dist.GatewayConfig + ")"

func newAdd(o *options) *cobra.Command {
	var source sourceFlags
	var replace, restored bool
	c := &cobra.Command{
		Use: "add", Short: "Add a site, a drive, S3 or SFTP, and keep it across reboots", Args: cobra.NoArgs,
		Long: "Adds to what the gateway of this machine serves, and starts and enables its service if need be. " +
			"If the gateway refuses the addition, nothing is changed.\n\n" +
			"To change a site, add --replace. " + command.KeepSiteHelp + " A new name gets the flags of the site that is named beside it.\n\n" +
			"PHP runs in the machine's FPM, in which sites can read each other. So a second PHP application needs --user www-data.\n\n" +
			"Additions are stored beside the Caddyfile, in Caddyfile.added. The gateway serves both, and never changes the Caddyfile.",
		Example: "  honeyant gateway add --site example.org --root /srv/colony/www\n  honeyant gateway add --site blog.example.org --php /srv/colony/blog\n  honeyant gateway add --site app.example.org --to http://127.0.0.1:8080\n" +
			"  honeyant gateway add --site files.example.org --dav /srv/colony/files --user anna\n  honeyant gateway add --site s3.example.org --s3 /srv/colony/files --user anna\n" +
			"  honeyant gateway add --sftp /srv/colony/files --user anna\n  honeyant gateway add --site app.example.org --follow /srv/colony/app:8080",
		RunE: func(cmd *cobra.Command, _ []string) error {
			ch := change{options: o, config: source.File}
			source.File = ""
			if source.Adapter != "" {
				return command.Usagef("--adapter is for run: additions go with a Caddyfile")
			}
			if len(source.Site) == 0 && source.SFTP == "" {
				return command.Usagef("choose what to add: --sftp DIRECTORY, or --site NAME with --root DIRECTORY, --php DIRECTORY, --dav DIRECTORY, --s3 DIRECTORY, --to ORIGIN or --follow DIRECTORY:PORT")
			}
			named := command.NamedSiteFlags(cmd.Flags())
			stored, _ := server.Added(cmp.Or(ch.config, dist.GatewayConfig)) // the change reports a failure
			var err error
			ch.adds, err = source.Merge(stored, named)
			if err != nil {
				return command.Usage(err)
			}
			sharesFPM, err := source.takePHPUser(ch.adds)
			if err != nil {
				return err
			}
			invitations := source.invitations(ch.adds)
			for _, one := range invitations {
				if err := one.checkUsers(); err != nil {
					return err
				}
			}
			record := recordAdded
			if restored { // the users file says who has what, also of the sites that are still to come
				record = func(string, []server.Addition, time.Time) error { return nil }
				invitations = slices.DeleteFunc(invitations, func(one *sourceFlags) bool { return exists(usersFile(one.Users)) })
			}
			closed := spec.Closed{}
			state, err := ch.make(cmd.Context(), func(all []server.Addition) (_ []server.Addition, err error) {
				ch.adds, err = source.Merge(all, named) // another command may have come between
				if err != nil {
					return nil, command.Usage(err)
				}
				if !sharesFPM && !restored {
					err = ch.checkFPM(cmd.Context(), all)
				}
				if err != nil {
					return nil, err
				}
				if err := record(ch.config, slices.Concat(all, ch.adds), time.Time{}); err != nil {
					return nil, command.Usagef("%w\nNothing was changed", err)
				}
				next, err := with(all, ch.adds, replace)
				if err != nil || ch.service == "" || restored { // any other gateway may lack root's rights
					return next, err
				}
				return next, closeNewDirectories(closed, all, ch.adds)
			})
			if err != nil {
				reopenUnused(closed, ch.config)
				return err
			}
			if err := record(ch.config, ch.adds, time.Now()); err != nil {
				return fmt.Errorf("it was added, but no user was given it: %w. Run the command again", err)
			}
			for _, one := range invitations { // only now: a refused addition makes no user
				if err := one.invite(ch.adds...); err != nil {
					return fmt.Errorf("it was added, but a user was not: %w. Run the command again", err)
				}
			}
			warnOfAdded(cmd.Context(), ch.adds)
			if o.json {
				return command.PrintJSON(os.Stdout, ch.adds)
			}
			showAdded(ch.adds)
			fmt.Println(state)
			for _, a := range ch.adds {
				fmt.Print(nextStep(a))
			}
			return nil
		},
	}
	source.add(c)
	c.Flags().Lookup("config").Usage = configHelp
	c.Flags().BoolVar(&restored, "restored", false, "the site comes from a backup, with its users file")
	c.Flags().Lookup("adapter").Hidden, c.Flags().Lookup("restored").Hidden = true, true
	c.Flags().BoolVar(&replace, "replace", false, "change what was added under the same name; flags that are left out keep their values")
	return c
}

// invitations returns the typed users with the doors of the merged additions, once for each users
// file. A user whom a site only keeps gets no new password.
func (s *sourceFlags) invitations(adds []server.Addition) (all []*sourceFlags) {
	for _, a := range adds {
		if a.Dav+a.S3+a.SFTP == "" && len(a.Login) == 0 {
			continue
		}
		i := slices.IndexFunc(all, func(one *sourceFlags) bool { return one.Users == a.Users })
		if i < 0 {
			i, all = len(all), append(all, &sourceFlags{user: s.user})
		}
		one := all[i]
		one.Users, one.Admins, one.Login = a.Users, s.Admins, s.Visitors()
		one.Site = append(one.Site, a.Site...)
		one.Dav, one.S3, one.SFTP = cmp.Or(one.Dav, a.Dav), cmp.Or(one.S3, a.S3), cmp.Or(one.SFTP, a.SFTP)
		one.Anonymous = cmp.Or(one.Anonymous, a.Anonymous)
	}
	if len(all) == 0 { // its check refuses --user
		return []*sourceFlags{{user: s.user}}
	}
	return all
}

// with returns all and the new additions. To add the same again changes nothing.
func with(all, adds []server.Addition, replace bool) ([]server.Addition, error) {
	for _, a := range adds {
		if slices.ContainsFunc(all, func(old server.Addition) bool {
			return slices.Equal(old.Names(), a.Names()) && old.Flags() == a.Flags()
		}) {
			continue
		}
		for _, name := range a.Names() {
			if i := slices.IndexFunc(all, func(old server.Addition) bool { return old.Has(name) }); i >= 0 && !replace {
				return nil, command.Usagef("%s is there already, with %s. Choose another name, or add --replace", name, all[i].Flags())
			}
			all = server.Without(all, name)
		}
		all = append(slices.Clip(all), a)
	}
	return all, nil
}

// nextStep says what the gateway cannot do itself.
func nextStep(a server.Addition) string {
	if a.SFTP != "" {
		address := cmp.Or(a.SFTPListen, ":2022")
		return fmt.Sprintf("Open port %s in your firewall for SFTP.\n", address[strings.LastIndex(address, ":")+1:])
	}
	if name := a.Site[0]; !a.Internal && !strings.Contains(name, ":") {
		return fmt.Sprintf("Point %s to this machine and open ports 80 and 443. The gateway then gets a certificate.\n", name)
	}
	return ""
}

func newList(o *options) *cobra.Command {
	var config string
	c := &cobra.Command{
		Use: "list", Short: "List what was added", Args: cobra.NoArgs,
		Long:    "Lists the sites and the SFTP server of `add`, with their flags. It leaves out those of the Caddyfile.",
		Example: "  honeyant gateway list",
		RunE: func(*cobra.Command, []string) error {
			config = cmp.Or(config, dist.GatewayConfig)
			all, err := server.Added(config)
			if err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, append([]server.Addition{}, all...))
			}
			if len(all) == 0 {
				fmt.Println("Nothing was added. To begin: honeyant gateway add --site NAME --root DIRECTORY")
			}
			showAdded(all)
			if exists(config) {
				fmt.Printf("The gateway also serves what is in %s.\n", config)
			}
			return nil
		},
	}
	c.Flags().StringVarP(&config, "config", "c", "", configHelp)
	return c
}

func newRemove(o *options) *cobra.Command {
	ch := change{options: o}
	c := &cobra.Command{
		Use: "rm SITE|sftp...", Short: "Remove what was added", Args: cobra.MinimumNArgs(1),
		Long:    "Stops serving a site or SFTP. Files, users and certificates stay. If nothing is left and there is no Caddyfile, it stops and disables the service.",
		Example: "  honeyant gateway rm files.example.org\n  honeyant gateway rm sftp",
		RunE: func(cmd *cobra.Command, names []string) error {
			state, err := ch.make(cmd.Context(), func(all []server.Addition) ([]server.Addition, error) {
				rest := all
				for _, name := range names {
					if !slices.ContainsFunc(all, func(a server.Addition) bool { return a.Has(name) }) {
						return nil, command.Usagef("%q was not added; see: honeyant gateway list. Remove a site of the Caddyfile there", name)
					}
					rest = server.Without(rest, name)
				}
				for _, c := range slices.Backward(claimsOf(all)) {
					_ = c.RenewMark("/") // add has warned if a directory takes no mark
				}
				_ = recordAdded(ch.config, all, time.Time{}) // a removal must work with a broken users file
				return rest, nil
			})
			if err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, map[string][]string{"removed": names})
			}
			fmt.Println(strings.TrimSpace("Removed " + command.Clean(strings.Join(names, ", ")) + ". " + state))
			return nil
		},
	}
	c.Flags().StringVarP(&ch.config, "config", "c", "", configHelp)
	return c
}

// showAdded does not wrap its lines: people copy the flags.
func showAdded(all []server.Addition) {
	wide := 0
	for _, a := range all {
		wide = max(wide, len(strings.Join(a.Names(), ",")))
	}
	for _, a := range all {
		fmt.Println(command.Clean(fmt.Sprintf("%-*s  %s", wide, strings.Join(a.Names(), ","), a.Flags())))
	}
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
