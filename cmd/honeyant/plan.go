package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/advice"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/ui/typed"
)

// planOptions are the flags of honeyant plan.
type planOptions struct {
	*options
	price                 priceOptions
	gb                    float64
	nodes, copies         int
	plan, fleet, provider string
	given                 string
	ec, bucket            string
	add, remove, replace  []string
	vmLoss, history       string
	explain, sample       bool
	table                 *advice.Table
	setting               advice.Setting
	wish                  advice.Wish
	from                  string       // where the machines come from, in words
	status                admin.Status // of this colony
}

func newPlan(o *options) *cobra.Command {
	p := &planOptions{options: o}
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
			return command.Compute(cmd.Context(), func() error { return p.run(cmd.Context(), os.Stdout) })
		},
	}
	p.price.flags(c)
	f := c.Flags()
	command.GigabytesVar(f, &p.gb, "gb", "amount of data to store, in GB or with a unit (2TB)")
	f.IntVar(&p.nodes, "nodes", 0, "how many machines")
	f.StringVar(&p.plan, "plan", "", "plan of the machines for --nodes, such as lightsail/nano")
	f.StringVar(&p.fleet, "fleet", "", "machines by plan, such as 3×lightsail/nano,lightsail/large")
	f.StringVar(&p.given, "machines", "", "CSV file of your machines (honeyant help measuring#layouts lists the columns)")
	f.StringVar(&p.provider, "provider", "", "consider only this provider's plans")
	f.IntVar(&p.copies, "copies", 0, "full copies of each file (default 2)")
	f.StringVar(&p.ec, "ec", "", "also estimate an erasure code, such as 4+2 (Honeyant has none)")
	f.StringVar(&p.bucket, "bucket", "", "also compare layouts with this bucket, such as backblaze/b2 (default with --gb: the cheapest)")
	f.StringArrayVar(&p.add, "add", nil, "what if: more machines, such as 3×lightsail/nano")
	f.StringArrayVar(&p.remove, "remove", nil, "what if: without these machines, by name")
	f.StringArrayVar(&p.replace, "replace", nil, "what if: NAMES=PLANS, such as n1,n2,n3=lightsail/large")
	f.StringVar(&p.vmLoss, "vm-loss", "2%", "yearly probability of losing a machine and its disk")
	f.StringVar(&p.history, "history", "", "history of measurements (default: this machine's)")
	f.BoolVar(&p.sample, "sample", false, "use the sample figures of 2020")
	f.BoolVar(&p.explain, "explain", false, "show the tables and calculations")
	return c
}

// planAnswer is what the command prints.
type planAnswer struct {
	Machines   string                 `json:"machines_from"`
	Fleet      []advice.Machine       `json:"machines,omitempty"`
	Outcomes   []*advice.Outcome      `json:"ways"`
	Advice     advice.Recommendation  `json:"recommended"`
	Without    []advice.Without       `json:"without_each,omitempty"`
	WhatIf     string                 `json:"what_if,omitempty"`
	WhatFleet  []advice.Machine       `json:"what_if_machines,omitempty"`
	WhatWays   []*advice.Outcome      `json:"what_if_ways,omitempty"`
	WhatAdvice *advice.Recommendation `json:"what_if_recommended,omitempty"`
	GB         float64                `json:"wanted_gb,omitempty"`
	Proposal   *advice.Proposal       `json:"proposal,omitempty"` // for this colony as it is
	Buckets    []admin.BucketStatus   `json:"buckets,omitempty"`  // of this colony
	Links      []admin.LinkUsage      `json:"linked_buckets,omitempty"`
	Data       *advice.Data           `json:"data,omitempty"`
	NoData     string                 `json:"data_problem,omitempty"`
	Options    []advice.Option        `json:"options,omitempty"`
}

