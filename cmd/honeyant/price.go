package main

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/cmd/internal/costs"
)

func newPrice(o *options) *cobra.Command {
	var l costs.Listing
	var export bool
	c := &cobra.Command{
		Use:   "price [WORD]",
		Short: "List prices of machines, disks and buckets",
		Long: "Lists the price table. WORD filters the rows. Built-in prices may be out of date. " +
			"`honeyant price set` tells the colony what its own machines cost.\n\n" +
			"To use your own, pass --prices or put prices.csv in the node directory. Rows with the same " +
			"provider and plan replace built-in rows; other rows are added. An empty cell keeps the " +
			"built-in value. CSV in UTF-8 from any spreadsheet works.\n\n" +
			"--rates takes the columns currency, usd (the value of one unit in US dollars), as_of and " +
			"source.\n\n" +
			"Exits with 2 if a table cannot be read.",
		Example: "  honeyant price --sort gb\n  honeyant price lightsail --currency JPY\n  honeyant price --unit vm-month\n  honeyant price --export > prices.csv      # edit it, then: honeyant price --prices prices.csv\n  honeyant price --sort score               # by what was measured\n  honeyant price --old                      # which prices to look up again",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if export {
				prices, _ := advice.BuiltinText()
				_, err := os.Stdout.Write(prices)
				return err
			}
			l.Console = o.console()
			if len(args) > 0 {
				l.Word = args[0]
			}
			return l.Run(cmd.Context())
		},
	}
	addPriceFlags(c, &l.Prices)
	c.Flags().StringVar(&l.SortBy, "sort", "price", "sort by price, gb (price per GB), memory (price per GB of memory), score (speed for the price) or name")
	c.Flags().StringVar(&l.Kind, "kind", "all", "vm, block, bucket or all")
	c.Flags().StringVar(&l.History, "history", "", "history of measurements (default: bench in the node's directory)")
	c.Flags().BoolVar(&l.Old, "old", false, "list only prices older than half a year")
	c.Flags().BoolVar(&export, "export", false, "print the built-in table as a file to edit")
	return c
}

func addPriceFlags(c *cobra.Command, p *costs.Prices) {
	c.Flags().StringVar(&p.File, "prices", "", "CSV file of prices that override the built-in ones")
	c.Flags().StringVar(&p.Rates, "rates", "", "CSV file of exchange rates")
	c.Flags().StringVar(&p.Currency, "currency", "", "print money in this currency (USD, EUR, JPY ...)")
	c.Flags().StringVar(&p.Unit, "unit", "money", "money, or vm-month to express costs in months of the --vm plan")
	c.Flags().StringVar(&p.VM, "vm", "seed2020/lightsail", "reference plan for --unit vm-month")
}
