// This file runs `honeyant plan`. The answer says where its machines came from, and marks each
// assumed figure.

package costs

import (
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/internal/parse"
)

// Plan is one run of `honeyant plan`. Its exported fields are the command's flags.
type Plan struct {
	Console                console.Console
	Prices                 Prices
	GB                     float64
	Nodes, Copies          int
	Offer, Fleet, Provider string
	MachinesFile           string
	EC, Bucket             string
	Add, Remove, Replace   []string
	VMLoss, History        string
	Explain, Sample        bool

	table   *advice.Table
	setting advice.Setting
	wish    advice.Wish
	from    string     // where the machines come from, in words
	status  api.Status // of this colony
}

// PlanAnswer is what the command prints.
type PlanAnswer struct {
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
	Buckets    []api.BucketStatus     `json:"buckets,omitempty"`  // of this colony
	Links      []api.LinkUsage        `json:"linked_buckets,omitempty"`
	Data       *advice.Data           `json:"data,omitempty"`
	NoData     string                 `json:"data_problem,omitempty"`
	Options    []advice.Option        `json:"options,omitempty"`
}

// Run prints the advice.
func (p *Plan) Run(ctx context.Context, w io.Writer) error {
	if err := p.prepare(); err != nil {
		return err
	}
	a := &PlanAnswer{GB: p.GB}
	if p.plain() {
		if fleet, used, ok := p.colony(ctx); ok {
			if err := p.propose(ctx, a, fleet, used); err != nil {
				return err
			}
			if !p.Console.JSON {
				showProposal(w, a.Proposal, fleet)
				showOptions(w, a)
				if !p.Explain {
					return nil
				}
				fmt.Fprintln(w)
			}
		}
	}
	if p.Nodes > 0 && p.GB > 0 && p.Fleet == "" && p.MachinesFile == "" {
		ways, err := advice.Cheapest(p.table, advice.Search{Nodes: p.Nodes, Wish: p.wish, Provider: p.Provider, Worker: p.Offer}, p.setting)
		if err != nil {
			return err
		}
		if len(p.Add)+len(p.Remove)+len(p.Replace) > 0 {
			return command.Usagef("--add, --remove and --replace change machines: name them with --fleet, or measure them")
		}
		a.Machines, a.Outcomes = fmt.Sprintf("the cheapest %d machines of the price table for each way", p.Nodes), ways
	} else {
		fleet, err := p.machines(ctx)
		if err != nil {
			return err
		}
		a.Machines, a.Fleet = p.from, fleet
		if p.status.Leader != "" && p.GB > 0 && p.measure(ctx, a) && a.Data.FilesGB >= leastSample*p.GB {
			p.setting.Data = *a.Data
		}
		if a.Outcomes, err = advice.Ways(fleet, p.wish, p.setting); err != nil {
			return err
		}
		if err := p.whatIf(a); err != nil {
			return err
		}
	}
	a.Advice = advice.Recommend(a.Outcomes, p.GB)
	var err error
	if a.Without, err = advice.WithoutEach(a.Fleet, a.Advice.Best, p.wish, p.setting); err != nil {
		return err
	}
	if p.Console.JSON {
		return command.PrintJSON(w, a)
	}
	p.show(w, a)
	return nil
}

