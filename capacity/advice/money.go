package advice

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/parse/sheet"
)

// These are shared with package api.
type (
	Money = api.Money // an amount in a currency
	Offer = api.Offer // a row of the price table
)

// Rate is what one unit of a currency is worth in US dollars.
type Rate struct {
	Currency string
	USD      float64
	AsOf     string
	Source   string
}

// Rates convert between currencies. Immutable once read.
type Rates map[string]Rate

// mostUSD is more than a unit of any currency is worth: a higher rate is upside down.
const mostUSD = 4

// ReadRates reads a table with the columns currency, usd (what one unit is worth), as_of and
// source. Errors: Invalid, by line.
func ReadRates(in io.Reader) (Rates, error) {
	rates := Rates{}
	columns := sheet.Columns{Needed: []string{"currency", "usd", "as_of", "source"}, Small: []string{"usd"}, Dates: []string{"as_of"}}
	err := sheet.Read(in, columns, func(row *sheet.Row) error {
		v, _, err := row.Number("usd")
		if err != nil {
			return err
		}
		if v <= 0 {
			return fmt.Errorf("usd must be a positive number, not %q", row.Text("usd"))
		}
		asOf, err := row.Date("as_of")
		if err != nil {
			return err
		}
		code := strings.ToUpper(row.Text("currency"))
		if code == "" || asOf == "" || row.Text("source") == "" {
			return errors.New("a rate needs its currency, date and source")
		}
		if len(code) != 3 || strings.Trim(code, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != "" {
			return fmt.Errorf("currency must be a three-letter code such as EUR, not %q", row.Text("currency"))
		}
		if v > mostUSD && code[0] != 'X' { // X: metals and the like
			return fmt.Errorf("usd is the value of one %s in dollars; for %g %[1]s per dollar, write %.4[3]g", code, v, 1/v)
		}
		rates[code] = Rate{code, v, asOf, row.Text("source")}
		return nil
	})
	return rates, err
}

// Convert changes an amount into another currency. Errors: Invalid for an unknown one.
func (r Rates) Convert(m Money, to string) (Money, error) {
	if m.Currency == to {
		return m, nil
	}
	from, ok1 := r[m.Currency]
	into, ok2 := r[to]
	if !ok1 || !ok2 {
		missing := to
		if !ok1 {
			missing = m.Currency
		}
		known := slices.Sorted(maps.Keys(r))
		return Money{}, honeyant.E("advice.Convert", honeyant.Invalid, missing, fmt.Errorf("no rate for this currency; there are %s", strings.Join(known, ", ")))
	}
	return Money{Amount: m.Amount * from.USD / into.USD, Currency: to}, nil
}

// Unit prints money in one currency, or in months of a reference machine: "that taxi was five
// servers". The zero value leaves every amount in its own currency.
type Unit struct {
	Currency string // JPY; empty: as priced
	Month    Money  // when positive, the price of the reference machine for a month
	Rates    Rates
}

// Of returns the amount in the unit. Errors: Invalid for a currency without a rate.
func (u Unit) Of(m Money) (Money, error) {
	if u.Month.Amount > 0 {
		same, err := u.Rates.Convert(m, u.Month.Currency)
		if err != nil {
			return Money{}, err
		}
		return Money{Amount: same.Amount / u.Month.Amount, Currency: api.VMMonths}, nil
	}
	if u.Currency == "" {
		return m, nil
	}
	return u.Rates.Convert(m, u.Currency)
}
