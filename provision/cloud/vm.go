package cloud

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/capacity/advice"
)

// Provider is an account at somebody who rents machines. Safe for concurrent use. All methods end
// with ctx. Errors: Permission for refused credentials, Invalid for a refused request, NotExist,
// Unavailable for all that may pass, after which Create and Delete may have been done.
type Provider interface {
	// Name is the provider as `honeyant price` calls it.
	Name() string
	// Plans are what can be rented in a region; "" is the account's usual one, or all if it has
	// none.
	Plans(ctx context.Context, region string) ([]Plan, error)
	// List is every machine of the account, in all regions. With an error, those that could be
	// found.
	List(ctx context.Context) ([]VM, error)
	// Create orders a machine and returns when the provider has accepted, long before it runs.
	Create(ctx context.Context, o Order) (VM, error)
	// Look tells how a machine is now; of a VM that Create or List returned.
	Look(ctx context.Context, m VM) (VM, error)
	// Open lets others reach a TCP port of a running machine, where the provider's firewall is
	// closed at first.
	Open(ctx context.Context, m VM, port uint16) error
	// Busy is how busy a machine's processors were since then, in order. Empty if the provider does
	// not know.
	Busy(ctx context.Context, m VM, since time.Time) ([]Sample, error)
	// Delete gives a machine back, with its disk. It may go on after the return.
	Delete(ctx context.Context, m VM) error
}

// Plan is a size of machine with its price.
type Plan struct {
	ID       string       `json:"id"`     // what the provider's API wants
	Name     string       `json:"name"`   // short, as `honeyant price` has it where it can be told
	Region   string       `json:"region"` // "": it has to be chosen yet
	VCPU     float64      `json:"vcpu"`
	MemoryGB float64      `json:"memory_gb"`
	DiskGB   float64      `json:"disk_gb"`
	Monthly  advice.Money `json:"monthly"`
	OnlyIPv6 bool         `json:"only_ipv6,omitempty"`
}

// State of a machine.
type State string

// The states. Stopped ones cost as much as running ones.
const (
	Starting State = "starting"
	Running  State = "running"
	Stopped  State = "stopped"
	Ending   State = "ending"
	Unknown  State = "unknown"
)

// VM is a machine at a provider.
type VM struct {
	Provider string       `json:"provider"`
	Region   string       `json:"region"`
	ID       string       `json:"id"` // in its region, for the API
	Name     string       `json:"name"`
	Plan     string       `json:"plan"`
	Image    string       `json:"image"`
	State    State        `json:"state"`
	Created  time.Time    `json:"created"`
	Public   []netip.Addr `json:"public"`
	Private  []netip.Addr `json:"private"`
	Monthly  advice.Money `json:"monthly"` // zero: unknown
	User     string       `json:"user"`    // who logs in by ssh
	Colony   string       `json:"colony"`  // the colony that it was made for; "": none
}

// Address returns where the world reaches the machine, IPv4 first; not valid before it has one.
func (m VM) Address() netip.Addr {
	for _, a := range m.Public {
		if a.Is4() {
			return a
		}
	}
	if len(m.Public) > 0 {
		return m.Public[0]
	}
	return netip.Addr{}
}

// Has reports whether an address is one of the machine's.
func (m VM) Has(a netip.Addr) bool {
	return a.IsValid() && (slices.Contains(m.Public, a.Unmap()) || slices.Contains(m.Private, a.Unmap()))
}

// Addresses reads addresses as APIs write them; what is none is left out.
func Addresses(texts ...string) (list []netip.Addr) {
	for _, t := range texts {
		if a, err := netip.ParseAddr(t); err == nil {
			list = append(list, a.Unmap())
		}
	}
	return list
}

// UnseenError says that a region may not be looked into. Its machines, if there are any, are in no
// list.
type UnseenError struct {
	Region string
	Err    error
}

func (e *UnseenError) Error() string { return e.Err.Error() }
func (e *UnseenError) Unwrap() error { return e.Err }

// Seen is what remains of the errors of a list if only machines in region matter.
func Seen(err error, region string) error {
	if all, ok := err.(interface{ Unwrap() []error }); ok {
		var rest []error
		for _, one := range all.Unwrap() {
			rest = append(rest, Seen(one, region))
		}
		return errors.Join(rest...)
	}
	var unseen *UnseenError
	if errors.As(err, &unseen) && unseen.Region != region {
		return nil
	}
	return err
}

// Order is what a new machine shall be.
type Order struct {
	Name   string
	Plan   string // ID
	Region string
	Image  string // "": a current Ubuntu
	Script string // run as root at the first start, by sh
	Key    string // a line of authorized_keys; "": none
	Colony string // it is to join; the provider keeps that with the machine. "": none
}

// ColonyTag is the tag under which providers keep Order.Colony.
const ColonyTag = "honeyant-colony"

// PickPlan finds a plan by its ID or short name; "" is the cheapest with a public IPv4 address and
// room for a node.
func PickPlan(plans []Plan, name string) (Plan, error) {
	const enough = 0.5 // GB of memory
	var best *Plan
	for i, p := range plans {
		fits := strings.EqualFold(p.ID, name) || strings.EqualFold(p.Name, name)
		if name == "" {
			fits = !p.OnlyIPv6 && p.MemoryGB >= enough
		}
		if fits && (best == nil || p.Monthly.Amount < best.Monthly.Amount) {
			best = &plans[i]
		}
	}
	if best == nil {
		return Plan{}, honeyant.E("choose a plan", honeyant.Invalid, name, errors.New("no such plan there; `honeyant vm plans` lists them"))
	}
	return *best, nil
}