func (p *planOptions) run(ctx context.Context, w io.Writer) error {
	if err := p.prepare(); err != nil {
		return err
	}
	a := &planAnswer{GB: p.gb}
	if p.plain() {
		if fleet, used, ok := p.colony(ctx); ok {
			if err := p.propose(ctx, a, fleet, used); err != nil {
				return err
			}
			if !p.json {
				showProposal(w, a.Proposal, fleet)
				showOptions(w, a)
				if !p.explain {
					return nil
				}
				fmt.Fprintln(w)
			}
		}
	}
	if p.nodes > 0 && p.gb > 0 && p.fleet == "" && p.given == "" {
		ways, err := advice.Cheapest(p.table, advice.Search{Nodes: p.nodes, Wish: p.wish, Provider: p.provider, Worker: p.plan}, p.setting)
		if err != nil {
			return err
		}
		if len(p.add)+len(p.remove)+len(p.replace) > 0 {
			return command.Usagef("--add, --remove and --replace change machines: name them with --fleet, or measure them")
		}
		a.Machines, a.Outcomes = fmt.Sprintf("the cheapest %d machines of the price table for each way", p.nodes), ways
	} else {
		fleet, err := p.machines(ctx)
		if err != nil {
			return err
		}
		a.Machines, a.Fleet = p.from, fleet
		if p.status.Leader != "" && p.gb > 0 && p.measure(ctx, a) && a.Data.FilesGB >= leastSample*p.gb {
			p.setting.Data = *a.Data
		}
		if a.Outcomes, err = advice.Ways(fleet, p.wish, p.setting); err != nil {
			return err
		}
		if err := p.whatIf(a); err != nil {
			return err
		}
	}
	a.Advice = advice.Recommend(a.Outcomes, p.gb)
	var err error
	if a.Without, err = advice.WithoutEach(a.Fleet, a.Advice.Best, p.wish, p.setting); err != nil {
		return err
	}
	if p.json {
		return command.PrintJSON(w, a)
	}
	p.show(w, a)
	return nil
}

func (p *planOptions) prepare() error {
	var err error
	var unit advice.Unit
	if p.table, unit, err = p.price.load(p.options); err != nil {
		return err
	}
	p.setting = advice.Setting{Hazards: advice.DefaultHazards(), Rates: p.table.Rates, Unit: unit}
	if p.setting.Hazards.LossPerYear, err = parseShare(p.vmLoss); err != nil {
		return command.Usagef("--vm-loss: %s", err)
	}
	switch {
	case p.gb < 0 || p.nodes < 0 || p.copies < 0:
		return command.Usagef("--gb, --nodes and --copies cannot be negative")
	case p.nodes > 0 && p.gb == 0 && p.plan == "" && p.fleet == "":
		return command.Usagef("--nodes %d needs --plan or --gb", p.nodes)
	case p.nodes > 0 && (p.fleet != "" || p.given != ""), p.fleet != "" && p.given != "":
		return command.Usagef("use only one of --fleet, --machines and --nodes")
	case p.nodes == 0 && p.plan != "":
		return command.Usagef("how many of %s? Use --nodes, or --fleet 3×%s", p.plan, p.plan)
	}
	p.wish = advice.Wish{GB: p.gb, Copies: p.copies}
	if p.ec != "" {
		k, m, ok := strings.Cut(p.ec, "+")
		p.wish.K, _ = strconv.Atoi(k)
		p.wish.M, _ = strconv.Atoi(m)
		if !ok || p.wish.K < 1 || p.wish.M < 1 {
			return command.Usagef("--ec must look like 4+2, not %q", p.ec)
		}
	}
	if p.bucket != "" {
		offer, err := bucketOffer(p.table, p.bucket)
		if err != nil {
			return err
		}
		p.wish.Bucket = advice.BucketOf(*offer)
	} else if offer := p.table.CheapestBucket(p.gb); offer != nil && p.gb > 0 && p.provider == "" {
		p.wish.Bucket = advice.BucketOf(*offer)
	}
	return nil
}

