//go:build linux && !desk

// This file defines `site dns`, which stores a provider's key for the gateways. The key is never an
// argument and never printed. A key that the provider refuses does not replace the earlier one.

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/parse/saved"
)

func siteDNS(o *options) *cobra.Command {
	c := &cobra.Command{
		Use: "dns", Short: "Let the colony keep its sites' address records", Args: cobra.NoArgs,
		Long: "With a provider's key, the colony takes a failed gateway's address out of DNS within a minute, and adds a new or recovered one. " +
			"It never removes a name's last address, or a record that it did not make.\n\nWithout a subcommand, this shows the provider and the records.",
		Example: "  honeyant site dns cloudflare < token\n  honeyant site dns rfc2136 --server ns1.example.org < colony.key\n  honeyant site dns",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return o.showDNS(cmd.Context(), siteClient{call: o.client().Call})
		},
	}
	c.AddCommand(siteDNSProvider(o, spec.Cloudflare), siteDNSProvider(o, spec.RFC2136), &cobra.Command{
		Use: "off", Short: "Delete the provider's key, and leave the records as they are", Args: cobra.NoArgs,
		Example: "  honeyant site dns off",
		RunE: func(cmd *cobra.Command, _ []string) error {
			b := siteClient{call: o.client().Call}
			if err := b.registry().Put(cmd.Context(), spec.DNSProviderKey, nil); err != nil {
				return err
			}
			if o.json {
				return o.showDNS(cmd.Context(), b)
			}
			command.PrintText(os.Stdout, "", "The records stay as they are, and are yours to keep now. Older backups still have the key, so revoke it at the provider.")
			return nil
		},
	})
	return c
}

func siteDNSProvider(o *options, kind string) *cobra.Command {
	p := spec.DNSProvider{Kind: kind}
	c := &cobra.Command{
		Use: kind, Short: "Keep the records at Cloudflare",
		Long:    "Reads an API token from standard input, or asks for it. The token needs the permissions Zone Read and DNS Edit for the sites' zones.",
		Example: "  honeyant site dns cloudflare\n  honeyant site dns cloudflare < token",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return command.Usagef("give the key on standard input, or when asked: others can see a command's arguments")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := completeProvider(&p); err != nil {
				return err
			}
			b := siteClient{call: o.client().Call}
			if err := b.setProvider(cmd.Context(), p); err != nil {
				return err
			}
			return o.showDNS(cmd.Context(), b)
		},
	}
	if kind == spec.RFC2136 {
		c.Short = "Keep the records in your own name server, by dynamic updates"
		c.Long = "For BIND, Knot, PowerDNS and others. Reads a TSIG key from standard input, or asks for it: a key file as tsig-keygen prints it, or ALGORITHM:NAME:SECRET. " +
			"The key must be allowed to update the A and AAAA records of the sites."
		c.Example = "  honeyant site dns rfc2136 --server ns1.example.org < colony.key"
		c.Flags().StringVar(&p.Server, "server", "", "the zones' primary name server, as HOST or HOST:PORT; the gateways connect by TCP")
	}
	return c
}

// completeProvider checks the flags, and then reads the key.
func completeProvider(p *spec.DNSProvider) (err error) {
	what := "API token"
	if p.Kind == spec.RFC2136 {
		what = "Key, as ALGORITHM:NAME:SECRET"
		p.Server, err = spec.ParseNameServer(p.Server)
		if err != nil {
			return command.Usage(err)
		}
	}
	var text string
	if command.IsTerminal(os.Stdin) {
		text, err = promptHidden(what, "paste it, or give it on standard input")
	} else {
		text, err = command.Input(func() (string, error) { return saved.Secret(os.Stdin) })
	}
	if err != nil {
		return err
	}
	if err := p.ParseKey(strings.TrimSpace(text)); err != nil {
		return command.Usage(err)
	}
	return nil
}

// setProvider has the colony try a provider.
func (b siteClient) setProvider(ctx context.Context, p spec.DNSProvider) error {
	if err := b.needGateway(ctx); err != nil {
		return err
	}
	change, err := b.changes().Try(ctx, controller.Request{Provider: &p})
	switch {
	case err != nil || controller.Works(change):
		return err
	case change.State == spec.Failed && len(change.Why) == 0:
		return errors.New("the key is stored, but no gateway has tried it yet; see: honeyant site dns")
	}
	return errTakenBack(change)
}

func (o *options) showDNS(ctx context.Context, b siteClient) error {
	p, version, err := spec.LoadDNSProvider(ctx, b.registry())
	if err != nil {
		return err
	}
	gateways, err := b.gateways(ctx)
	if err != nil {
		return err
	}
	s := availability.DNSStateOf(p, version, gateways)
	switch where := cmp.Or(s.Server, s.Provider); {
	case o.json:
		return command.PrintJSON(os.Stdout, s)
	case s.Provider == "":
		command.PrintText(os.Stdout, "", "The colony has no DNS provider, so the address records are yours to keep. See: honeyant help dns")
		return nil
	case s.KeptBy == "":
		command.PrintText(os.Stdout, "", "The colony has a key for "+where+", but no gateway uses it just now. See: honeyant site ls")
	default:
		command.PrintText(os.Stdout, "", "The colony keeps its sites' address records at "+where+", now through "+s.KeptBy+".")
	}
	var rows [][]string
	for _, n := range s.Names {
		rows = append(rows, []string{n.Name, cmp.Or(strings.Join(n.Addresses, " "), "none")})
	}
	if len(rows) > 0 {
		fmt.Println()
		command.PrintWideTable(os.Stdout, []string{"name", "addresses"}, rows, "addresses")
	}
	for _, n := range s.Names {
		if n.Note != nil {
			showProblem(n.Note.Text, n.Note.Do)
		}
	}
	showProviderProblems(gateways)
	return nil
}
