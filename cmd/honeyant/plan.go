package main

import (
	"context"
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/costs"
)

func newPlan(o *options) *cobra.Command {
	p := &costs.Plan{}
	c := &cobra.Command{
		Use:   "plan",
		Short: "Recommend which machines to buy, keep or drop",
		Long: "Without flags, proposes one change to this colony: keep, drop, replace or add a machine. " +
			"Shows the monthly saving and the effect of a machine failure. Then compares the cost of " +
			"buckets, compression, the disk cache and the trash for its data. --explain adds speeds and risks.\n\n" +
			"With flags, or without a colony, compares layouts by capacity, speed, fault tolerance and " +
			"cost. It uses the measured machines or --fleet. With only --gb and --nodes, it picks the " +
			"cheapest plans. Assumed figures are listed.\n\n" +
			"`honeyant price set` tells the colony what its machines cost.\n\n" +
			"Exits with 2 for an impossible plan or an invalid table.",
		Example: "  honeyant plan                                     # what to do with this colony\n" +
			"  honeyant plan --gb 200 --nodes 10                 # compare layouts for 200 GB\n" +
			"  honeyant plan --fleet 3xlightsail/nano --add 3×lightsail/nano\n" +
			"  honeyant plan --replace n1,n2,n3=lightsail/large  # three by one\n" +
			"  honeyant plan --remove n2 --explain --currency JPY",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			p.Console = o.console()
			return command.Compute(cmd.Context(), func() error { return p.Run(cmd.Context(), os.Stdout) })
		},
	}
	addPriceFlags(c, &p.Prices)
	f := c.Flags()
	command.GigabytesVar(f, &p.GB, "gb", "amount of data to store, in GB or with a unit (2TB)")
	f.IntVar(&p.Nodes, "nodes", 0, "how many machines")
	f.StringVar(&p.Offer, "plan", "", "plan of the machines for --nodes, such as lightsail/nano")
	f.StringVar(&p.Fleet, "fleet", "", "machines by plan, such as 3×lightsail/nano,lightsail/large")
	f.StringVar(&p.MachinesFile, "machines", "", "CSV file of your machines (honeyant help measuring#layouts lists the columns)")
	f.StringVar(&p.Provider, "provider", "", "consider only this provider's plans")
	f.IntVar(&p.Copies, "copies", 0, "full copies of each file (default 2)")
	f.StringVar(&p.EC, "ec", "", "also estimate an erasure code, such as 4+2 (Honeyant has none)")
	f.StringVar(&p.Bucket, "bucket", "", "also compare layouts with this bucket, such as backblaze/b2 (default with --gb: the cheapest)")
	f.StringArrayVar(&p.Add, "add", nil, "what if: more machines, such as 3×lightsail/nano")
	f.StringArrayVar(&p.Remove, "remove", nil, "what if: without these machines, by name")
	f.StringArrayVar(&p.Replace, "replace", nil, "what if: NAMES=PLANS, such as n1,n2,n3=lightsail/large")
	f.StringVar(&p.VMLoss, "vm-loss", "2%", "yearly probability of losing a machine and its disk")
	f.StringVar(&p.History, "history", "", "history of measurements (default: this machine's)")
	f.BoolVar(&p.Sample, "sample", false, "use the sample figures of 2020")
	f.BoolVar(&p.Explain, "explain", false, "show the tables and calculations")
	return c
}

// interruptible makes a command of a calculation that ends at the first Ctrl-C.
func interruptible(run func(ctx context.Context, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		return command.Compute(cmd.Context(), func() error { return run(cmd.Context(), args) })
	}
}
