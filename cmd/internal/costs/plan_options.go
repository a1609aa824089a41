// This file compares buckets, compression and the cache by what the colony has measured of its own
// data.

package costs

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/cmd/internal/status"
	"github.com/honeyant/honeyant/internal/human"
)

const (
	// measureDeadline bounds the leader's scan of all chunks.
	measureDeadline = time.Minute
	// leastSample is the share of --gb that a colony must hold for its figures to apply to it.
	leastSample = 0.1
	// leastGB is how much a colony must hold before the ways to store it differ in anything.
	leastGB = 1
)

// measure asks the colony about its data, and reports whether it answered.
func (p *Plan) measure(ctx context.Context, a *PlanAnswer) bool {
	ctx, cancel := context.WithTimeout(ctx, measureDeadline)
	defer cancel()
	a.Data = new(advice.Data)
	if err := advice.ColonyDataMethod.Query(ctx, p.Console.Client().Call, a.Data); err != nil {
		a.Data, a.NoData = nil, honeyant.Plain(err)
	}
	return a.Data != nil
}

// propose fills in the advice for this colony as it is.
func (p *Plan) propose(ctx context.Context, a *PlanAnswer, fleet []advice.Machine, usedGB float64) (err error) {
	a.Buckets, a.Links = p.status.Buckets, p.status.Links
	setting := p.setting
	if p.measure(ctx, a) {
		setting.Data = *a.Data
		a.Options = advice.Options(p.table, fleet, *a.Data, accountsOf(&p.status), p.setting)
		usedGB *= a.Data.LiveShare() // the trash gives way
	}
	table := *p.table
	if len(a.Buckets) > 0 { // it needs no second one
		table.Offers = slices.DeleteFunc(slices.Clone(table.Offers), func(o advice.Offer) bool { return o.Kind == api.KindBucket })
	}
	a.Proposal, err = advice.Propose(&table, fleet, usedGB, setting)
	return err
}

func accountsOf(s *api.Status) (all []advice.Account) {
	for _, b := range s.Buckets {
		all = append(all, advice.Account{Offer: b.Prices, GB: float64(max(b.StoredBytes, b.Holdings.BilledBytes)) / 1e9, Usage: b.Usage})
	}
	for _, l := range s.Links {
		if l.Public {
			l.Prices = &advice.Offer{Monthly: advice.Money{Currency: "USD"}} // free
		}
		all = append(all, advice.Account{Offer: l.Prices, Usage: l.Usage, Linked: true})
	}
	return all
}

// showOptions shows the colony's data, and what each way to store it costs.
func showOptions(w io.Writer, a *PlanAnswer) {
	fmt.Fprintln(w)
	if a.Data == nil {
		console.Line(w, "data", "not measured: %s", a.NoData)
	} else {
		showData(w, a.Data)
	}
	status.Buckets(w, a.Buckets)
	status.Links(w, a.Links)
	if a.Data != nil && (a.Data.FilesGB >= leastGB || len(a.Links) > 0 && a.Options[0].Monthly != nil) {
		fmt.Fprintln(w)
		showOptionTable(w, a.Options, a.Data)
	}
	command.Printf(w, "\nDetails: honeyant plan --explain. Better figures: honeyant bench --all-nodes\n")
}

func showData(w io.Writer, d *advice.Data) {
	if d.FilesGB == 0 {
		console.Line(w, "data", "none in the stores yet; to compare layouts: honeyant plan --gb 100")
	} else if d.FilesGB < leastGB {
		console.Line(w, "data", "%s, too little to compare layouts; try: honeyant plan --gb 100", gigabytes(d.FilesGB))
	} else {
		console.Line(w, "data", "%s, %s of it in the trash; compressed %.1f to 1 on the disks", gigabytes(d.FilesGB), gigabytes(d.TrashGB), d.Compression)
	}
	if c := d.Cache; c.Hits+c.Misses > 0 {
		console.Line(w, "cache", "%d%% hits in %s read; saved %s of downloads from buckets", 100*c.Hits/(c.Hits+c.Misses), human.Billed(int64(c.Hits+c.Misses)), human.Billed(int64(c.BucketHits)))
	}
}

func showOptionTable(w io.Writer, options []advice.Option, d *advice.Data) {
	var rows [][]string
	var plan string
	var unknown bool
	header := []string{"option", "on disks", "machines", "buckets", "a month"}
	priced := slices.ContainsFunc(options, func(o advice.Option) bool { return o.Monthly != nil })
	if !priced { // no column of question marks
		header = header[:len(header)-1]
	}
	price := func(m *advice.Money) string {
		if m == nil {
			unknown = true
			return "?"
		}
		return m.Rounded()
	}
	for _, o := range options {
		machines := "the same"
		switch {
		case o.Machines == 0:
			machines = "too many"
		case len(o.Add) > 0:
			machines = "+" + o.Add[0]
		case len(o.Drop) > 0:
			machines = fmt.Sprintf("%d fewer", len(o.Drop))
		}
		plan = cmp.Or(plan, o.BucketPlan)
		row := []string{o.Title, gigabytes(o.DiskGB), machines, price(o.BucketCost)}
		if priced {
			row = append(row, price(o.Monthly))
		}
		rows = append(rows, row)
	}
	command.PrintWideTable(w, header, rows, "on disks", "buckets")
	if plan != "" {
		origin := "assumed"
		if d.ColdGB > 0 {
			origin = "measured"
		}
		command.Printf(w, "\"A bucket\" is %s. Cold data: %.0f%%, %s.\n", plan, 100*d.ColdShare(), origin)
	}
	if unknown {
		command.Printf(w, "? A price is missing. Set it with honeyant price set, or with --plan for a bucket.\n")
	}
	for _, o := range options {
		if o.Saves != nil {
			command.Printf(w, "\nBest: %s, which saves %s a month. See honeyant help buckets.\n", o.Title, o.Saves.Rounded())
		}
	}
}

func gigabytes(gb float64) string { return human.Billed(int64(gb * 1e9)) }
