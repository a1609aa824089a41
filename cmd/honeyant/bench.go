//go:build linux && !desk

package main

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/measure"
	"github.com/honeyant/honeyant/internal/version"
)

// benchFlags are the flags of honeyant bench.
type benchFlags struct {
	measure.Bench
	size    string
	noCloud bool
}

func newBench(o *options) *cobra.Command {
	b := &benchFlags{}
	c := &cobra.Command{
		Use:   "bench [GROUP...] [HOST]",
		Short: "Measure machines and the links between them",
		Long: `Measures in groups: ` + strings.Join(bench.Groups(), ", ") + ". By default it runs the groups that need no second machine. It installs nothing and cleans " +
			"up after itself. It ends with a verdict, unless other load disturbed the figures. Results go into the history, which all machines of a colony share. " +
			"`honeyant help measuring` explains the figures.\n\n" +
			"ssh measures the link to HOST, or to a temporary local sshd. --all-pairs and --to measure " +
			"net and ssh between nodes. --all-nodes runs the groups on every node.\n\n" +
			"Exit codes:\n" +
			"  0  measured\n" +
			"  1  failed or interrupted\n" +
			"  2  wrong usage, no space or a missing program; nothing was measured\n" +
			"  3  a machine is unreachable",
		Example: `  honeyant bench
  honeyant bench disk --size 4G --in /srv
  honeyant bench --profile full --dry-run --cost-gb 0.09 --cost-million-ops 0.2
  honeyant bench ssh backup.example
  honeyant bench net --all-pairs --json
  honeyant bench --all-nodes --all-pairs          # the whole colony
  honeyant bench history
  honeyant bench burst --for 30m
  honeyant bench --again 3 --within 72h           # was it the hour?`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := b.arguments(o, args); err != nil {
				return err
			}
			return b.Run(cmd.Context())
		},
	}
	f := c.Flags()
	f.StringVar(&b.Options.Profile, "profile", bench.Quick, "quick (under a minute) or full (half an hour)")
	f.StringVar(&b.Options.Dir, "in", ".", "directory on the disk or mount to measure")
	f.StringVar(&b.size, "size", "", "size of the test file, such as 4G; at most a quarter of the free space is used")
	f.StringSliceVar(&b.Options.Only, "only", nil, "run only these measurements, such as disk.fsync")
	f.BoolVar(&b.Options.Gentle, "gentle", false, "use low priority and long pauses, for a machine in service")
	f.BoolVar(&b.DryRun, "dry-run", false, "show the steps and their cost without measuring")
	command.DurationVar(f, &b.Options.BurstFor, "for", 15*time.Minute, "duration of each burst test (CPU and disk)")
	f.IntVar(&b.Again, "again", 1, "number of runs: one now, the rest at random times")
	command.DurationVar(f, &b.Within, "within", 72*time.Hour, "period over which --again spreads its runs")
	f.StringVar(&b.Options.Plan, "plan", "", "the machine's plan in the price table, if it is not detected")
	f.StringVar(&b.Options.Region, "region", "", "the machine's region, if it is not detected")
	f.BoolVar(&b.noCloud, "no-metadata", false, "do not ask the cloud's metadata service for the plan")
	command.NumberVar(f, &b.Tariff.PerGBOut, "cost-gb", "price per GB of outbound traffic, for --dry-run")
	command.NumberVar(f, &b.Tariff.PerMillionOps, "cost-million-ops", "price of a million disk operations, for --dry-run")
	f.StringVar(&b.History, "history", "", "directory of the history (default: bench/ in the node's directory, or ~/.local/state/honeyant/bench)")
	f.BoolVar(&b.NoHistory, "no-history", false, "do not save the result")
	f.BoolVar(&b.Colony.AllPairs, "all-pairs", false, "measure every link between nodes, in both directions")
	f.BoolVar(&b.Colony.AllNodes, "all-nodes", false, "run the groups on every node, one at a time")
	f.StringSliceVar(&b.Colony.To, "to", nil, "measure the links from this node to these, by name or ID")
	return c
}

