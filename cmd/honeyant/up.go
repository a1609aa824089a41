package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/status"
	"github.com/honeyant/honeyant/provision/fleet"
)

// fleetFlags are what all commands ask that work on machines over ssh.
type fleetFlags struct {
	ssh      string
	programs []string
}

func (f *fleetFlags) add(s *pflag.FlagSet) {
	s.StringVarP(&f.ssh, "ssh", "e", "ssh", "the ssh command with its options")
	s.StringSliceVar(&f.programs, "program", nil, "honeyant binary for machines of another architecture (default: honeyant-linux-arm64 or honeyant-linux-amd64 next to this program)")
}

// options are those of the fleet; what happens is said on standard error.
func (f *fleetFlags) options(hosts []string) (fleet.Options, error) {
	own, err := os.Executable()
	if err != nil {
		return fleet.Options{}, err
	}
	wide := 0
	for _, h := range hosts {
		wide = max(wide, len(h))
	}
	opts := fleet.Options{Hosts: hosts, SSH: strings.Fields(f.ssh), Program: own, Programs: f.programs, Remember: colonyFile(), Say: sayOnStderr(wide)}
	if onDesk {
		opts.Build = func(ctx context.Context, name, arch string) (string, error) {
			fmt.Fprintf(os.Stderr, "Building %s for Linux on %s; the first time takes some minutes.\n", name, arch)
			return fleet.CrossBuild(ctx, name, arch)
		}
	}
	return opts, nil
}

// sayOnStderr prints a fleet's messages, with the machines in a column of that width.
func sayOnStderr(wide int) func(host, text string) {
	return func(host, text string) {
		for line := range strings.Lines(text) {
			line = command.Clean(strings.TrimRight(line, "\n"))
			if host == "" {
				fmt.Fprintln(os.Stderr, line)
			} else {
				fmt.Fprintf(os.Stderr, "%-*s  %s\n", wide, host, line)
			}
		}
	}
}

func newUp(o *options) *cobra.Command {
	var flags fleetFlags
	var plan fleet.Plan
	var keyFile string
	var allow []string
	var install bool
	var advertise map[string]string
	c := &cobra.Command{
		Use: "up USER@HOST...", Short: "Create or extend a colony over ssh", Args: cobra.MinimumNArgs(1),
		Long: "Checks each machine, installs honeyant and its service, opens the port in ufw or firewalld, " +
			"joins the machines and mounts the colony. If any machine fails the check, nothing is " +
			"changed.\n\n" +
			"Run it again after a failure or with more machines: it only does what is missing. New " +
			"machines join the colony of the other named machines, or else this machine's colony. If no colony exists yet, they form a new one.\n\n" +
			"Each machine gets an address at which all others reach it: a private one, that of a VPN, or " +
			"the one that you gave to ssh. Only one machine needs such an address: the others may be behind NAT. Afterwards, commands such as status also work from this machine, over ssh. " +
			"If you have several colonies, see: honeyant help colonies\n\n" +
			"--allow sites also installs the gateway. With --replace, the new machine inherits the --allow setting that up gave to the dead machine.\n\n" +
			"The command uses your ssh configuration, keys and jump hosts. The remote user must be root or have " +
			"passwordless sudo.",
		Example: "  honeyant up root@10.0.0.1 root@10.0.0.2 root@10.0.0.3\n  honeyant up --allow sites,services one two three\n  honeyant up --dry-run anna@one anna@two\n  honeyant up --capacity 20GiB --mount /mnt/all one two three\n" +
			"  honeyant up --advertise one=10.8.0.1 one two three\n  honeyant up --replace n3 one two four\n  honeyant up --client one web1 web2",
		RunE: func(cmd *cobra.Command, args []string) error {
			for flag, size := range map[string]string{"--capacity": plan.Capacity, "--memory": plan.Memory} {
				if _, err := command.ParseSize(size); size != "" && size != "auto" && err != nil {
					return command.Usagef("%s: %v", flag, err)
				}
			}
			if plan.Mount != "" && !strings.HasPrefix(plan.Mount, "/") {
				return command.Usagef("--mount: %q does not begin with /", plan.Mount)
			}
			if plan.Client && (plan.Capacity != "" || plan.Replace != "" || keyFile != "") {
				return command.Usagef("a client stores nothing and gets no key of the colony; leave out --capacity, --replace and --key-file")
			}
			allowed, err := spec.ParseAllowedRoles(allow)
			if err != nil {
				return command.Usagef("--allow: %v", err)
			}
			plan.AllowSites, plan.AllowServices = allowed.Sites, allowed.Services
			opts, err := flags.options(args)
			if err != nil {
				return err
			}
			if cmd.Flags().Changed("key-file") {
				if plan.Key, err = readKey(keyFile); err != nil {
					return command.Usagef("--key-file: %v", err)
				}
			}
			_, none := os.Stat(serviceDir)
			opts.Here, opts.Advertise = none == nil && !onDesk, advertise
			opts.Install = offerPackages(cmd, install)
			s, err := fleet.Up(cmd.Context(), opts, plan)
			if err != nil || plan.DryRun {
				return err
			}
			if plan.Key != "" {
				fmt.Fprintln(os.Stderr, "A reboot erases the key from /run. The machine then waits until you run this command again.")
			}
			if o.json {
				return command.PrintJSON(os.Stdout, s)
			}
			fmt.Println()
			status.Health(os.Stdout, &s)
			fmt.Println()
			status.Nodes(os.Stdout, s.Nodes)
			status.Paths(os.Stdout, &s)
			return nil
		},
	}
	c.Flags().StringVar(&plan.Mount, "mount", "/srv/colony", "mount point on each machine; empty for no mount")
	c.Flags().StringVar(&plan.Capacity, "capacity", "", "how much of its disk each new machine shares, such as 20GiB (default: all but a reserve)")
	c.Flags().StringVar(&plan.Memory, "memory", "", "memory cap of each new machine, such as 96MiB (default: 20 % of RAM, at least 96 MiB)")
	c.Flags().StringVar(&keyFile, "key-file", "", "encrypt new machines with the key in this local file; repeat this command after a machine reboots")
	c.Flags().StringToStringVar(&advertise, "advertise", nil, "HOST=ADDRESS at which the others reach that machine, or HOST=nat (default: found by trying)")
	c.Flags().StringVar(&plan.Replace, "replace", "", "dead node to remove for good once the new machines have joined")
	c.Flags().BoolVar(&plan.Client, "client", false, "new machines join as clients, which use files but never store, vote or administer")
	c.Flags().BoolVar(&plan.Gateway, "gateway", false, "also install honeyant-gateway, from beside this program; it stays off until you add a site")
	c.Flags().StringSliceVar(&allow, "allow", nil, "let the colony run its sites, its services or both on these machines: sites,services. Root on any member then has power over them")
	c.Flags().BoolVar(&install, installFlag, false, "install the packages that the colony's applications need (default: ask on a terminal)")
	c.Flags().BoolVarP(&plan.DryRun, "dry-run", "n", false, "check the machines and show what would be done")
	flags.add(c.Flags())
	return c
}
