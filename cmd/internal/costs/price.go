// This file prints the price table. Rows are sorted in one currency, whichever is printed.

package costs

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
)

// Listing is one run of `honeyant price`.
type Listing struct {
	Console      console.Console
	Prices       Prices
	Word         string // a part of the names to list
	Kind, SortBy string
	History      string
	Old          bool // only the stale prices
}

// Run prints the rows.
func (l *Listing) Run(ctx context.Context) error {
	kind := strings.ToLower(l.Kind)
	if kind == "disk" {
		kind = "block"
	}
	if !slices.Contains([]string{"vm", "block", "bucket", "all"}, kind) {
		return command.Usagef("--kind must be vm, block, bucket or all, not %q", kind)
	}
	var table *advice.Table
	var unit advice.Unit
	if err := command.Compute(ctx, func() (err error) { table, unit, err = l.Prices.Load(l.Console.Dir); return err }); err != nil {
		return err
	}
	runs, _, err := LoadHistory(l.Console, l.History)
	if err != nil {
		return err
	}
	rows, err := priceRows(table, unit, runs)
	if err != nil {
		return err
	}
	rows = slices.DeleteFunc(rows, func(r PriceRow) bool {
		return l.Old && !stale(r.AsOf, time.Now()) || kind != "all" && string(r.Kind) != kind || !strings.Contains(strings.ToLower(r.Name()), strings.ToLower(l.Word))
	})
	if l.SortBy == "score" && !slices.ContainsFunc(rows, func(r PriceRow) bool { return r.Score > 0 }) {
		fmt.Fprintln(os.Stderr, "honeyant: no plan has a score yet (honeyant bench --plan NAME); sorting by price")
		l.SortBy = "price"
	}
	if err := sortPrices(rows, l.SortBy); err != nil {
		return err
	}
	if l.Console.JSON {
		return command.PrintJSON(os.Stdout, rows)
	}
	showPrices(os.Stdout, rows, l.Prices.Unit == "vm-month", unit)
	return nil
}

// stale reports whether a price of that day, month or year is older than half a year.
func stale(asOf string, now time.Time) bool {
	for _, form := range []struct {
		layout string
		months int
	}{{time.DateOnly, 0}, {"2006-01", 1}, {"2006", 12}} {
		if t, err := time.Parse(form.layout, asOf); err == nil {
			return t.AddDate(0, form.months+6, 0).Before(now) // from the end of that time on
		}
	}
	return true
}

// PriceRow is an offer with what follows from it. Money is in the unit asked for.
type PriceRow struct {
	advice.Offer
	Price       advice.Money  `json:"price"`
	PerGB       *advice.Money `json:"per_gb,omitempty"`
	PerMemoryGB *advice.Money `json:"per_memory_gb,omitempty"`
	Score       float64       `json:"score_points,omitempty"` // measured: all processors
	ScorePer    float64       `json:"score_points_per_money,omitempty"`
	Rank        float64       `json:"-"` // price in US dollars: what sorting goes by
}

func priceRows(table *advice.Table, unit advice.Unit, runs []*bench.Run) ([]PriceRow, error) {
	scores := advice.ScoresByOffer(table, runs)
	var rows []PriceRow
	for _, offer := range table.Offers {
		row := PriceRow{Offer: offer, Score: scores[offer.Name()]}
		var err error
		if row.Price, err = unit.Of(offer.Monthly); err != nil {
			return nil, err
		}
		usd, err := table.Rates.Convert(offer.Monthly, "USD")
		if err != nil {
			return nil, err
		}
		row.Rank = usd.Amount
		if m, ok := offer.PerGB(); ok {
			if m, err = unit.Of(m); err != nil {
				return nil, err
			}
			row.PerGB = &m
		}
		if offer.Kind == api.KindVM && offer.MemoryGB > 0 {
			m := advice.Money{Amount: row.Price.Amount / offer.MemoryGB, Currency: row.Price.Currency}
			row.PerMemoryGB = &m
		}
		if row.Price.Amount > 0 {
			row.ScorePer = row.Score / row.Price.Amount
		}
		rows = append(rows, row)
	}
	return rows, nil
}

