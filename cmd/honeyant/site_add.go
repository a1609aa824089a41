//go:build linux && !desk

// This file defines `site add`, with the flags of `gateway add`. A refused site leaves no
// definition, directory or user behind.

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
)

type siteFlags struct {
	spec.Site
	names, user []string
	users       string
	own         ownUserFlags
	replace     bool
	trial       time.Duration
	named       spec.Named
}

func siteAdd(o *options) *cobra.Command {
	var s siteFlags
	c := &cobra.Command{
		Use: "add NAME...", Short: "Serve a site, a drive, S3 or SFTP from every gateway", Args: cobra.ArbitraryArgs,
		Long: "Every machine that allows sites serves the site within seconds, and so does a machine that joins later. " +
			"If a gateway cannot load the site, or a site that was served then fails, the colony takes the change back. To add the same again changes nothing.\n\n" +
			"To change a site, add --replace. " + command.KeepSiteHelp + " A new name gets the flags of the site that is named beside it.\n\n" +
			"NAME is a host name, with a port if it is not 443; or :8080 for plain HTTP on a port; or sftp. Directories must lie in the colony. To adjust a site, see: honeyant help site-options",
		Example: "  honeyant site add example.org www.example.org --php /srv/colony/www\n  honeyant site add docs.example.org --root /srv/colony/docs\n" +
			"  honeyant site add files.example.org --dav /srv/colony/files --admin anna\n  honeyant site add sftp --sftp /srv/colony/files\n" +
			"  honeyant site add app.example.org --follow /srv/colony/app\n  honeyant site add www.example.org --redirect example.org",
		RunE: func(cmd *cobra.Command, names []string) error {
			if err := o.completeFollow(cmd.Context(), &s.Follow); err != nil {
				return err
			}
			s.named = command.NamedSiteFlags(cmd.Flags())
			sites, err := s.sites(names)
			if err != nil {
				return command.Usage(err)
			}
			return o.addSites(cmd.Context(), &s, sites)
		},
	}
	f := c.Flags()
	f.StringVar(&s.Root, "root", "", "directory of static files")
	f.StringVar(&s.PHP, "php", "", "directory of a PHP site; its files go to a user that the colony makes, and are closed to others")
	f.BoolVar(&s.own.forced, "own-user", false, "the default for --php; also takes the files of other users")
	f.Lookup("own-user").Hidden = true
	f.StringVar(&s.own.home, "home", "", "the directory of the whole application, if --php is only a part")
	f.StringSliceVar(&s.To, "to", nil, "origin to pass requests to, such as http://127.0.0.1:8080; may be repeated")
	f.StringVar(&s.Follow, "follow", "", "pass requests to a service, wherever it runs: its directory, with :PORT unless service add has one")
	f.StringVar(&s.Dav, "dav", "", "directory that people open in a browser or as a network drive (WebDAV)")
	f.StringVar(&s.S3, "s3", "", "directory whose directories are S3 buckets; can share a site with --dav")
	f.StringVar(&s.SFTP, "sftp", "", "directory to serve over SFTP")
	f.StringVar(&s.SFTPListen, "sftp-listen", "", "address for SFTP (default :2022)")
	f.StringSliceVar(&s.user, "user", nil, "give a user the drive; one without a password or key gets it now; may be repeated. For --php: www-data, to run in the machine's own PHP-FPM")
	f.StringSliceVar(&s.Admins, "admin", nil, "like --user, and may open the dashboard and its terminal")
	f.StringVar(&s.Anonymous, "anonymous", "", "what people may do in the drive without a password: read or write (default nothing)")
	f.StringVar(&s.Dashboard, "dashboard", "", "off: the drive has no /.dashboard/")
	f.StringVar(&s.Terminal, "terminal", "", "add a terminal to the dashboard, with the shell of this system user")
	f.StringSliceVar(&s.Expose, "expose", nil, "also serve snapshots, or what symlinks reach elsewhere in the colony: snapshots, symlinks; php lets --root serve PHP source; others serves the drives, PHP sites and services below it")
	command.DefinePrivate(f, &s.Private)
	f.BoolVar(&s.Internal, "internal", false, "certificates of the colony's own authority instead of ACME, for tests and private networks")
	command.DefineSiteFlags(f, &s.SiteOptions)
	f.BoolVar(&s.replace, "replace", false, "change the site of the same name; flags that are left out keep their values")
	trialFlag(f, &s.trial, controller.SiteTrial)
	f.StringSliceVar(&s.names, "site", nil, "NAME, as gateway add takes it")
	f.StringVar(&s.users, "users", "", "refused: the colony has one list of users")
	f.Lookup("site").Hidden, f.Lookup("users").Hidden = true, true
	return c
}

