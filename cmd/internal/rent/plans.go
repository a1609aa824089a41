package rent

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/provision/cloud"
)

// Plans prints what a provider offers in a region.
func (d Desk) Plans(ctx context.Context, provider, region string, unit advice.Unit) error {
	p, err := account(ctx, provider)
	if err != nil {
		return err
	}
	plans, err := p.Plans(ctx, region)
	if err != nil {
		return err
	}
	slices.SortStableFunc(plans, func(a, b cloud.Plan) int { return int(100 * (a.Monthly.Amount - b.Monthly.Amount)) })
	if d.JSON {
		return command.PrintJSON(os.Stdout, plans)
	}
	var rows [][]string
	for _, plan := range plans {
		price, err := unit.Of(plan.Monthly)
		if err != nil {
			return err
		}
		note := ""
		if plan.OnlyIPv6 {
			note = "no public IPv4"
		}
		rows = append(rows, []string{plan.Name, plan.ID, fmt.Sprint(plan.VCPU), fmt.Sprint(plan.MemoryGB), fmt.Sprint(plan.DiskGB), price.String(), note})
	}
	command.PrintTable(os.Stdout, []string{"plan", "id", "vcpu", "GB memory", "GB disk", "a month", ""}, rows)
	return nil
}