// parseShare reads 2% or 0.02.
func parseShare(text string) (float64, error) {
	number, isPercent := strings.CutSuffix(strings.TrimSpace(text), "%")
	v, err := typed.Number(number, typed.Point)
	if isPercent {
		v /= 100
	}
	if err != nil || !(v >= 0 && v < 1) {
		return 0, fmt.Errorf("%q is not a probability: write 2%% or 0.02", text)
	}
	return v, nil
}

// machines are those of --fleet, of --nodes and --plan, or those that were measured.
func (p *planOptions) machines(ctx context.Context) ([]advice.Machine, error) {
	text := p.fleet
	if p.nodes > 0 {
		text = fmt.Sprintf("%d×%s", p.nodes, p.plan)
	}
	if text != "" {
		p.from = text
		return advice.ParseFleet(text, p.table, nil)
	}
	if p.given != "" {
		p.from = p.given
		f, err := os.Open(p.given)
		if err != nil {
			return nil, command.Usagef("no such file: %s", err)
		}
		defer f.Close()
		fleet, err := advice.ReadMachines(f, p.table)
		if err != nil {
			return nil, command.Usagef("%s: %w", p.given, err)
		}
		return fleet, nil
	}
	if p.history == "" && !p.sample {
		if fleet, _, ok := p.colony(ctx); ok {
			p.from = "this colony"
			return fleet, nil
		}
	}
	runs, from, err := loadOrSample(p.options, p.history, p.sample)
	if err != nil {
		return nil, err
	}
	p.from = from
	fleet := advice.FromRuns(p.table, runs)
	if !p.sample {
		p.capacities(ctx, fleet)
	}
	return fleet, nil
}

// capacities takes the name of each machine and what it gives to the colony from the colony, if it
// answers.
func (p *planOptions) capacities(ctx context.Context, fleet []advice.Machine) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	var s admin.Status
	if p.client().Call(ctx, "status", nil, &s) != nil {
		return
	}
	for i := range fleet {
		for _, n := range s.Nodes {
			if n.ID != fleet[i].Node && (fleet[i].Node != "" || n.Name != fleet[i].Name) {
				continue
			}
			if n.Name != "" {
				fleet[i].Name = n.Name
			}
			if n.CapacityBytes > 0 {
				fleet[i].DiskGB = advice.Figure{Value: float64(n.CapacityBytes) / 1e9, Origin: advice.Measured, Note: "capacity of its store"}
			}
		}
	}
}

func (p *planOptions) whatIf(a *planAnswer) error {
	fleet := a.Fleet
	var words []string
	var err error
	for _, names := range p.remove {
		if fleet, err = advice.Remove(fleet, names); err != nil {
			return err
		}
		words = append(words, "without "+names)
	}
	for _, text := range p.replace {
		if fleet, err = advice.Replace(fleet, text, p.table); err != nil {
			return err
		}
		names, by, _ := strings.Cut(text, "=")
		words = append(words, names+" replaced by "+by)
	}
	for _, text := range p.add {
		if fleet, err = advice.ParseFleet(text, p.table, fleet); err != nil {
			return err
		}
		words = append(words, "with "+text+" more")
	}
	if len(words) == 0 {
		return nil
	}
	a.WhatIf, a.WhatFleet = strings.Join(words, ", "), fleet
	if a.WhatWays, err = advice.Ways(fleet, p.wish, p.setting); err != nil {
		return err
	}
	r := advice.Recommend(a.WhatWays, p.gb)
	a.WhatAdvice = &r
	return nil
}

func bucketOffer(table *advice.Table, name string) (*advice.Offer, error) {
	offer, err := table.Find(name)
	if err == nil && offer.Kind != advice.KindBucket {
		err = command.Usagef("%s is not a bucket; honeyant price --kind bucket lists some", offer.Name())
	}
	return &offer, err
}
