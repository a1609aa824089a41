package fleet

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant/internal/rpc"
)

// This file is `honeyant probe`, which Up runs on the machines to see who reaches whom.

const (
	knockTime  = 4 * time.Second // allows for two lost packets
	answerTime = time.Minute     // in case Up is gone, and ssh does not notice
	listening  = "listening"     // the line with which Answer says that the port is open
)

// Target is a machine that Knock tries to reach.
type Target struct {
	Word      string   `json:"word"`   // what its Answer says, or a member's colony and node
	Member    bool     `json:"member"` // its daemon has the port
	Addresses []string `json:"addresses"`
}

// Reach is the outcome for a Target.
type Reach struct {
	Reached bool `json:"reached"`
	// Translated means that the connection left a private subnet, so it may have passed a NAT.
	Translated bool `json:"translated"`
}

// Answer says a word to all who connect to address, until input ends.
func Answer(ctx context.Context, address, word string, input io.Reader, output io.Writer) error {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	context.AfterFunc(ctx, func() { l.Close() })
	go func() {
		_, _ = io.Copy(io.Discard, input) // an error is an end too
		cancel()
	}()
	fmt.Fprintln(output, listening)
	for {
		conn, err := l.Accept()
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		fmt.Fprintln(conn, word)
		conn.Close()
	}
}

// Knock tries all addresses of all targets at once.
func Knock(ctx context.Context, targets []Target) []Reach {
	found := make([]Reach, len(targets))
	var all sync.WaitGroup
	for i, t := range targets {
		ctx, cancel := context.WithTimeout(ctx, knockTime)
		defer cancel()
		var first sync.Once
		for _, address := range t.Addresses {
			all.Go(func() {
				if r := t.knock(ctx, address); r.Reached {
					first.Do(func() { found[i] = r })
					cancel()
				}
			})
		}
	}
	all.Wait()
	return found
}

// knock checks who answers, since two homes may use the same private addresses.
func (t *Target) knock(ctx context.Context, address string) Reach {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return Reach{}
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	word := ""
	if t.Member {
		cluster, node, _ := rpc.Who(ctx, address) // an error gives another word
		word = memberWord(cluster, node.String())
	} else if line := bufio.NewScanner(conn); line.Scan() {
		word = line.Text()
	}
	var subnets []netip.Prefix
	own, _ := net.InterfaceAddrs() // without them, no other machine counts as near
	for _, a := range own {
		if subnet, err := netip.ParsePrefix(a.String()); err == nil {
			subnets = append(subnets, subnet)
		}
	}
	host := func(a net.Addr) netip.Addr { return a.(*net.TCPAddr).AddrPort().Addr().Unmap() }
	return Reach{Reached: word == t.Word, Translated: translated(host(conn.LocalAddr()), host(conn.RemoteAddr()), subnets)}
}

func memberWord(cluster, node string) string { return cluster + "/" + node }

// translated reports whether a connection leads from a private address out of this machine's
// subnets, and not through Tailscale, which gives each machine a subnet of its own.
func translated(from, to netip.Addr, subnets []netip.Prefix) bool {
	near := slices.ContainsFunc(subnets, func(p netip.Prefix) bool { return p.Contains(to) })
	return !near && (from.IsPrivate() || carrierNAT.Contains(from) && !carrierNAT.Contains(to))
}
