//go:build linux && !desk

// A password that the owner makes must travel to its user, and the owner knows it. An invitation
// lets the user choose one. None is made while no drive could serve its link.

package main

import (
	"context"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

type invitationLinks struct {
	Name    string    `json:"name"`
	Expires time.Time `json:"expires"`
	Links   []string  `json:"links"` // one for each of the user's drives
}

func userInvite(o *options) *cobra.Command {
	var remove bool
	c := &cobra.Command{
		Use: "invite NAME", Short: "Print a link at which a user chooses a password", Args: cobra.ExactArgs(1),
		Long: "The link works once, for 7 days, and replaces an earlier one. A password that NAME has works until the link is used. " +
			"An invitation also helps a user who has forgotten the password.",
		Example: "  honeyant user add anna --no-password\n  honeyant user invite anna\n  honeyant user invite anna --remove",
		RunE: func(cmd *cobra.Command, args []string) error {
			if !remove {
				return o.invite(cmd.Context(), args[0])
			}
			if err := o.accounts().WithdrawInvitation(cmd.Context(), args[0]); err != nil {
				return err
			}
			return o.done(command.Clean(args[0]) + " has no invitation now.")
		},
	}
	c.Flags().BoolVar(&remove, "remove", false, "end the link that was printed before")
	return c
}

func (o *options) invite(ctx context.Context, name string) error {
	book := siteClient{call: o.client().Call}
	sites, err := book.list(ctx)
	if err != nil {
		return err
	}
	all, err := o.accounts().List(ctx)
	if err != nil {
		return err
	}
	sites = slices.DeleteFunc(sites, func(s storedSite) bool { return s.Dav == "" })
	own := reachedSites(all, name, sites)
	var drives []string
	for _, s := range sites {
		if len(own) == 0 || slices.Contains(own, s.Name) { // the page only sets a password, so any will do
			drives = append(drives, book.addressOf(ctx, s.Site))
		}
	}
	if len(drives) == 0 {
		return command.Usagef("an invitation is a page of a drive, and the colony has none. Add one with: honeyant site add NAME --dav DIRECTORY")
	}
	token, expires, err := o.accounts().RenewInvitation(ctx, name)
	if err != nil {
		return err
	}
	made := invitationLinks{Name: name, Expires: expires}
	for _, drive := range drives {
		made.Links = append(made.Links, drive+accounts.InvitationPath+token)
	}
	if o.json {
		return command.PrintJSON(os.Stdout, made)
	}
	which := "this link"
	if len(drives) > 1 {
		which = "one of these links"
	}
	command.Printf(os.Stderr, "Send %s %s. It works once, until %s.\n", name, which, expires.Local().Format("2006-01-02 15:04 MST"))
	if _, err := os.Stdout.WriteString(strings.Join(made.Links, "\n") + "\n"); err != nil { // not wrapped
		return err
	}
	o.warnOfFolders(ctx, name)
	return nil
}
