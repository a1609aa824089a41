package rent

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/provision/cloud"
)

// List prints the rented machines, and flags those that have been idle for so long.
func (d Desk) List(ctx context.Context, provider string, idle time.Duration, unit advice.Unit) error {
	providers, err := accounts(ctx, provider)
	if err != nil {
		return err
	}
	machines, err := rented(ctx, providers)
	if err != nil {
		return err
	}
	members, err := findColony(ctx, d)
	if err != nil {
		fmt.Fprintln(os.Stderr, "honeyant: cannot check colony membership:", honeyant.Plain(err))
	}
	v := vmView{unit: unit, colony: members, lost: err != nil, idle: idle, now: time.Now()}
	rows, err := v.rows(ctx, providers, machines)
	if err != nil {
		return err
	}
	if d.JSON {
		return command.PrintJSON(os.Stdout, rows)
	}
	return v.show(os.Stdout, rows)
}

// vmView is what a list of machines is seen with.
type vmView struct {
	unit   advice.Unit
	colony *colony
	lost   bool // there is a colony, but it does not answer
	idle   time.Duration
	now    time.Time
}

// vmRow is a machine with what follows from it. Money is in the unit asked for.
type vmRow struct {
	cloud.VM
	Price     advice.Money `json:"price"`
	SoFar     advice.Money `json:"cost_so_far"`
	AgeSecs   float64      `json:"age_seconds"`
	IdleSecs  *float64     `json:"idle_seconds"` // null: unknown
	Node      string       `json:"node,omitempty"`
	Forgotten bool         `json:"forgotten"` // it costs and does nothing
	Notes     []string     `json:"notes"`
}

// newFor is how long a machine may have nothing to tell of its processors yet.
const newFor = 3 * time.Hour

// asksAtOnce is how many machines' processors are asked about at the same time.
const asksAtOnce = 6

func (v *vmView) rows(ctx context.Context, providers []cloud.Provider, machines []cloud.VM) ([]vmRow, error) {
	rows := make([]vmRow, len(machines))
	var g errgroup.Group
	g.SetLimit(asksAtOnce)
	for i, m := range machines {
		g.Go(func() (err error) {
			var samples []cloud.Sample
			if m.State == cloud.Running {
				p := providers[slices.IndexFunc(providers, func(p cloud.Provider) bool { return p.Name() == m.Provider })]
				if samples, err = p.Busy(ctx, m, v.now.Add(-cloud.Lookback)); err != nil {
					fmt.Fprintln(os.Stderr, "honeyant:", honeyant.Plain(err)) // the list is worth having without it
				}
			}
			rows[i], err = v.row(m, samples)
			return err
		})
	}
	return rows, g.Wait()
}

// row judges one machine.
func (v *vmView) row(m cloud.VM, samples []cloud.Sample) (r vmRow, err error) {
	r = vmRow{VM: m, AgeSecs: v.now.Sub(m.Created).Seconds(), Notes: []string{}}
	if m.Monthly.Currency != "" {
		if r.Price, err = v.unit.Of(m.Monthly); err != nil {
			return r, err
		}
		if r.SoFar, err = v.unit.Of(cloud.SoFar(m, v.now)); err != nil {
			return r, err
		}
		r.SoFar = cents(r.SoFar)
	}
	if n, ok := v.colony.nodeOf(m); ok {
		r.Node = n.ID
	}
	idle, more, known := cloud.IdleFor(m, samples, v.now)
	if known {
		secs := idle.Seconds()
		r.IdleSecs = &secs
	}
	// What may hold data is not proposed for deletion.
	mayGo := r.Node == "" && !v.lost && (m.Colony == "" || v.colony != nil && m.Colony == v.colony.Cluster)
	switch {
	case m.State == cloud.Stopped:
		r.Forgotten = mayGo
		r.Notes = append(r.Notes, fmt.Sprintf("stopped but paid for, %s", r.SoFar))
	case known && idle >= v.idle:
		r.Forgotten = mayGo
		text := "idle " + human.About(idle)
		if more {
			text += "+"
		}
		r.Notes = append(r.Notes, fmt.Sprintf("%s, %s", text, r.SoFar))
	case !known && m.State == cloud.Running && v.now.Sub(m.Created) > newFor:
		r.Notes = append(r.Notes, "use unknown")
	}
	switch {
	case m.Colony != "" && (v.colony == nil || m.Colony != v.colony.Cluster) && !v.lost:
		r.Notes = append(r.Notes, "of another colony")
	case v.colony != nil && r.Node == "":
		r.Notes = append(r.Notes, "not in the colony")
	}
	return r, nil
}

// cents rounds what is only known about.
func cents(m advice.Money) advice.Money {
	return advice.Money{Amount: math.Round(100*m.Amount) / 100, Currency: m.Currency}
}

// sum adds money of one currency; none of an unknown price.
func sum(a, b advice.Money) advice.Money {
	return advice.Money{Amount: a.Amount + b.Amount, Currency: cmp.Or(a.Currency, b.Currency)}
}

// moneyText is an amount, or a question if no price is known.
func moneyText(m advice.Money) string {
	if m.Currency == "" {
		return "?"
	}
	return m.String()
}

func (v *vmView) show(w io.Writer, rows []vmRow) error {
	if len(rows) == 0 {
		fmt.Fprintln(w, "No rented machines found.")
		return nil
	}
	var lines [][]string
	var forgotten []string
	total, waste := advice.Money{}, advice.Money{}
	for _, r := range rows {
		node := r.Node
		switch {
		case v.lost:
			node = "?"
		case node == "":
			node = "-"
		}
		address := "-"
		if a := r.Address(); a.IsValid() {
			address = a.String()
		}
		lines = append(lines, []string{r.Name, r.Provider + " " + r.Region, r.Plan, address, string(r.State), node, human.About(v.now.Sub(r.Created)), moneyText(r.Price), moneyText(r.SoFar), strings.Join(r.Notes, "; ")})
		total = sum(total, r.Price)
		if r.Forgotten {
			forgotten = append(forgotten, r.Name)
			waste = sum(waste, r.Price)
		}
	}
	command.PrintWideTable(w, []string{"name", "where", "plan", "address", "state", "node", "age", "a month", "so far", ""}, lines, "address", "node", "age", "so far")
	fmt.Fprintf(w, "\nTogether %s a month, before tax.\n", total)
	if len(forgotten) > 0 {
		fmt.Fprintf(w, "%s of that is for idle machines. To delete them: honeyant vm delete %s\n", waste, strings.Join(forgotten, " "))
	}
	return nil
}
