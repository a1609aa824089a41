package cloud

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
)

// Step is a part of the way of a new machine.
type Step string

// The steps, in order.
const (
	StepOrder Step = "ordered" // the provider has accepted
	StepRun   Step = "running" // it runs and has an address
	StepSSH   Step = "ssh"     // one can log in
	StepJoin  Step = "joined"  // the colony has it
)

// Made is what became of an order.
type Made struct {
	VM    VM                     `json:"vm"`
	Node  string                 `json:"node,omitempty"` // in the colony
	At    map[Step]time.Duration `json:"-"`              // since the order
	Err   error                  `json:"-"`
	Costs bool                   `json:"costs"` // it is there and costs money, or may be
}

// Maker makes machines and waits until they can be used.
type Maker struct {
	Provider  Provider
	Dial      func(ctx context.Context, network, address string) (net.Conn, error)
	SSHPort   uint16
	OpenPorts []uint16 // in the provider's firewall
	// Joined tells which node of the colony a machine is; nil: it does not join.
	Joined func(ctx context.Context, m VM) (node string, ok bool)
	// Step is told of each step, one at a time; may be nil.
	Step func(m Made, s Step)

	mu     sync.Mutex // guards calls of Step
	orders int
}

const (
	lookEvery  = 3 * time.Second        // while few are made
	askedApart = 300 * time.Millisecond // on average: DigitalOcean allows 250 questions a minute
	sshEvery   = time.Second
	sshTry     = 5 * time.Second  // for a connection and its first line
	settleTime = 15 * time.Second // for finding out what became of an order without an answer
)

// Make orders machines, all at once, and returns when each can be used or has failed, or ctx ends.
// Names must be free.
func (k *Maker) Make(ctx context.Context, orders []Order) []Made {
	all := make([]Made, len(orders))
	k.orders = len(orders)
	var wg sync.WaitGroup
	for i, o := range orders {
		wg.Go(func() { all[i] = k.one(ctx, o) })
	}
	wg.Wait()
	return all
}

// pause returns how long to wait before a provider is asked again.
func (k *Maker) pause() time.Duration { return max(lookEvery, time.Duration(k.orders)*askedApart) }

func (k *Maker) one(ctx context.Context, o Order) (m Made) {
	began := time.Now()
	m = Made{VM: VM{Provider: k.Provider.Name(), Region: o.Region, Name: o.Name, Plan: o.Plan}, At: map[Step]time.Duration{}}
	done := func(s Step) {
		m.At[s] = time.Since(began)
		if k.Step != nil {
			k.mu.Lock()
			defer k.mu.Unlock()
			k.Step(m, s)
		}
	}
	got, err := k.Provider.Create(ctx, o)
	if err != nil && (ctx.Err() != nil || !refused(err)) {
		got, m.Costs, err = k.settle(ctx, o, err)
	}
	if err != nil {
		m.Err = err
		return m
	}
	m.VM, m.Costs = got, true
	done(StepOrder)
	if m.Err = k.run(ctx, &m); m.Err != nil {
		return m
	}
	done(StepRun)
	if m.Err = k.ssh(ctx, m.VM); m.Err != nil {
		return m
	}
	done(StepSSH)
	if k.Joined == nil {
		return m
	}
	err = every(ctx, lookEvery, func() (ok bool, _ error) {
		m.Node, ok = k.Joined(ctx, m.VM)
		return ok, nil
	})
	if err != nil {
		m.Err = fmt.Errorf("it runs but did not join the colony in time; %s on it tells why", JoinLog)
		return m
	}
	done(StepJoin)
	return m
}

// refused tells errors after which there is no machine for certain.
func refused(err error) bool {
	kinds := []honeyant.Kind{honeyant.Invalid, honeyant.Permission, honeyant.NotExist, honeyant.Exist, honeyant.Quota}
	return slices.ContainsFunc(kinds, func(k honeyant.Kind) bool { return errors.Is(err, k) })
}

// settle finds out whether an order without an answer was taken [V2]. costs is true as well if
// nobody can tell.
func (k *Maker) settle(ctx context.Context, o Order, cause error) (got VM, costs bool, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), settleTime) // an interrupt must not hide a machine
	defer cancel()
	whole := false // the last list had all regions
	err = every(ctx, k.pause(), func() (bool, error) {
		list, err := k.Provider.List(ctx)
		whole = err == nil
		i := slices.IndexFunc(list, func(m VM) bool { return m.Name == o.Name })
		if i >= 0 {
			got = list[i]
		}
		return i >= 0, nil
	})
	switch {
	case err == nil:
		return got, true, nil
	case whole:
		return got, false, fmt.Errorf("%w; the machine was probably not created, but check `honeyant vm ls` in a minute", cause)
	}
	return got, true, fmt.Errorf("%w; cannot tell whether the machine was created", cause)
}

// run waits until the machine runs and can be reached.
func (k *Maker) run(ctx context.Context, m *Made) error {
	var last error
	closed := k.OpenPorts
	err := every(ctx, k.pause(), func() (bool, error) {
		now, err := k.Provider.Look(ctx, m.VM)
		if ctx.Err() != nil {
			return false, nil // what it said before counts
		}
		last = err
		if err != nil {
			if errors.Is(err, honeyant.Permission) {
				return false, err
			}
			return false, nil // a new machine may not be known everywhere at once, and a moment's fault passes
		}
		m.VM = now
		if now.State == Stopped || now.State == Ending {
			return false, fmt.Errorf("it is %s instead of starting", now.State)
		}
		if now.State != Running || !now.Address().IsValid() {
			return false, nil
		}
		for len(closed) > 0 {
			last = k.Provider.Open(ctx, now, closed[0])
			if last != nil {
				return false, nil
			}
			closed = closed[1:]
		}
		return true, nil
	})
	if err != nil && ctx.Err() != nil && last != nil {
		return fmt.Errorf("it does not run yet: %w", last)
	}
	return err
}

// ssh waits until somebody answers who speaks SSH.
func (k *Maker) ssh(ctx context.Context, m VM) error {
	address := net.JoinHostPort(m.Address().String(), fmt.Sprint(k.SSHPort))
	var last error
	err := every(ctx, sshEvery, func() (bool, error) {
		last = k.greeting(ctx, address)
		return last == nil, nil
	})
	if err != nil {
		return fmt.Errorf("it runs, but ssh does not answer at %s: %w", address, last)
	}
	return nil
}

func (k *Maker) greeting(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, sshTry)
	defer cancel()
	conn, err := k.Dial(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	line, err := bufio.NewReaderSize(conn, 256).ReadSlice('\n')
	if !strings.HasPrefix(string(line), "SSH-") {
		return fmt.Errorf("no SSH banner: %w", errors.Join(err, ctx.Err()))
	}
	return nil
}

// every asks again and again until the answer is yes or an error, or ctx ends.
func every(ctx context.Context, pause time.Duration, ask func() (bool, error)) error {
	for {
		if ok, err := ask(); ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(pause):
		}
	}
}