// completeFollow adds the port to the directory of one of the colony's services.
func (o *options) completeFollow(ctx context.Context, follow *string) error {
	if *follow == "" || strings.Contains(*follow, ":") {
		return nil
	}
	b, err := o.siteClient(ctx)
	if err != nil {
		return err
	}
	dir, err := b.inVolume(*follow)
	if err != nil {
		return command.Usage(err)
	}
	services, err := registry.ListJSON[spec.Service](ctx, b.registry(), registry.Services)
	for _, s := range services {
		if s.Path == dir && s.Port != 0 {
			*follow += ":" + strconv.Itoa(s.Port)
			return nil
		}
	}
	return err // without one, the check of the flags asks for the port
}

// sites returns one site for each name, with the directories as they were typed.
func (s *siteFlags) sites(names []string) ([]spec.Site, error) {
	if s.users != "" {
		return nil, errors.New("the colony's sites have no users file: see `honeyant user`. To move a machine's users into the colony: honeyant site import")
	}
	for _, name := range names {
		if len(names) > 1 && len(s.Headers)+len(s.Login) > 0 && !strings.ContainsAny(name, ".:") {
			return nil, fmt.Errorf("is %q a site? Then add it by itself. Otherwise write --header 'Name: value' in quotes, and --login anna,otto", name)
		}
	}
	return splitNames(s.Site, slices.Concat(names, s.names))
}

