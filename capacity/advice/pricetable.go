package advice

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/parse/sheet"
)

var priceColumns = sheet.Columns{
	Needed:  []string{"provider", "plan"},
	Numbers: []string{"disk_gb", "monthly", "minimum"},
	Small:   []string{"vcpu", "memory_gb", "traffic_tb", "cpu_baseline_percent", "million_writes", "million_reads", "egress_gb", "free_egress", "least_days"},
	Dates:   []string{"as_of"},
	Others:  []string{"kind", "currency", "traffic_counts", "orderable", "source", "note"},
}

// ReadOffers reads a price table: a header and rows. Errors: Invalid, naming the line: a negative
// price, a row without date or source.
func ReadOffers(in io.Reader) ([]Offer, error) {
	t := &Table{}
	_, err := t.readOver(in)
	return t.Offers, err
}

// readOver reads a price table over the rows that are there.
func (t *Table) readOver(in io.Reader) (own OwnRows, err error) {
	key := func(o Offer) string { return strings.ToLower(o.Name()) }
	at, read := map[string]int{}, map[string]bool{}
	for i, o := range t.Offers {
		at[key(o)] = i
	}
	err = sheet.Read(in, priceColumns, func(row *sheet.Row) error {
		o := Offer{Provider: row.Text("provider"), Plan: row.Text("plan"), Orderable: true}
		if o.Provider == "" || o.Plan == "" {
			return errors.New("a row needs its provider and plan")
		}
		i, known := at[key(o)]
		if known {
			o = t.Offers[i]
		}
		if read[key(o)] {
			return fmt.Errorf("%s stands here twice", o.Name())
		}
		read[key(o)] = true
		if err := readOffer(&o, row, known); err != nil {
			return fmt.Errorf("%s: %w", o.Name(), err)
		}
		own.Rows++
		if known {
			own.Replaced++
			t.Offers[i] = o
			return nil
		}
		at[key(o)] = len(t.Offers)
		t.Offers = append(t.Offers, o)
		return nil
	})
	return own, err
}

// readOffer changes what a row says; known tells that the offer is complete without it.
func readOffer(o *Offer, row *sheet.Row, known bool) error {
	if kind := api.OfferKind(strings.ToLower(row.Text("kind"))); kind != "" || !known {
		if !slices.Contains([]api.OfferKind{api.KindVM, api.KindBlock, api.KindBucket}, kind) {
			return fmt.Errorf("kind must be vm, block or bucket, not %q", kind)
		}
		o.Kind = kind
	}
	for _, f := range []struct {
		column string
		to     *float64
	}{{"vcpu", &o.VCPU}, {"memory_gb", &o.MemoryGB}, {"disk_gb", &o.DiskGB}, {"traffic_tb", &o.TrafficTB}, {"cpu_baseline_percent", &o.Baseline},
		{"minimum", &o.Minimum}, {"million_writes", &o.MillionWrites}, {"million_reads", &o.MillionReads}, {"egress_gb", &o.EgressGB}, {"free_egress", &o.FreeEgress},
		{"least_days", &o.LeastDays}} {
		v, given, err := row.Number(f.column)
		if err == nil && v < 0 {
			err = fmt.Errorf("%s is negative: %s", f.column, row.Text(f.column))
		}
		if err != nil {
			return err
		}
		if given {
			*f.to = v
		}
	}
	if err := readPrice(o, row, known); err != nil {
		return err
	}
	if note := row.Text("note"); note != "" {
		o.Note = note
	}
	switch counts := strings.ToLower(row.Text("traffic_counts")); counts {
	case "":
	case "out":
		o.TrafficIn = false
	case "both":
		o.TrafficIn = true
	default:
		return fmt.Errorf("traffic_counts must be out or both, not %q", counts)
	}
	switch strings.ToLower(row.Text("orderable")) {
	case "":
	case "yes", "true":
		o.Orderable = true
	case "no", "false":
		o.Orderable = false
	default:
		return fmt.Errorf("orderable must be yes or no, not %q", row.Text("orderable"))
	}
	return nil
}

// readPrice takes the price with its currency, date and source, which belong together.
func readPrice(o *Offer, row *sheet.Row, known bool) error {
	currency := strings.ToUpper(row.Text("currency"))
	amount, sign, given, err := row.Money("monthly", currency)
	switch {
	case err != nil:
		return err
	case !given && known:
		return nil
	case !given:
		return errors.New("monthly must be a number, and is empty")
	case amount < 0:
		return fmt.Errorf("monthly is negative: %s", row.Text("monthly"))
	case sign != "" && currency != "" && sign != currency:
		return fmt.Errorf("monthly is %s, and the currency %s", row.Text("monthly"), currency)
	case sign != "":
		currency = sign
	case currency == "":
		return errors.New("the price has no currency")
	}
	asOf, err := row.Date("as_of")
	if err != nil {
		return err
	}
	if asOf == "" || row.Text("source") == "" {
		return errors.New("a price needs its date (2026-11-22 or 2026-11) and its source")
	}
	o.Monthly, o.AsOf, o.Source = Money{Amount: amount, Currency: currency}, asOf, row.Text("source")
	return nil
}
