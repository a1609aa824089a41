// Package costs does the work of `honeyant price` and `honeyant plan`. It gathers prices,
// measurements and the colony's figures, lets package advice calculate, and prints the result.
//
// Invariant: it changes nothing, and works without a colony.
package costs

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

// Prices choose the price table, and how money is printed.
type Prices struct {
	File, Rates string
	Currency    string
	Unit        string // money, or vm-month: months of the plan VM
	VM          string
}

// Load reads the table: the files named, or prices.csv and rates.csv in the node's directory if
// they exist.
func (p *Prices) Load(dir string) (*advice.Table, advice.Unit, error) {
	prices, rates := cmp.Or(p.File, existing(dir+"/prices.csv")), cmp.Or(p.Rates, existing(dir+"/rates.csv"))
	table, err := advice.LoadTable(prices, rates, false)
	if err != nil {
		return nil, advice.Unit{}, AsRefused(err)
	}
	if own := table.Own; own.Rows > 0 {
		fmt.Fprintf(os.Stderr, "%s: prices read: %d, in place of built-in ones: %d\n", prices, own.Rows, own.Replaced)
	}
	unit := advice.Unit{Currency: strings.ToUpper(p.Currency), Rates: table.Rates}
	if unit.Currency != "" {
		if _, err := unit.Of(advice.Money{Currency: "USD"}); err != nil {
			return nil, unit, err
		}
	}
	switch p.Unit {
	case "money":
	case "vm-month":
		vm, err := table.Find(p.VM)
		if err != nil {
			return nil, unit, err
		}
		if vm.Monthly.Amount <= 0 {
			return nil, unit, command.Usagef("%s is free, so it cannot be the unit", vm.Name())
		}
		unit.Month = vm.Monthly
	default:
		return nil, unit, command.Usagef("--unit must be money or vm-month, not %q", p.Unit)
	}
	return table, unit, nil
}

func existing(path string) string {
	if _, err := os.Stat(path); err != nil {
		return ""
	}
	return path
}

// Table returns the prices for a command that has no flags for them.
func Table(dir string) (*advice.Table, error) {
	table, _, err := (&Prices{Unit: "money"}).Load(dir)
	return table, err
}

// AsRefused makes what a person named wrongly a wrong usage.
func AsRefused(err error) error {
	if errors.Is(err, honeyant.Unavailable) {
		return err
	}
	return command.Usage(err)
}

// BucketOffer returns the prices of the bucket that a person has named.
func BucketOffer(table *advice.Table, name string) (*advice.Offer, error) {
	offer, err := table.Find(name)
	if err == nil && offer.Kind != api.KindBucket {
		err = command.Usagef("%s is not a bucket; honeyant price --kind bucket lists some", offer.Name())
	}
	return &offer, err
}
