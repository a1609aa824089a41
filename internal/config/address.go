package config

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
)

// Address returns where others reach this node: Advertise, or Listen if that names a host, or else
// the address that the directory keeps while this machine has it, or else that of the default
// route, with Listen's port.
func (c *Config) Address() string {
	if a, asked := c.askedAddress(); asked {
		return a
	}
	v := readView()
	if ip, ok := v.first(c.keptAddresses()); ok {
		return c.withListenPort(ip)
	}
	return c.withListenPort(v.likeliest(nil))
}

// KeepAddress is Address for a running node. It saves a detected address, so that later bridges or
// extra addresses do not change the choice. A saved address that returns, as when the network
// starts late, is used again. known is the node's address in the last map, used if none is saved. A
// new address is chosen by the route to peers. An error means only that the returned address could
// not be saved.
func (c *Config) KeepAddress(known string, peers []string) (string, error) {
	return c.keepAddress(readView(), known, peers)
}

func (c *Config) keepAddress(v view, known string, peers []string) (string, error) {
	if a, asked := c.askedAddress(); asked {
		return a, nil
	}
	kept := c.keptAddresses()
	if ip, ok := v.first(kept); ok {
		return c.withListenPort(ip), nil
	}
	var ip netip.Addr
	if at, err := netip.ParseAddrPort(known); err == nil && len(kept) == 0 && v.reaches(at.Addr().Unmap()) {
		ip = at.Addr().Unmap()
	} else {
		var toward []netip.Addr
		for _, p := range peers {
			if at, err := netip.ParseAddrPort(p); err == nil {
				toward = append(toward, at.Addr().Unmap())
			}
		}
		ip = v.likeliest(toward)
	}
	if ip.IsLoopback() && len(kept) > 0 { // the network is not there just now
		return c.withListenPort(kept[len(kept)-1]), nil
	}
	return c.withListenPort(ip), c.writeAddresses(append(kept, ip))
}

// JoinAddress is KeepAddress for a machine that joins through peer (host:port). It ignores saved
// addresses and uses the route to peer.
func (c *Config) JoinAddress(ctx context.Context, peer string) (string, error) {
	if a, asked := c.askedAddress(); asked {
		return a, nil
	}
	ip := readView().likeliest(resolve(ctx, peer))
	return c.withListenPort(ip), c.writeAddresses([]netip.Addr{ip})
}

// askedAddress returns what the configuration says about the address, if it does.
func (c *Config) askedAddress() (string, bool) {
	if c.Advertise != "" {
		return c.Advertise, true
	}
	host, _, err := net.SplitHostPort(c.Listen)
	if err != nil {
		return c.Listen, true
	}
	if host == "" {
		return "", false
	}
	ip, err := netip.ParseAddr(host)
	return c.Listen, err != nil || !ip.IsUnspecified()
}

func (c *Config) withListenPort(ip netip.Addr) string {
	_, port, err := net.SplitHostPort(c.Listen)
	if err != nil {
		port = DefaultPort
	}
	return net.JoinHostPort(ip.String(), port)
}

// mostKept is how many addresses the directory remembers.
const mostKept = 8

// keptAddresses reads the addresses that the directory keeps, the first ones first.
func (c *Config) keptAddresses() (list []netip.Addr) {
	if c.Dir == "" {
		return nil
	}
	text, _ := os.ReadFile(Layout(c.Dir).AddressFile()) // what cannot be read is found out again
	for _, line := range strings.Fields(string(text)) {
		if ip, err := netip.ParseAddr(line); err == nil {
			list = append(list, ip)
		}
	}
	return list
}

func (c *Config) writeAddresses(list []netip.Addr) error {
	if c.Dir == "" || list[len(list)-1].IsLoopback() { // a machine without a network may get one
		return nil
	}
	var text strings.Builder
	for _, ip := range list[max(0, len(list)-mostKept):] {
		text.WriteString(ip.String() + "\n")
	}
	return WriteFile(Layout(c.Dir).AddressFile(), []byte(text.String()), 0o644)
}

// resolveWait bounds a question to the resolver that only makes a guess or a warning better.
const resolveWait = 3 * time.Second

