package advice

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api"
)

// Change is what a proposal wants done.
type Change string

// Keep all machines, or do with one of them or a new one what the word says.
const (
	Keep      Change = "keep"
	Drop      Change = "drop"
	Swap      Change = "replace"
	AddOne    Change = "add"
	AddBucket Change = "add-bucket"
	noRoom           = 0.8 // share of the room in use from which more is proposed
	reserve          = 1.25
	fewest           = 3 // machines that go on by themselves when one dies
)

// Proposal is the one change of a colony that is worth most.
type Proposal struct {
	Change  Change   `json:"change"`
	Machine string   `json:"machine,omitempty"` // that goes
	Plan    string   `json:"plan,omitempty"`    // that comes
	Why     string   `json:"why"`
	Saves   *Money   `json:"saves_a_month,omitempty"` // negative: it costs so much more
	UsedGB  float64  `json:"used_gb"`
	Now     *Outcome `json:"now"`
	Then    *Outcome `json:"then"` // the same as Now for Keep
}

// Propose looks for the change of a colony that is worth most: more room or safety where there is
// too little, else less money for the same. usedGB is what its files take, each counted once.
// Errors: Invalid for machines that make no colony.
func Propose(t *Table, fleet []Machine, usedGB float64, s Setting) (*Proposal, error) {
	plainGB := usedGB * max(1, s.Data.Compression)
	s.Data = Data{} // the room is that on the disks, as usedGB is
	now, err := evaluatePlain(fleet, s)
	if err != nil {
		return nil, err
	}
	p := &Proposal{Change: Keep, UsedGB: usedGB, Now: now, Then: now}
	if full := usedGB > noRoom*now.UsableGB; full || len(fleet) < fewest {
		return p, p.expand(t, fleet, full, plainGB, s)
	}
	best := 0.0
	try := func(change Change, machine, plan string, rest []Machine) error {
		then, err := evaluatePlain(rest, s)
		if err != nil || then.Monthly == nil || now.Monthly == nil {
			return err
		}
		saves := now.monthlyUS - then.monthlyUS
		if then.Risk.Tolerates < now.Risk.Tolerates || then.UsableGB < usedGB*reserve || saves <= best || saves < 0.02*now.monthlyUS {
			return nil
		}
		best = saves
		p.take(change, machine, plan, then, s)
		return nil
	}
	for i, m := range fleet {
		if i == singly(len(fleet)) {
			break
		}
		rest := slices.Delete(slices.Clone(fleet), i, i+1)
		if len(rest) >= fewest {
			if err := try(Drop, m.Name, "", rest); err != nil {
				return nil, err
			}
		}
		like := fleet // where the others are, if its own provider is not known
		if m.Offer != "" {
			like = []Machine{m}
		}
		if fits := orderable(t, like, m.DiskGB.Value, 0.9*m.MemoryGB.Value); len(fits) > 0 && fits[0].Name() != m.Offer {
			o := fits[0]
			if err := try(Swap, m.Name, o.Name(), append(rest, FromOffer(freeName(fleet), o))); err != nil {
				return nil, err
			}
		}
	}
	switch p.Change {
	case Drop:
		p.Why = "The data fits on the other machines, with the same fault tolerance."
	case Swap:
		p.Why = "The new one holds as much, and costs less."
	default:
		p.Why = "With these settings, no change of machines saves money and keeps the room and safety."
		if now.Monthly == nil {
			p.Why = "Cannot estimate savings: some machines have no price (honeyant price set)."
		}
	}
	return p, nil
}

// expand proposes one more machine, or a bucket for plainGB if no machine is large enough.
func (p *Proposal) expand(t *Table, fleet []Machine, full bool, plainGB float64, s Setting) error {
	stores := storeCount(fleet)
	switch {
	case full:
		p.Why = fmt.Sprintf("%.0f of %.0f GB are in use.", p.UsedGB, p.Now.UsableGB)
	case stores == 1:
		p.Why = "Only one machine stores the files, and a second needs as much room."
	default:
		p.Why = "Automatic failover needs at least three machines."
	}
	copies := min(2, stores+1)
	if added := grow(t, fleet, neededRoom(fleet, p.UsedGB, copies), copies, 1); added != nil {
		then, err := evaluatePlain(slices.Concat(fleet, added), s)
		if err == nil {
			p.take(AddOne, "", added[0].Offer, then, s)
		}
		return err
	}
	p.Why += " No single machine of the price table adds enough."
	offer := t.CheapestBucket(plainGB)
	if offer == nil || stores == 0 {
		return nil
	}
	c := Colony{Machines: fleet, Way: WayMirror, Copies: 1, Bucket: BucketOf(*offer), StoredGB: max(1, plainGB)}
	if full {
		c.Way, c.Copies = WayTier, min(2, stores)
	}
	then, err := Evaluate("with a bucket", c, s)
	if err == nil {
		p.take(AddBucket, "", offer.Name(), then, s)
	}
	return err
}

func (p *Proposal) take(change Change, machine, plan string, then *Outcome, s Setting) {
	p.Change, p.Machine, p.Plan, p.Then, p.Saves = change, machine, plan, then, nil
	if p.Now.Monthly != nil && then.Monthly != nil {
		if after, err := s.Rates.Convert(*then.Monthly, p.Now.Monthly.Currency); err == nil {
			p.Saves = &Money{Amount: p.Now.Monthly.Amount - after.Amount, Currency: after.Currency}
		}
	}
}

// evaluatePlain looks at machines as a colony uses them that nobody has told otherwise: two copies,
// spread.
func evaluatePlain(fleet []Machine, s Setting) (*Outcome, error) {
	return Evaluate("as it is", Colony{Machines: fleet, Way: WaySpread, Copies: max(1, min(2, storeCount(fleet)))}, s)
}

// orderable returns the machines with so much room and memory at the provider that most of the
// fleet is at, the cheapest first.
func orderable(t *Table, fleet []Machine, gb, memoryGB float64) (fits []Offer) {
	count := map[string]int{}
	for _, m := range fleet {
		if provider, _, named := strings.Cut(m.Offer, "/"); named {
			count[provider]++
		}
	}
	provider := ""
	for name, n := range count {
		if n > count[provider] || n == count[provider] && name < provider {
			provider = name
		}
	}
	price := func(o Offer) float64 { return t.Rates.dollars(&o.Monthly) }
	for _, o := range t.Offers {
		if o.Kind == api.KindVM && o.Orderable && o.DiskGB*(1-systemShare) >= gb && o.MemoryGB >= memoryGB && price(o) > 0 && (provider == "" || o.Provider == provider) && !strings.Contains(o.Plan, "ipv6") {
			fits = append(fits, o)
		}
	}
	slices.SortStableFunc(fits, func(a, b Offer) int { return cmp.Or(cmp.Compare(price(a), price(b)), cmp.Compare(b.DiskGB, a.DiskGB)) })
	return fits
}
