//go:build linux && !desk

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/host/diskspace"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/parse/saved"
)

// placeFlags are what init and join ask about this machine.
type placeFlags struct {
	name, listen, advertise, zone, capacity, memory, keyFile string
}

func (p *placeFlags) add(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&p.name, "name", "", "name of this machine (default: its host name)")
	f.StringVar(&p.listen, "listen", "", "address to listen on (default 0.0.0.0:7268: all IPv4 and IPv6 addresses)")
	f.StringVar(&p.advertise, "advertise", "", "address that other machines connect to (default: detected from the route); with join, "+
		"\"seen\" uses the address that the colony sees, and \"nat\" is for a machine that nobody can connect to")
	f.StringVar(&p.zone, "zone", "", "zone of this machine: copies go to different zones first")
	f.StringVar(&p.capacity, "capacity", "", "how much of the disk to share, such as 20GiB (default: all but a reserve; 0: only mount)")
	f.StringVar(&p.keyFile, "key-file", "", "encrypt what this machine stores with the key in this file (see: honeyant help encryption)")
	f.StringVar(&p.memory, "memory", "", "memory cap, such as 96MiB (default: 20 % of RAM, at least 96 MiB)")
}

func (p *placeFlags) place(dir string) (daemon.NodeOptions, error) {
	place := daemon.NodeOptions{Dir: dir, Name: p.name, Listen: p.listen, Advertise: p.advertise, Zone: p.zone, KeyFile: p.keyFile}
	if err := diskspace.RefuseEphemeral(dir); err != nil {
		return place, command.Usage(err)
	}
	for _, s := range []struct {
		flag, text string
		to         *int64
	}{{"--capacity", p.capacity, &place.Capacity}, {"--memory", p.memory, &place.Memory}} {
		if s.text == "" || s.text == "auto" {
			continue
		}
		size, err := command.ParseSize(s.text)
		if err != nil {
			return place, command.Usagef("%s: %v", s.flag, err)
		}
		*s.to = size
	}
	place.NoStore = p.capacity != "" && p.capacity != "auto" && place.Capacity == 0
	return place, nil
}

func newInit(o *options) *cobra.Command {
	var flags placeFlags
	c := &cobra.Command{
		Use: "init", Short: "Create a colony on this machine", Args: cobra.NoArgs,
		Long: "Creates a colony and prints the command that joins the next machine. That command is valid " +
			"for a day; `honeyant token create` prints a new one.",
		Example: "  honeyant init --capacity 20GiB\n  honeyant daemon start    # or, without systemd or OpenRC: honeyant serve",
		RunE: func(cmd *cobra.Command, _ []string) error {
			place, err := flags.place(o.dir)
			if err != nil {
				return err
			}
			join, err := daemon.Init(cmd.Context(), place)
			if err != nil {
				return err
			}
			warnKey(o.dir)
			warnAddress(cmd.Context(), o.dir)
			if o.json {
				return command.PrintJSON(os.Stdout, map[string]api.Join{"join": join})
			}
			fmt.Fprintf(os.Stderr, "A colony of one is ready in %s.\n%s\nThen, on the next machine:\n", o.dir, startHint(cmd.Context(), o))
			return printJoin(o, join)
		},
	}
	flags.add(c)
	return c
}

func newJoin(o *options) *cobra.Command {
	var flags placeFlags
	var token string
	var laptop bool
	c := &cobra.Command{
		Use: "join HOST:PORT", Short: "Add this machine to a colony", Args: cobra.ExactArgs(1),
		Long: "Joins the colony of the machine at HOST:PORT. Run `honeyant token create` on any member to " +
			"get the full command. The token also authenticates the colony.",
		Example: "  honeyant join 10.0.0.1:7268 --token hat1-...\n  honeyant daemon start    # or, without systemd or OpenRC: honeyant serve",
		RunE: func(cmd *cobra.Command, args []string) error {
			if token == "" {
				return command.Usagef("--token is required; run `honeyant token create` on a machine of the colony")
			}
			if laptop {
				if flags.capacity != "" || flags.zone != "" {
					return command.Usagef("--laptop means --capacity 0 --zone %s; leave those flags out", honeyant.LaptopZone)
				}
				flags.capacity, flags.zone = "0", honeyant.LaptopZone
			}
			if token == "-" {
				text, err := command.Input(func() (string, error) { return saved.Secret(os.Stdin) })
				if err != nil {
					return err
				}
				token = text
			}
			place, err := flags.place(o.dir)
			if err != nil {
				return err
			}
			if err := setAside(o.dir); err != nil {
				return stopFirst(err)
			}
			joined, err := daemon.Join(cmd.Context(), place, api.Join{Address: args[0], Token: saved.Trim(token)})
			if errors.Is(err, honeyant.Unavailable) {
				return fmt.Errorf("%w\nIs the daemon running there, and its port open to this machine?", err)
			}
			if err != nil {
				return err
			}
			if id := joined.Earlier; id != "" {
				fmt.Fprintf(os.Stderr, "WARNING: %s has the same address and will stay down. If its directory is gone for good, run: honeyant node remove %[1]s\n", id)
			}
			warnKey(o.dir)
			if flags.advertise != daemon.SeenAddress {
				warnAddress(cmd.Context(), o.dir)
				warnNAT(cmd.Context(), o.dir, args[0])
			}
			if o.json {
				return command.PrintJSON(os.Stdout, joined)
			}
			if joined.Client {
				fmt.Println("The token makes this machine a client: it uses files, and shares no disk.")
			}
			fmt.Printf("This machine is %s of the colony now.\n%s\n", ownName(o.dir, joined.Node), startHint(cmd.Context(), o))
			return nil
		},
	}
	c.Flags().StringVar(&token, "token", "", "join token; - reads it from standard input, which keeps it out of the process list")
	c.Flags().BoolVar(&laptop, "laptop", false, "only mount, never vote, and raise no alert when off")
	flags.add(c)
	return c
}

// setAside frees a machine that was removed, or refused as a clone, of its old identity.
func setAside(dir string) error {
	move, why := daemon.SetAsideRemoved, "was removed from its colony"
	if config.RefusedAsClone(dir) != nil {
		move, why = daemon.SetAsideClone, "was a copy of a member"
	}
	aside, err := move(dir)
	if len(aside) > 0 {
		fmt.Fprintf(os.Stderr, "This machine %s. Its old data is now in %s. Delete that once honeyant fsck finds all well.\n", why, strings.Join(aside, " and "))
	}
	return err
}

// ownName names the machine in dir, which is the node id.
func ownName(dir, id string) string {
	c, err := config.Load(dir)
	if err != nil {
		return id
	}
	return human.Machine(id, c.Name)
}

// warnAddress tells why the other machines may not reach this one.
func warnAddress(ctx context.Context, dir string) {
	c, err := config.Load(dir)
	if err != nil {
		return // it was good a moment ago; the daemon tells what became of it
	}
	for _, doubt := range c.AddressDoubts(ctx) {
		fmt.Fprintln(os.Stderr, "WARNING: "+doubt)
	}
}

// warnNAT tells a machine that has joined through door what to do if it is behind NAT.
func warnNAT(ctx context.Context, dir, door string) {
	if c, err := config.Load(dir); err == nil && c.SeemsBehindNAT(ctx, door) {
		fmt.Fprintf(os.Stderr, "WARNING: This machine announces the private address %s to a colony at a public one. If the others cannot connect to it there, "+
			"it needs --advertise nat: set advertise = \"nat\" in %s before you start the daemon.\n", c.Address(), config.Layout(dir).ConfigFile())
	}
}
