package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// A machine announces the address of its default route. Across clouds or inside a VPN the others
// may not reach that one, so Up tries the machine's other addresses.

const mostAddresses = 6 // that are tried for one machine

// localLink matches the interfaces of containers and guests, which other machines do not reach.
var localLink = lazyregexp.New(`^(docker|br-|virbr|cni|flannel|podman|lxc|lxd|veth)`)

// carrierNAT is the range that Tailscale uses. netip does not count it as private.
var carrierNAT = netip.MustParsePrefix("100.64.0.0/10")

// interfaceAddresses reads the output of `ip -o addr show scope global`.
func interfaceAddresses(text string) (all []string) {
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if len(words) < 4 || localLink.MatchString(words[1]) || slices.Contains(words, "temporary") {
			continue
		}
		host, _, _ := strings.Cut(words[3], "/")
		if ip, err := netip.ParseAddr(host); err == nil {
			all = append(all, ip.String())
		}
	}
	return all
}

// addresses lists where others may reach a machine, besides announced: at its interfaces, and where
// ssh finds it, which covers a provider's NAT. Private ones come first: their traffic is free.
func (h *host) addresses(ctx context.Context, announced string) []string {
	text, _ := h.do(ctx, call{words: []string{"addresses"}}) // without ip, the address of ssh remains
	var private, public []string
	for _, host := range append([]string{h.sshHost(ctx)}, interfaceAddresses(text)...) {
		address, err := config.ParseAddress(host, h.port)
		ip, _ := netip.ParseAddr(host)
		switch {
		case host == "", err != nil, address == announced, slices.Contains(private, address), slices.Contains(public, address):
		case ip.IsPrivate(), carrierNAT.Contains(ip):
			private = append(private, address)
		default:
			public = append(public, address)
		}
	}
	public = public[:min(len(public), mostAddresses/2)]
	return append(private[:min(len(private), mostAddresses-len(public))], public...)
}

// assignAddresses gives the machines the addresses that the user has chosen.
func (f *fleet) assignAddresses(chosen map[string]string) error {
	for name, address := range chosen {
		i := slices.IndexFunc(f.hosts, func(h *host) bool { return name == h.name || name == withoutUser(h.name) })
		if i < 0 {
			return honeyant.E("fleet", honeyant.Invalid, name, errors.New("--advertise names a machine that is not in the list"))
		}
		var err error
		if f.hosts[i].advertise, err = config.ParseAdvertise(address, f.hosts[i].port); err != nil {
			return err
		}
	}
	return nil
}

// settle gives each machine an address at which the others reach it, or records why there is none.
// Machines are restarted one at a time, and only if their address changes.
func (f *fleet) settle(ctx context.Context, first *host, plan Plan) {
	s, err := first.status(ctx)
	if err != nil {
		return // whole reports it
	}
	unnamed := slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool { return n.State == "up" && f.hostOf(n) == nil })
	for _, n := range s.Nodes {
		h := f.hostOf(n)
		if h == nil || h.err != nil {
			continue
		}
		address := cmp.Or(h.advertise, n.Address)
		if address != n.Address {
			h.err = f.announce(ctx, h, address)
		}
		if h.err != nil || address == honeyant.NAT || !serves(n) && !(h.joined && plan.stores()) { // a new store may not be listed yet
			continue
		}
		if from, cause := f.unreachedFrom(ctx, n.ID, address); from != nil {
			f.say(h, "%s does not reach it at %s: trying its other addresses", from.name, address)
			h.err = f.readdress(ctx, h, address, from, cause, unnamed && !h.joined)
		}
	}
}

// readdress moves a machine to the first of its addresses that all others reach. It only names that
// address if the present one was chosen, or if machines that cannot be asked depend on it.
func (f *fleet) readdress(ctx context.Context, h *host, announced string, from *host, cause error, relied bool) error {
	others := h.addresses(ctx, announced)
	works := make([]bool, len(others))
	var all sync.WaitGroup
	for i, address := range others {
		all.Go(func() {
			from, _ := f.unreachedFrom(ctx, h.node, address)
			works[i] = from == nil
		})
	}
	all.Wait()
	i := slices.Index(works, true)
	switch {
	case i < 0:
		return fmt.Errorf("%s does not reach it: %s\n%s. If it cannot have an open port, add --advertise %s=nat",
			from.name, honeyant.Plain(cause), portAdvice(h, append([]string{announced}, others...)), withoutUser(h.name))
	case h.pinned, h.advertise != "", relied:
		return fmt.Errorf("%s does not reach it at %s. All named machines reach it at %s: to use that, add --advertise %s=%s",
			from.name, announced, others[i], withoutUser(h.name), others[i])
	}
	return f.announce(ctx, h, others[i])
}

// portAdvice says what to do about a machine that answered at none of its addresses.
func portAdvice(h *host, tried []string) string {
	_, port, _ := net.SplitHostPort(tried[0])
	return fmt.Sprintf("Tried %s. Open port %s/tcp on %s, also in the rules of the cloud provider. If it has another address, name that with --advertise",
		strings.Join(tried, ", "), cmp.Or(port, config.DefaultPort), h.name)
}

// unreachedFrom returns a member that does not reach a node at an address, or nil if all do.
func (f *fleet) unreachedFrom(ctx context.Context, node, address string) (from *host, cause error) {
	causes := make([]error, len(f.hosts))
	var all sync.WaitGroup
	for i, h := range f.hosts {
		if h.node != "" && h.node != node {
			all.Go(func() { causes[i] = h.meet(ctx, node, address) })
		}
	}
	all.Wait()
	for i, cause := range causes {
		if cause != nil {
			return f.hosts[i], cause
		}
	}
	return nil, nil
}

// meet checks that a node proves its identity to this machine at an address.
func (h *host) meet(ctx context.Context, node, address string) error {
	var met struct{ Node, Name string }
	err := h.ask(ctx, &met, call{words: []string{"present", "node", "meet", address, "--json"}})
	if err == nil && met.Node != node {
		return fmt.Errorf("%s answers at %s", human.Machine(met.Node, met.Name), address)
	}
	return err
}

// announce makes a machine advertise an address, and waits until the colony uses it.
func (f *fleet) announce(ctx context.Context, h *host, address string) error {
	f.say(h, "announces %s from now on", address)
	if _, err := h.do(ctx, call{words: []string{"advertise", strconv.Quote(address)}}); err != nil {
		return err
	}
	if _, err := h.start(ctx, "restart"); err != nil {
		return err
	}
	return h.until(ctx, joinTime, func() error {
		s, err := h.status(ctx)
		if err == nil && !slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool { return n.ID == s.Self && n.Address == address }) {
			return fmt.Errorf("the colony does not reach it at %s", address)
		}
		return err
	})
}

// serves reports whether other machines connect to a node. One that only mounts needs no open port.
func serves(n api.NodeStatus) bool { return n.CapacityBytes > 0 || n.Voter }