// splitSites is splitNames for flags that say all about the sites.
func splitSites(flags spec.Site, names []string) ([]spec.Site, error) {
	all, err := splitNames(flags, names)
	if err != nil {
		return nil, err
	}
	for _, site := range all {
		if err := site.CheckFlags(); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// splitNames makes a site of each name, and one of SFTP.
func splitNames(flags spec.Site, names []string) (all []spec.Site, err error) {
	for _, name := range names {
		site := flags
		if site.Name, err = spec.SiteName(name); err != nil {
			return nil, err
		}
		if site.Name == spec.SFTP && flags.SFTP != "" || slices.ContainsFunc(all, func(s spec.Site) bool { return s.Key() == site.Key() }) {
			continue
		}
		if flags.SFTP != "" {
			site.SFTP, site.SFTPListen = "", ""
		}
		all = append(all, site)
	}
	switch {
	case flags.SFTP != "" && len(all) > 0:
		all = append(all, spec.Site{Name: spec.SFTP, SFTP: flags.SFTP, SFTPListen: flags.SFTPListen, Expose: flags.Expose})
	case flags.SFTP != "":
		flags.Name = spec.SFTP
		all = append(all, flags)
	case len(all) == 0:
		return nil, errors.New("name the site, such as: honeyant site add example.org --root /srv/colony/www")
	}
	return all, nil
}

func (o *options) addSites(ctx context.Context, flags *siteFlags, typed []spec.Site) error {
	b, err := o.siteClient(ctx)
	if err != nil {
		return err
	}
	sites, err := b.merge(ctx, flags, typed)
	if err != nil {
		return err
	}
	users := usersOfSites(sites)
	users.Names = slices.Compact(slices.Sorted(slices.Values(slices.Concat(flags.user, flags.Admins))))
	if err := o.checkSiteUsers(ctx, users); err != nil {
		return err
	}
	if err := o.checkVisitors(ctx, flags.Visitors()); err != nil {
		return err
	}
	b.warnOfVisitors(ctx, sites[0])
	made := b.makeDoors(flags.Site)
	r := onTrial(flags.trial)
	r.Sites, r.Replace = slices.Clone(sites), flags.replace // add rewrites their paths
	var added []siteChange
	err = b.prepareDrives(ctx, users, made)
	if err == nil {
		added, err = b.add(ctx, r, flags.own)
	}
	if err != nil {
		if added == nil {
			for _, dir := range made {
				_ = os.Remove(dir) // unless somebody uses it already
			}
		}
		return err
	}
	warnOfFiles(ctx, added[0].site.At(b.mount()))
	tellOfHidden(ctx, added[0].site, b.mount())
	warnOfUnknownPaths(added[0].site, b.mount())
	b.warnIfOpen(ctx, sites[0].Name)
	gateways, err := b.await(ctx, readyPatience, added, isSettled)
	if err != nil {
		return fmt.Errorf("it was added, but its state is not known; see `honeyant site ls`: %w", err)
	}
	if !o.json {
		gateways = b.awaitNames(ctx, added, gateways)
	}
	var states []siteState
	for _, c := range added {
		states = append(states, stateOf(c.site, c.version, gateways))
	}
	if !o.json {
		b.showKeptFlags(typed, sites, added)
		showAddedSites(added, states, made, gateways)
		b.tellWhomToTrust(ctx, added[0].site)
	}
	if !o.json && len(users.Names)+len(flags.Visitors()) > 0 {
		fmt.Println()
	}
	logins, err := o.inviteSiteUsers(ctx, users, added)
	if err == nil {
		var more []accounts.Login
		more, err = o.inviteVisitors(ctx, flags.Visitors())
		logins = append(logins, more...)
	}
	if err == nil {
		err = o.nameAtSites(ctx, slices.Concat(flags.Admins, flags.Visitors()), namesOfSites(asStored(added)))
	}
	if o.json && (err == nil || len(logins) > 0) { // a new password is shown only once
		err = errors.Join(err, command.PrintJSON(os.Stdout, map[string]any{"sites": states, "logins": append([]accounts.Login{}, logins...)}))
	}
	if err == nil && slices.ContainsFunc(states, func(s siteState) bool { return len(s.ServedBy) == 0 }) {
		return command.Silent(command.Failed)
	}
	return err
}

// add takes sites with this machine's paths.
func (b siteClient) add(ctx context.Context, r controller.Request, own ownUserFlags) (_ []siteChange, err error) {
	for i, site := range r.Sites {
		r.Sites[i], err = b.stored(site)
		if err != nil {
			return nil, command.Usage(err)
		}
	}
	closed := spec.Closed{}
	defer func() {
		if err != nil {
			b.reopenUnused(ctx, closed)
		}
	}()
	if err := b.closeNewDirectories(ctx, closed, r.Sites); err != nil {
		return nil, fmt.Errorf("%w\nNothing was added", err)
	}
	if slices.ContainsFunc(r.Sites, func(s spec.Site) bool { return s.PHP != "" }) {
		return b.tryPHP(ctx, r, own)
	}
	return b.try(ctx, r)
}

func showAddedSites(added []siteChange, states []siteState, made []string, gateways []spec.Machine) {
	for _, dir := range made {
		command.Printf(os.Stdout, "Created %s.\n", dir)
	}
	var ports []int
	for i, s := range states {
		verb := "Added %s."
		if added[i].old == added[i].version {
			verb = "%s was there already."
		} else if added[i].old != 0 {
			verb = "Replaced %s."
		}
		command.PrintText(os.Stdout, "", fmt.Sprintf(verb, s.Name)+" "+s.whereServed())
		ports = append(ports, s.Port())
		if s.TLS() && !s.Internal {
			ports = append(ports, 80) // for the certificate
		}
	}
	showRecords(states, gateways)
	fmt.Printf("\nOpen %s in the gateways' firewalls.\n", portList(ports))
	if slices.ContainsFunc(states, func(s siteState) bool { return s.Internal }) {
		fmt.Println("Let visitors trust /var/lib/honeyant-gateway/colony/pki/root.crt, from any gateway.")
	}
	showSiteNotes(states, gateways)
}

func (s siteState) whereServed() string {
	if len(s.ServedBy) == 0 {
		return "No gateway serves it yet."
	}
	return "It is served by " + listed(s.ServedBy) + "."
}

func portList(ports []int) string {
	var words []string
	for _, port := range slices.Compact(slices.Sorted(slices.Values(ports))) {
		words = append(words, strconv.Itoa(port))
	}
	if len(words) > 1 {
		return "ports " + listed(words)
	}
	return "port " + listed(words)
}