// arguments sorts the arguments into groups and a host, and checks the flags.
func (b *benchFlags) arguments(o *options, args []string) error {
	b.Console = o.console()
	var hosts []string
	for _, a := range args {
		if slices.Contains(bench.Groups(), a) {
			b.Options.Groups = append(b.Options.Groups, a)
		} else {
			hosts = append(hosts, a)
		}
	}
	ssh := slices.Contains(b.Options.Groups, "ssh")
	switch {
	case len(hosts) == 1 && ssh:
		b.Options.SSH = hosts[0]
	case len(hosts) > 1 && ssh:
		return command.Usagef("one host at a time: %s", strings.Join(hosts, " "))
	case len(hosts) > 0:
		return command.Usagef("there is no group %q; the groups are %s", hosts[0], strings.Join(bench.Groups(), ", "))
	}
	if b.size != "" {
		size, err := command.ParseSize(b.size)
		if err != nil {
			return err
		}
		b.Options.SizeBytes = size
	}
	if b.Tariff.PerGBOut < 0 || b.Tariff.PerMillionOps < 0 {
		return command.Usagef("a price cannot be negative")
	}
	switch {
	case b.Again < 1 || b.Again > 1000 || b.Within < time.Minute:
		return command.Usagef("--again must be between 1 and 1000, and --within at least a minute")
	case b.Again > 1 && b.Console.JSON:
		return command.Usagef("--again prints a table for each run; with --json measure once and let cron repeat it")
	case b.Again > 1 && b.Colony.Wanted():
		return command.Usagef("--again works on this machine only; use cron to repeat colony measurements")
	}
	b.Options.Version, b.Options.Metadata = version.Text(), !b.noCloud
	return nil
}

func newBenchCompare(o *options) *cobra.Command {
	var r measure.Comparison
	c := &cobra.Command{
		Use:   "compare A B ...",
		Short: "Compare measurements",
		Long: "Compares each argument with the first one. Prints medians, the change with its 95 % " +
			"confidence interval, and a verdict. An argument can be:\n" +
			"  machine             its latest run\n" +
			"  machine~2           two runs before the latest\n" +
			"  machine@2026-11-20  its run on that day\n" +
			"  machine@all         all its runs\n" +
			"  ID                  a run ID, or a prefix of one\n" +
			"  FILE                the output of honeyant bench --json\n\n" +
			"A single machine is compared with its own earlier runs. Exits with 2 if the runs differ in " +
			"more than one respect.",
		Example: "  honeyant bench compare web1~1 web1\n  honeyant bench compare web1                     # was today an exception?\n  honeyant bench compare a b c --by os\n  honeyant bench compare --matrix\n  honeyant bench compare before.json after.json\n  honeyant bench compare --sample ubuntu16 ubuntu18 amazonlinux",
		Args: func(cmd *cobra.Command, args []string) error {
			if r.Matrix {
				return nil
			}
			return cobra.MinimumNArgs(1)(cmd, args)
		},
		RunE: interruptible(func(ctx context.Context, args []string) error {
			r.Console = o.console()
			return r.Run(ctx, args)
		}),
	}
	f := c.Flags()
	f.BoolVar(&r.Matrix, "matrix", false, "tabulate each measurement by operating system and plan (default: of all machines)")
	f.StringVar(&r.By, "by", "", "intended difference: time, machine, os or plan (default: detected)")
	f.BoolVar(&r.Force, "force", false, "compare runs even if they differ in several respects")
	f.BoolVar(&r.All, "all", false, "also list rows without a significant difference")
	f.BoolVar(&r.Sample, "sample", false, "use the sample figures of 2020")
	f.StringVar(&r.History, "history", "", "history of measurements (default: this machine's)")
	return c
}

func newBenchHistory(o *options) *cobra.Command {
	var dir, machine string
	c := &cobra.Command{
		Use:   "history",
		Short: "List earlier runs",
		Long: "Lists runs, oldest first. In a colony this includes the runs of all nodes. Runs are never " +
			"changed or removed. Pass their IDs to `honeyant bench compare`.",
		Example: "  honeyant bench history\n  honeyant bench history --machine web1 --json",
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			return measure.ListHistory(o.console(), dir, machine)
		},
	}
	c.Flags().StringVar(&dir, "history", "", "history of measurements (default: this machine's)")
	c.Flags().StringVar(&machine, "machine", "", "only the runs of this machine, by name or node ID")
	return c
}
