package advice

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"strings"

	"github.com/honeyant/honeyant"
)

//go:embed prices.csv
var builtinPrices []byte

//go:embed rates.csv
var builtinRates []byte

// Table is the price table with its currencies. Treat it as immutable.
type Table struct {
	Offers []Offer
	Rates  Rates
	Own    OwnRows
}

// OwnRows counts what was read from a person's own price table.
type OwnRows struct {
	Rows     int // all of them
	Replaced int // that go before built-in ones
}

// Builtin returns the table that comes with the program.
func Builtin() (*Table, error) {
	offers, err := ReadOffers(bytes.NewReader(builtinPrices))
	if err != nil {
		return nil, err
	}
	rates, err := ReadRates(bytes.NewReader(builtinRates))
	return &Table{Offers: offers, Rates: rates}, err
}

// BuiltinText returns the built-in table as it can be edited: the prices, then the rates.
func BuiltinText() (prices, rates []byte) {
	return bytes.Clone(builtinPrices), bytes.Clone(builtinRates)
}

// LoadTable returns the built-in table with a person's own rows over it: what they say of a
// provider's plan goes before the built-in row, an empty cell leaves it. A file that does not exist
// is no error if it may be missing. Errors: NotExist, or Invalid with file and line.
func LoadTable(pricesFile, ratesFile string, mayBeMissing bool) (*Table, error) {
	const op = "advice.LoadTable"
	t, err := Builtin()
	if err != nil {
		return nil, err
	}
	open := func(name string) (io.ReadCloser, error) {
		f, err := os.Open(name)
		switch {
		case err == nil:
			return f, nil
		case errors.Is(err, os.ErrNotExist) && mayBeMissing:
			return nil, nil
		case errors.Is(err, os.ErrNotExist):
			return nil, honeyant.E(op, honeyant.NotExist, name, nil)
		}
		return nil, honeyant.E(op, honeyant.Permission, name, err)
	}
	if pricesFile != "" {
		if f, err := open(pricesFile); err != nil {
			return nil, err
		} else if f != nil {
			t.Own, err = t.readOver(f)
			f.Close()
			if err != nil {
				return nil, honeyant.E("", honeyant.Invalid, pricesFile, err)
			}
		}
	}
	if ratesFile != "" {
		if f, err := open(ratesFile); err != nil {
			return nil, err
		} else if f != nil {
			own, err := ReadRates(f)
			f.Close()
			if err != nil {
				return nil, honeyant.E("", honeyant.Invalid, ratesFile, err)
			}
			maps.Copy(t.Rates, own)
		}
	}
	return t, nil
}

// Find returns the offer of that name; a plan alone is enough if only one provider has it. Errors:
// NotExist with what is like it, Invalid if it is ambiguous.
func (t *Table) Find(name string) (Offer, error) {
	const op = "advice.Find"
	var plain, like []Offer
	for _, o := range t.Offers {
		if strings.EqualFold(o.Name(), name) {
			return o, nil
		}
		if strings.EqualFold(o.Plan, name) {
			plain = append(plain, o)
		}
		if name != "" && strings.Contains(strings.ToLower(o.Name()), strings.ToLower(name)) {
			like = append(like, o)
		}
	}
	if len(plain) == 1 {
		return plain[0], nil
	}
	if len(plain) > 1 {
		return Offer{}, honeyant.E(op, honeyant.Invalid, name, fmt.Errorf("say which: %s", names(plain)))
	}
	if len(like) > 0 {
		return Offer{}, honeyant.E(op, honeyant.Invalid, name, fmt.Errorf("no such plan; similar plans: %s", names(like)))
	}
	return Offer{}, honeyant.E(op, honeyant.Invalid, name, errors.New("no such plan; honeyant price lists them, and --prices adds your own"))
}

func names(offers []Offer) string {
	var all []string
	for i, o := range offers {
		if i == 6 {
			all = append(all, "...")
			break
		}
		all = append(all, o.Name())
	}
	return strings.Join(all, ", ")
}