// resolve returns the addresses of the host of a host:port, none if it has none.
func resolve(ctx context.Context, hostPort string) []netip.Addr {
	host, _, err := net.SplitHostPort(hostPort)
	if err != nil {
		return nil
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip.Unmap()}
	}
	ctx, cancel := context.WithTimeout(ctx, resolveWait)
	defer cancel()
	list, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil
	}
	for i := range list {
		list[i] = list[i].Unmap()
	}
	return list
}

// AddressDoubts returns warnings about why other nodes may not reach this one.
func (c *Config) AddressDoubts(ctx context.Context) []string { return c.addressDoubts(ctx, readView()) }

func (c *Config) addressDoubts(ctx context.Context, v view) (doubts []string) {
	if c.Advertise == honeyant.NAT {
		return nil
	}
	listen, port, _ := net.SplitHostPort(c.Listen)
	on, err := netip.ParseAddr(listen)
	if err == nil && on.IsLoopback() || listen == "localhost" {
		doubts = append(doubts, "It listens on "+c.Listen+" only, where no other machine can reach it: use --listen 0.0.0.0:"+port+" unless the whole colony is on this machine.")
	}
	if _, asked := c.askedAddress(); !asked && v.likeliest(nil).IsLoopback() {
		doubts = append(doubts, "No address was found at which others reach this machine: set one with --advertise HOST:PORT.")
	}
	if c.Advertise == "" {
		return doubts
	}
	list := resolve(ctx, c.Advertise)
	if len(list) == 0 {
		return append(doubts, "The host of --advertise "+c.Advertise+" has no address as far as this machine can tell: the others must be able to resolve it.")
	}
	for _, ip := range list {
		if v.has(ip) || ip.IsLoopback() { // all of 127.0.0.0/8 is here
			return doubts
		}
	}
	return append(doubts, "This machine has no address "+list[0].String()+" (--advertise "+c.Advertise+"): the others reach it only if a router passes that port on to it.")
}

// carrierNAT is the range of providers' NAT, which netip does not count as private.
var carrierNAT = netip.MustParsePrefix("100.64.0.0/10")

// SeemsBehindNAT reports whether this node has detected a private address, while the member at peer
// has only public ones.
func (c *Config) SeemsBehindNAT(ctx context.Context, peer string) bool {
	private := func(ip netip.Addr) bool { return ip.IsPrivate() || carrierNAT.Contains(ip) }
	own, noAddress := netip.ParseAddrPort(c.Address())
	peer, noPeer := ParseAddress(peer, DefaultPort)
	if c.Advertise != "" || noAddress != nil || noPeer != nil || !private(own.Addr()) {
		return false
	}
	theirs := resolve(ctx, peer)
	return len(theirs) > 0 && !slices.ContainsFunc(theirs, func(ip netip.Addr) bool { return private(ip) || !ip.IsGlobalUnicast() })
}

// resolveAdvertise lets the file say what the flag may. faults reports what remains wrong.
func (c *Config) resolveAdvertise() {
	port := DefaultPort
	if _, fault := hostPort(c.Listen); fault == "" {
		_, port, _ = net.SplitHostPort(c.Listen)
	}
	if advertise, err := ParseAdvertise(c.Advertise, port); err == nil && c.Advertise != seen {
		c.Advertise = advertise
	}
}

// seen is a word for the flag of join, and no host.
const seen = "seen"

// ParseAdvertise is ParseAddress for the setting advertise, which may also be honeyant.NAT.
func ParseAdvertise(text, port string) (string, error) {
	if strings.EqualFold(strings.TrimSpace(text), honeyant.NAT) {
		return honeyant.NAT, nil
	}
	return ParseAddress(text, port)
}

// ParseAddress normalises user input to host:port. It accepts a host with or without a port, an
// IPv6 address with or without brackets, or a URL. Errors: Invalid.
func ParseAddress(text, port string) (string, error) {
	at := strings.TrimSpace(text)
	if _, rest, ok := strings.Cut(at, "://"); ok {
		at, _, _ = strings.Cut(rest, "/")
	}
	if ip, err := netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(at, "["), "]")); err == nil {
		at = net.JoinHostPort(ip.String(), port)
	} else if !strings.Contains(at, ":") && strings.Trim(at, "0123456789") != "" {
		at = net.JoinHostPort(at, port)
	}
	if _, fault := hostPort(at); fault != "" {
		return "", honeyant.E("config.ParseAddress", honeyant.Invalid, text, errors.New(fault))
	}
	return at, nil
}
