package fleet

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"sync"

	"github.com/honeyant/honeyant"
)

// hidden reports whether a machine is behind NAT, or is going to be.
func (h *host) hidden() bool { return h.advertise == honeyant.NAT || h.advertise == "" && h.nat }

var errAllHidden = errors.New("one machine must be reachable, but all are behind NAT. Add one that has a public address, or forward a port to one")

// founder returns the machine that creates the colony, or nil if none can.
func (f *fleet) founder() *host {
	if i := slices.IndexFunc(f.hosts, func(h *host) bool { return !h.hidden() }); i >= 0 {
		return f.hosts[i]
	}
	return nil
}

// findNAT marks the new machines that reach another one from behind a router, and that it does not
// reach in return. Members stay as they are: their closed port is a fault. So do machines whose
// program cannot probe. first may be nil.
func (f *fleet) findNAT(ctx context.Context, first *host, plan Plan) {
	hosts := slices.DeleteFunc(slices.Clone(f.hosts), func(h *host) bool { return h.err != nil || h.hidden() })
	if first != nil && !slices.Contains(f.hosts, first) {
		hosts = append(hosts, first)
	}
	undecided := func(h *host) bool { return !h.member && h.advertise == "" }
	if len(hosts) < 2 || !plan.stores() || !slices.ContainsFunc(hosts, undecided) { // who only mounts needs no port
		return
	}
	targets, stops := make([]Target, len(hosts)), make([]func(), len(hosts))
	reach := make([][]Reach, len(hosts))
	all := func(step func(i int, h *host)) {
		var steps sync.WaitGroup
		for i, h := range hosts {
			steps.Go(func() { step(i, h) })
		}
		steps.Wait()
	}
	all(func(i int, h *host) { targets[i], stops[i] = h.target(ctx) })
	all(func(i int, h *host) {
		others := slices.Clone(targets)
		for j := range others {
			if j == i || h.member && hosts[j].member {
				others[j].Addresses = nil
			}
		}
		raw, _ := json.Marshal(others) // it has only text
		if h.ask(ctx, &reach[i], call{words: []string{"present", "probe"}, input: bytes.NewReader(raw)}) != nil || len(reach[i]) != len(hosts) {
			reach[i] = nil
		}
	})
	all(func(i int, _ *host) { stops[i]() })
	for i, h := range hosts {
		for j, other := range hosts {
			if undecided(h) && len(targets[i].Addresses) > 0 && reach[i] != nil && reach[j] != nil &&
				reach[i][j].Reached && reach[i][j].Translated && !reach[j][i].Reached {
				h.advertise = honeyant.NAT
				f.say(h, "is behind NAT: %s does not reach it, so it will open all connections itself. To undo that, open or forward port %s/tcp and add --advertise %s=ADDRESS",
					other.name, h.port, withoutUser(h.name))
			}
		}
	}
}

// target makes a machine answer probes until stop returns. If it cannot, the target has no
// addresses.
func (h *host) target(ctx context.Context) (t Target, stop func()) {
	t.Addresses = h.addresses(ctx, h.advertise)
	if h.advertise != "" {
		t.Addresses = append(t.Addresses, h.advertise)
	}
	if h.member {
		s, _ := h.status(ctx) // without it, nothing matches the word
		for _, n := range s.Nodes {
			if n.ID == s.Self && !slices.Contains(t.Addresses, n.Address) {
				t.Addresses = append(t.Addresses, n.Address)
			}
		}
		t.Word, t.Member = memberWord(s.Cluster, s.Self), true
		return t, func() {}
	}
	input, held, err := os.Pipe() // with another reader, do would wait for its end
	if err != nil {
		return Target{}, func() {}
	}
	t.Word = rand.Text()
	open, ended := make(chan struct{}), make(chan struct{})
	opened := sync.OnceFunc(func() { close(open) })
	go func() {
		defer close(ended)
		defer input.Close()
		// If it fails, init or join says what is wrong with the port.
		_, _ = h.do(ctx, call{words: []string{"present", "probe", ":" + h.port, t.Word}, input: input, each: func(line string) {
			if line == listening {
				opened()
			}
		}})
	}()
	select {
	case <-open:
	case <-ended:
		t.Addresses = nil
	}
	return t, func() {
		held.Close()
		<-ended
	}
}
