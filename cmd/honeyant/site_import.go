//go:build linux && !desk

// This file defines `site import`, which moves sites of `gateway add` into the colony. The machine
// gives a site up only after the colony has it, so it is served throughout, and an interrupted
// import can be repeated.

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/hosting/controller"
)

// reportPatience is how long a gateway may take to report a reload.
const reportPatience = 5 * time.Second

// addition is an entry of `honeyant gateway list --json`.
type addition struct {
	spec.Site
	Names []string `json:"site"`
	Users string   `json:"users"`
}

// siteMove is what an import is about to do.
type siteMove struct {
	sites  []spec.Site
	names  []string // as the machine has them
	users  []string // their file, if any has logins
	drives []string // the sites' directories
	hosts  []string // that have certificates
	kept   []keptSite
	notes  []string // on users and keys
}

type keptSite struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

func siteImport(o *options) *cobra.Command {
	var config string
	var replace bool
	c := &cobra.Command{
		Use: "import", Short: "Move this machine's sites and users into the colony", Args: cobra.NoArgs,
		Long: "Moves the sites that `honeyant gateway add` has added on this machine into the colony, with their users, certificates and host keys. " +
			"The sites are served throughout, but a PHP site may fail for some seconds while it gets its own user. Sites of the Caddyfile stay on this machine, and so do sites with a directory outside the colony.",
		Example: "  honeyant node allow sites\n  honeyant site import",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return o.importSites(cmd.Context(), config, replace)
		},
	}
	c.Flags().StringVarP(&config, "config", "c", dist.GatewayConfig, "the gateway's Caddyfile")
	c.Flags().BoolVar(&replace, "replace", false, "replace the colony's sites of the same names")
	return c
}

func (o *options) importSites(ctx context.Context, config string, replace bool) error {
	b, err := o.siteClient(ctx)
	if err != nil {
		return err
	}
	if consent, err := spec.LoadAllowedRoles(o.dir); err != nil || !consent.Sites {
		return command.Usagef("this machine would no longer serve its sites; first run, as root: honeyant node allow sites")
	}
	var added []addition
	out, err := askGateway(ctx, "list", "--json", "--config", config)
	if err == nil {
		err = json.Unmarshal(out, &added)
	}
	if err != nil {
		return err
	}
	move := b.planMove(ctx, added, replace)
	var moved []siteChange
	if len(move.sites) > 0 {
		if move.notes, err = o.importLogins(ctx, move.users, move.drives, move.hosts, slices.Contains(move.names, spec.SFTP)); err != nil {
			return err
		}
		if err := b.keepUsers(ctx, move.sites); err != nil {
			return err
		}
		moved, err = b.try(ctx, controller.Request{Sites: move.sites, Replace: replace, Import: true})
		if err != nil {
			return err
		}
		if _, err := askGateway(ctx, append([]string{"rm", "--config", config, "--"}, move.names...)...); err != nil {
			return fmt.Errorf("the colony has the sites, but this machine still serves its own; run the command again: %w", err)
		}
	}
	// This machine's last report may still have its own sites.
	shadowEnds := time.Now().Add(reportPatience)
	gateways, err := b.await(ctx, readyPatience, moved, func(r *spec.SiteReport, c siteChange) bool {
		return isSettled(r, c) && (r == nil || !r.Shadowed || time.Now().After(shadowEnds))
	})
	if err != nil {
		return fmt.Errorf("they were moved, but their state is not known; see `honeyant site ls`: %w", err)
	}
	states := []siteState{}
	for _, c := range moved {
		states = append(states, stateOf(c.site, c.version, gateways))
	}
	move.notes = append(move.notes, b.encloseImported(ctx, moved, gateways)...)
	if o.json {
		return command.PrintJSON(os.Stdout, map[string]any{"moved": states, "kept": append([]keptSite{}, move.kept...), "notes": append([]string{}, move.notes...)})
	}
	move.show(states, gateways)
	return nil
}

func (b siteClient) planMove(ctx context.Context, added []addition, replace bool) (move siteMove) {
	colony := b.changes()
	stored, _ := b.list(ctx) // the checks below report a failure
	for _, a := range added {
		if a.Dashboard != "off" { // a socket of this machine
			a.Dashboard = ""
		}
		if a.SFTP != "" {
			a.Names = []string{spec.SFTP}
		}
		a.Users = cmp.Or(a.Users, users.DefaultFile(os.Geteuid(), os.Getenv))
		for _, name := range a.Names {
			site, err := b.named(a.Site, name)
			site, _ = withKnownUser(site, stored)
			if err == nil {
				err = colony.Check(ctx, controller.Request{Sites: append(slices.Clone(move.sites), site), Replace: replace})
			}
			if err == nil {
				err = b.checkGuards(ctx, site)
			}
			if err == nil && a.NeedsUsers() && len(move.users) > 0 && move.users[0] != a.Users {
				err = fmt.Errorf("its users are in %s, and not in %s. In the colony, users of the same name are one person. "+
					"To merge them, run the command again", a.Users, move.users[0])
			}
			if err != nil {
				move.kept = append(move.kept, keptSite{name, strings.TrimSuffix(honeyant.Plain(err), orServeAlone)})
				continue
			}
			move.sites, move.names = append(move.sites, site), append(move.names, name)
			move.drives = append(move.drives, loginDirs(site)...)
			if site.TLS() {
				move.hosts = append(move.hosts, site.ASCIIHost())
			}
			if a.NeedsUsers() && !slices.Contains(move.users, a.Users) {
				move.users = append(move.users, a.Users)
			}
		}
	}
	return move
}

// checkGuards keeps --replace from opening a site on all other gateways.
func (b siteClient) checkGuards(ctx context.Context, site spec.Site) error {
	stored, err := b.list(ctx)
	i := spec.FindSite(namesOfSites(stored), site.Name)
	if err != nil || i < 0 {
		return err
	}
	if lost := stored[i].LostGuards(site); lost != "" {
		return fmt.Errorf("the colony's site would lose %s. First give that to this machine's site with `honeyant gateway add`, "+
			"or take it from the colony's with `honeyant site add`", lost)
	}
	return nil
}

func (b siteClient) named(site spec.Site, name string) (_ spec.Site, err error) {
	site.Name, err = spec.SiteName(name)
	if err != nil {
		return site, err
	}
	return b.stored(site)
}

func (move siteMove) show(states []siteState, gateways []spec.Machine) {
	if len(states)+len(move.kept) == 0 {
		fmt.Println("Nothing was added with `honeyant gateway add` on this machine, so there is nothing to move.")
	}
	for _, s := range states {
		command.PrintText(os.Stdout, "", "Moved "+s.Name+" into the colony. "+s.whereServed())
	}
	if len(states) > 0 {
		showRecords(states, gateways)
		showSiteNotes(states, gateways)
	}
	for _, note := range move.notes {
		showProblem(note, "")
	}
	for _, k := range move.kept {
		showProblem(k.Name+" stays on this machine: "+k.Reason+".", "")
	}
}

// askGateway runs a command of the gateway's program, and returns its output.
func askGateway(ctx context.Context, args ...string) ([]byte, error) {
	program, err := ownGateway()
	if err != nil {
		return nil, err
	}
	out, err := exec.CommandContext(ctx, program, args...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && len(exit.Stderr) > 0 {
		err = errors.New(strings.TrimSpace(string(exit.Stderr)))
	}
	return out, err
}
