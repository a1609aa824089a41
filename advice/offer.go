package advice

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/honeyant/honeyant"
)

// Kind of an offer.
type Kind string

// A VM by the month, block storage for one VM by the GB-month, a bucket by the GB-month (or
// by the month, with a size).
const (
	KindVM     Kind = "vm"
	KindBlock  Kind = "block"
	KindBucket Kind = "bucket"
)

// Offer is a row of the price table: something that can be rented.
type Offer struct {
	Provider  string  `json:"provider"`
	Plan      string  `json:"plan"`
	Kind      Kind    `json:"kind"`
	VCPU      float64 `json:"vcpu,omitempty"`
	MemoryGB  float64 `json:"memory_gb,omitempty"`
	DiskGB    float64 `json:"disk_gb,omitempty"` // 0 of a VM: none comes with it; 0 of storage: priced by the GB
	TrafficTB float64 `json:"traffic_tb,omitempty"`
	TrafficIn bool    `json:"traffic_counts_incoming,omitempty"` // what a machine receives counts, too
	Monthly   Money   `json:"monthly"`                           // a month, or a GB-month where DiskGB is 0 and it is storage
	Baseline  float64 `json:"cpu_baseline_percent,omitempty"`    // of each processor, forever; 0: not limited, or unknown
	Orderable bool    `json:"orderable"`
	AsOf      string  `json:"as_of"` // day or month of the price
	Source    string  `json:"source"`
	Note      string  `json:"note,omitempty"`

	// Of buckets, in the currency of Monthly.
	Minimum       float64 `json:"minimum,omitempty"` // for storage in a month
	MillionWrites float64 `json:"million_writes,omitempty"`
	MillionReads  float64 `json:"million_reads,omitempty"`
	EgressGB      float64 `json:"egress_gb,omitempty"`   // beyond TrafficTB and FreeEgress
	FreeEgress    float64 `json:"free_egress,omitempty"` // as a multiple of what is stored
}

// Name returns how the command line calls it: provider/plan.
func (o Offer) Name() string { return o.Provider + "/" + o.Plan }

// ByTheGB reports whether Monthly is the price of one GB.
func (o Offer) ByTheGB() bool { return o.Kind != KindVM && o.DiskGB == 0 }

// PerGB returns the price of one GB of disk a month; ok is false for a VM without a disk.
func (o Offer) PerGB() (m Money, ok bool) {
	if o.ByTheGB() {
		return o.Monthly, true
	}
	if o.DiskGB <= 0 {
		return Money{}, false
	}
	return Money{o.Monthly.Amount / o.DiskGB, o.Monthly.Currency}, true
}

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
			for code, r := range own {
				t.Rates[code] = r
			}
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
