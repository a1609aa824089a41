// This file has amounts of money, and what providers ask for machines and buckets.

package api

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant"
)

// Money is an amount in a currency, by its three-letter code.
type Money struct {
	Amount   float64 `json:"amount"`
	Currency string  `json:"currency"`
}

// String returns the amount as people write it: $5.00, ¥500, €5.49.
func (m Money) String() string { return m.format(true) }

// Rounded is String for bills: it shows no fraction of a cent.
func (m Money) Rounded() string { return m.format(false) }

func (m Money) format(fractions bool) string {
	sign, digits := m.Currency+" ", 2
	switch m.Currency {
	case "USD":
		sign = "$"
	case "EUR":
		sign = "€"
	case "GBP":
		sign = "£"
	case "JPY":
		sign, digits = "¥", 0
	case VMMonths:
		return strconv.FormatFloat(m.Amount, 'f', 2, 64) + " VM-months"
	}
	if a := math.Abs(m.Amount); fractions && a > 0 && a < 1 {
		digits = 2 - int(math.Floor(math.Log10(a))) // three digits that count
	}
	text := strconv.FormatFloat(math.Abs(m.Amount), 'f', digits, 64)
	whole, rest, _ := strings.Cut(text, ".")
	for i := len(whole) - 3; i > 0; i -= 3 {
		whole = whole[:i] + "," + whole[i:]
	}
	if rest != "" {
		whole += "." + rest
	}
	if m.Amount < 0 {
		sign = "-" + sign
	}
	return sign + whole
}

// VMMonths is the currency of the unit vm-month.
const VMMonths = "VM-months"

// OfferKind tells machines, disks and buckets apart.
type OfferKind string

// A VM by the month, block storage for one VM by the GB-month, a bucket by the GB-month (or
// by the month, with a size).
const (
	KindVM     OfferKind = "vm"
	KindBlock  OfferKind = "block"
	KindBucket OfferKind = "bucket"
)

// Offer is a row of the price table: something that can be rented.
type Offer struct {
	Provider  string    `json:"provider"`
	Plan      string    `json:"plan"`
	Kind      OfferKind `json:"kind"`
	VCPU      float64   `json:"vcpu,omitempty"`
	MemoryGB  float64   `json:"memory_gb,omitempty"`
	DiskGB    float64   `json:"disk_gb,omitempty"` // 0 of a VM: none comes with it; 0 of storage: priced by the GB
	TrafficTB float64   `json:"traffic_tb,omitempty"`
	TrafficIn bool      `json:"traffic_counts_incoming,omitempty"` // what a machine receives counts, too
	Monthly   Money     `json:"monthly"`                           // a month, or a GB-month where DiskGB is 0 and it is storage
	Baseline  float64   `json:"cpu_baseline_percent,omitempty"`    // of each processor, forever; 0: not limited, or unknown
	Orderable bool      `json:"orderable"`
	AsOf      string    `json:"as_of"` // day or month of the price
	Source    string    `json:"source"`
	Note      string    `json:"note,omitempty"`

	// Of buckets, in the currency of Monthly.
	Minimum       float64 `json:"minimum,omitempty"` // for storage in a month
	MillionWrites float64 `json:"million_writes,omitempty"`
	MillionReads  float64 `json:"million_reads,omitempty"`
	EgressGB      float64 `json:"egress_gb,omitempty"`   // beyond TrafficTB and FreeEgress
	FreeEgress    float64 `json:"free_egress,omitempty"` // as a multiple of what is stored
	LeastDays     float64 `json:"least_days,omitempty"`  // for so long an object is billed, even if deleted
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

// BucketCost is what a bucket costs in a month.
type BucketCost struct {
	Storage  Money `json:"storage"`
	Requests Money `json:"requests"`
	Egress   Money `json:"egress"`
	Total    Money `json:"total"`
	// BeyondPlan says that a plan with a flat price is exceeded. What that costs is not in Total.
	BeyondPlan bool `json:"beyond_plan,omitempty"`
}

func (c BucketCost) String() string {
	text := fmt.Sprintf("%s (storage %s, requests %s, egress %s)", c.Total.Rounded(), c.Storage.Rounded(), c.Requests.Rounded(), c.Egress.Rounded())
	if c.BeyondPlan {
		text += ", and more for exceeding the plan"
	}
	return text
}

// BucketCost prices a month of storing gb, and the given usage.
func (o Offer) BucketCost(gb float64, u honeyant.BucketUsage) BucketCost {
	storage := o.Monthly.Amount
	if o.ByTheGB() {
		storage = max(storage*gb, o.Minimum)
	}
	requests := (float64(u.Writes)*o.MillionWrites + float64(u.Reads)*o.MillionReads) / 1e6
	overGB := max(0, float64(u.Downloaded)/1e9-1000*o.TrafficTB-gb*o.FreeEgress)
	egress := overGB * o.EgressGB
	beyond := !o.ByTheGB() && (gb > o.DiskGB || o.TrafficTB > 0 && overGB > 0 && o.EgressGB == 0)
	money := func(amount float64) Money { return Money{amount, o.Monthly.Currency} }
	return BucketCost{money(storage), money(requests), money(egress), money(storage + requests + egress), beyond}
}

// UsageCost prices the usage of a bucket whose size is unknown, and whose storage is paid anyway.
func (o Offer) UsageCost(u honeyant.BucketUsage) BucketCost {
	o.Monthly.Amount, o.Minimum = 0, 0
	return o.BucketCost(0, u)
}