func (p *Plan) prepare() error {
	var err error
	var unit advice.Unit
	if p.table, unit, err = p.Prices.Load(p.Console.Dir); err != nil {
		return err
	}
	p.setting = advice.Setting{Hazards: advice.DefaultHazards(), Rates: p.table.Rates, Unit: unit}
	if p.setting.Hazards.LossPerYear, err = parseShare(p.VMLoss); err != nil {
		return command.Usagef("--vm-loss: %s", err)
	}
	switch {
	case p.GB < 0 || p.Nodes < 0 || p.Copies < 0:
		return command.Usagef("--gb, --nodes and --copies cannot be negative")
	case p.Nodes > 0 && p.GB == 0 && p.Offer == "" && p.Fleet == "":
		return command.Usagef("--nodes %d needs --plan or --gb", p.Nodes)
	case p.Nodes > 0 && (p.Fleet != "" || p.MachinesFile != ""), p.Fleet != "" && p.MachinesFile != "":
		return command.Usagef("use only one of --fleet, --machines and --nodes")
	case p.Nodes == 0 && p.Offer != "":
		return command.Usagef("how many of %s? Use --nodes, or --fleet 3×%s", p.Offer, p.Offer)
	}
	p.wish = advice.Wish{GB: p.GB, Copies: p.Copies}
	if p.EC != "" {
		k, m, ok := strings.Cut(p.EC, "+")
		p.wish.K, _ = strconv.Atoi(k)
		p.wish.M, _ = strconv.Atoi(m)
		if !ok || p.wish.K < 1 || p.wish.M < 1 {
			return command.Usagef("--ec must look like 4+2, not %q", p.EC)
		}
	}
	if p.Bucket != "" {
		offer, err := BucketOffer(p.table, p.Bucket)
		if err != nil {
			return err
		}
		p.wish.Bucket = advice.BucketOf(*offer)
	} else if offer := p.table.CheapestBucket(p.GB); offer != nil && p.GB > 0 && p.Provider == "" {
		p.wish.Bucket = advice.BucketOf(*offer)
	}
	return nil
}

// parseShare reads 2% or 0.02.
func parseShare(text string) (float64, error) {
	number, isPercent := strings.CutSuffix(strings.TrimSpace(text), "%")
	v, err := parse.Number(number, parse.Point)
	if isPercent {
		v /= 100
	}
	if err != nil || !(v >= 0 && v < 1) {
		return 0, fmt.Errorf("%q is not a probability: write 2%% or 0.02", text)
	}
	return v, nil
}

// machines are those of --fleet, of --nodes and --plan, or those that were measured.
func (p *Plan) machines(ctx context.Context) ([]advice.Machine, error) {
	text := p.Fleet
	if p.Nodes > 0 {
		text = fmt.Sprintf("%d×%s", p.Nodes, p.Offer)
	}
	if text != "" {
		p.from = text
		return advice.ParseFleet(text, p.table, nil)
	}
	if p.MachinesFile != "" {
		p.from = p.MachinesFile
		f, err := os.Open(p.MachinesFile)
		if err != nil {
			return nil, command.Usagef("no such file: %s", err)
		}
		defer f.Close()
		fleet, err := advice.ReadMachines(f, p.table)
		if err != nil {
			return nil, command.Usagef("%s: %w", p.MachinesFile, err)
		}
		return fleet, nil
	}
	if p.History == "" && !p.Sample {
		if fleet, _, ok := p.colony(ctx); ok {
			p.from = "this colony"
			return fleet, nil
		}
	}
	runs, from, err := LoadOrSample(p.Console, p.History, p.Sample)
	if err != nil {
		return nil, err
	}
	p.from = from
	fleet := advice.FromRuns(p.table, runs)
	if !p.Sample {
		p.capacities(ctx, fleet)
	}
	return fleet, nil
}

// capacities takes the name of each machine and what it gives to the colony from the colony, if it
// answers.
func (p *Plan) capacities(ctx context.Context, fleet []advice.Machine) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	var s api.Status
	if api.StatusMethod.Query(ctx, p.Console.Client().Call, &s) != nil {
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

func (p *Plan) whatIf(a *PlanAnswer) error {
	fleet := a.Fleet
	var words []string
	var err error
	for _, names := range p.Remove {
		if fleet, err = advice.Remove(fleet, names); err != nil {
			return err
		}
		words = append(words, "without "+names)
	}
	for _, text := range p.Replace {
		if fleet, err = advice.Replace(fleet, text, p.table); err != nil {
			return err
		}
		names, by, _ := strings.Cut(text, "=")
		words = append(words, names+" replaced by "+by)
	}
	for _, text := range p.Add {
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
	r := advice.Recommend(a.WhatWays, p.GB)
	a.WhatAdvice = &r
	return nil
}