func sortPrices(rows []PriceRow, by string) error {
	inUSD := func(r PriceRow, m *advice.Money) float64 { // the same currency for all, whatever is printed
		if m == nil {
			return 1e300
		}
		if r.Price.Amount == 0 {
			return 0
		}
		return m.Amount * r.Rank / r.Price.Amount
	}
	keys := map[string]func(r PriceRow) float64{
		"price":  func(r PriceRow) float64 { return r.Rank },
		"gb":     func(r PriceRow) float64 { return inUSD(r, r.PerGB) },
		"memory": func(r PriceRow) float64 { return inUSD(r, r.PerMemoryGB) },
		"score":  func(r PriceRow) float64 { return -r.Score / max(r.Rank, 0.01) },
		"name":   func(PriceRow) float64 { return 0 },
	}
	key, ok := keys[by]
	if !ok {
		return command.Usagef("--sort must be price, gb, memory, score or name, not %q", by)
	}
	slices.SortStableFunc(rows, func(a, b PriceRow) int {
		switch x, y := key(a), key(b); {
		case by == "price" && a.ByTheGB() && !b.ByTheGB(): // the price of a GB is no monthly bill
			return 1
		case by == "price" && b.ByTheGB() && !a.ByTheGB():
			return -1
		case x < y:
			return -1
		case x > y:
			return 1
		}
		return strings.Compare(a.Name(), b.Name())
	})
	return nil
}

// mostNotes is how many rows are few enough to show what is noted of each.
const mostNotes = 12

func showPrices(w io.Writer, rows []PriceRow, months bool, unit advice.Unit) {
	if len(rows) == 0 {
		fmt.Fprintln(w, "No row matches.")
		return
	}
	amount := func(m *advice.Money) string {
		if m == nil {
			return ""
		}
		if months {
			return strconv.FormatFloat(m.Amount, 'f', 3, 64)
		}
		return m.String()
	}
	number := func(v float64) string {
		if v == 0 {
			return ""
		}
		return strconv.FormatFloat(v, 'g', 4, 64)
	}
	var lines [][]string
	scored := slices.ContainsFunc(rows, func(r PriceRow) bool { return r.Score > 0 })
	for _, r := range rows {
		price, disk := amount(&r.Price), number(r.DiskGB)
		if r.ByTheGB() {
			price, disk = price+"/GB", "any"
		}
		if !r.Orderable {
			price += " †"
		}
		if strings.Contains(r.Note, "plus ") || strings.Contains(r.Note, "least charge") {
			price += " +"
		}
		line := []string{r.Name(), string(r.Kind), number(r.VCPU), number(r.MemoryGB), disk, price, amount(r.PerGB)}
		if scored {
			line = append(line, number(float64(int(r.Score))), number(r.ScorePer))
		}
		lines = append(lines, append(line, r.AsOf, r.Source))
	}
	head := []string{"plan", "kind", "vcpu", "GB memory", "GB disk", "a month", "a GB-month"}
	if scored {
		head = append(head, "score", "score per money")
	}
	command.PrintWideTable(w, append(head, "as of", "source"), lines, "source", "kind", "vcpu", "as of")
	fmt.Fprintln(w)
	if months {
		fmt.Fprintf(w, "One VM-month is %s. ", unit.Month)
	}
	if len(rows) <= mostNotes {
		for _, r := range rows {
			if r.Note != "" {
				command.PrintText(w, "  ", r.Name()+": "+r.Note)
			}
		}
	}
	command.PrintText(w, "", "† not orderable now. + extra or minimum charges: honeyant price PLAN shows them. Prices exclude tax and may have changed.")
}
