package main

import (
	"context"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/costs"
	"github.com/honeyant/honeyant/cmd/internal/rent"
)

func newVM(o *options) *cobra.Command {
	c := &cobra.Command{
		Use: "vm", Short: "Rent machines at a provider",
		Long: "Manages machines at Amazon Lightsail and DigitalOcean. It uses your existing credentials " +
			"and does not store them:\n" +
			"  Lightsail     AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, AWS_PROFILE, ~/.aws\n" +
			"  DigitalOcean  DIGITALOCEAN_ACCESS_TOKEN, or doctl's configuration",
	}
	c.AddCommand(vmList(o), vmPlans(o), vmCreate(o), vmDelete(o))
	return c
}

func (o *options) desk(yes bool) rent.Desk {
	return rent.Desk{Dir: o.dir, Client: o.client(), JSON: o.json,
		Confirm: func(plan string) error { return confirm(plan, yes) },
		Warning: o.warningOf,
		Drained: func(ctx context.Context, node string, patience time.Duration) error {
			_, err := o.console().Drained(ctx, node, os.Stderr, patience)
			return err
		}}
}

func vmList(o *options) *cobra.Command {
	var provider string
	var idle time.Duration
	var money costs.Prices
	c := &cobra.Command{
		Use: "ls", Short: "List rented machines with cost and idle time", Args: cobra.NoArgs,
		Long: "Lists your machines in all regions, their estimated cost so far, and whether they are in " +
			"this colony. Stopped machines are still billed.\n\n" +
			"A machine counts as idle if its CPU usage stays below 10 % every hour. A quiet storage " +
			"machine looks the same, so check before deleting it.",
		Example: "  honeyant vm ls\n  honeyant vm ls --currency JPY\n  honeyant vm ls --unit vm-month --idle 72h",
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, unit, err := money.Load(o.dir)
			if err != nil {
				return err
			}
			return o.desk(false).List(cmd.Context(), provider, idle, unit)
		},
	}
	c.Flags().StringVar(&provider, "provider", "", "only lightsail or digitalocean")
	command.DurationVar(c.Flags(), &idle, "idle", 24*time.Hour, "flag machines that have been idle this long")
	addPriceFlags(c, &money)
	return c
}

func vmPlans(o *options) *cobra.Command {
	var provider, region string
	var money costs.Prices
	c := &cobra.Command{
		Use: "plans", Short: "List a provider's plans and prices", Args: cobra.NoArgs,
		Long:    "Fetches current plans from the provider. `honeyant price` compares providers using a built-in table.",
		Example: "  honeyant vm plans --provider lightsail --region eu-central-1\n  honeyant vm plans --currency JPY",
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, unit, err := money.Load(o.dir)
			if err != nil {
				return err
			}
			return o.desk(false).Plans(cmd.Context(), provider, region, unit)
		},
	}
	c.Flags().StringVar(&provider, "provider", "", "lightsail or digitalocean (default: the one with credentials here)")
	c.Flags().StringVar(&region, "region", "", "region, such as eu-central-1 or fra1 (default: the account's usual one)")
	addPriceFlags(c, &money)
	return c
}

func vmCreate(o *options) *cobra.Command {
	var f rent.Request
	var money costs.Prices
	var yes bool
	c := &cobra.Command{
		Use: "create", Short: "Rent machines, and optionally join them to the colony", Args: cobra.NoArgs,
		Long: "Shows the price, asks for confirmation, and waits until ssh is ready. With --join, waits " +
			"until the machine is in the colony.\n\n" +
			"A new machine downloads honeyant from this daemon, verifies it and joins with a single-use " +
			"token. It must be able to reach the addresses in `honeyant node ls`.\n\n" +
			"On failure, lists any machines left running and exits with 1.",
		Example: "  honeyant vm create --join\n  honeyant vm create --provider lightsail --plan nano --region eu-central-1 --count 3 --join\n  honeyant vm create --name test --yes",
		RunE: func(cmd *cobra.Command, _ []string) error {
			table, unit, err := money.Load(o.dir)
			if err != nil {
				return err
			}
			return o.desk(yes).Create(cmd.Context(), &f, table, unit)
		},
	}
	s := c.Flags()
	s.StringVar(&f.Provider, "provider", "", "lightsail or digitalocean (default: the one with credentials here)")
	s.StringVar(&f.Plan, "plan", "", "plan, as honeyant vm plans lists them (default: the cheapest with a public IPv4 address)")
	s.StringVar(&f.Region, "region", "", "region, such as eu-central-1 or fra1 (default: the account's usual one)")
	s.StringVar(&f.Image, "image", "", "image, as the provider calls it (default: Ubuntu 24.04)")
	s.StringVar(&f.Name, "name", "", "machine name, or a prefix for several (default: ant-1, ant-2 ...)")
	s.IntVar(&f.Count, "count", 1, "how many machines")
	s.BoolVar(&f.Join, "join", false, "make them members of this colony")
	s.StringVar(&f.Address, "address", "", "HOST:PORT at which new machines find the colony (default: this machine)")
	s.StringVar(&f.Program, "program", "", "URL to download honeyant from; must match this program's checksum or --sha256")
	s.StringVar(&f.Sum, "sha256", "", "checksum of the file at --program")
	s.StringVar(&f.Zone, "zone", "", "zone of the machines: copies go to different zones first")
	s.StringVar(&f.Capacity, "capacity", "", "how much of their disks to share, such as 15GiB (default: all but a reserve)")
	s.StringVar(&f.Key, "ssh-key", "", "ssh public key file (default: the first of ~/.ssh/id_*.pub)")
	s.Uint16Var(&f.SSHPort, "ssh-port", 22, "port of ssh in the image")
	command.DurationVar(s, &f.Wait, "wait", 10*time.Minute, "how long to wait for them")
	s.BoolVar(&yes, "yes", false, "do not ask")
	addPriceFlags(c, &money)
	return c
}

func vmDelete(o *options) *cobra.Command {
	var provider string
	var yes bool
	var wait time.Duration
	c := &cobra.Command{
		Use: "delete NAME...", Short: "Drain machines and return them to the provider", Args: cobra.MinimumNArgs(1),
		Long: "Drains each member and verifies the new copies. Once the colony is healthy, removes the " +
			"machine and deletes it and its disk at the provider. Otherwise nothing is deleted, and no " +
			"flag overrides this. Members of other colonies are refused.",
		Example: "  honeyant vm delete ant-3\n  honeyant vm delete test-1 test-2 --yes",
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.desk(yes).Delete(cmd.Context(), provider, args, wait)
		},
	}
	c.Flags().StringVar(&provider, "provider", "", "only lightsail or digitalocean")
	command.DurationVar(c.Flags(), &wait, "wait", time.Minute, "how long to wait for a stalled or degraded colony")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask")
	return c
}
