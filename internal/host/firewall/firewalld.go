// This file opens ports in firewalld, both at run time and for the next boot. It never reloads,
// which would drop others' run-time rules. Containers need no rule, since Docker's zone accepts
// everything.

package firewall

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

type firewalld struct{ run runner }

func (firewalld) name() string { return "firewalld" }

func (firewalld) rule(n Need) string { return fmt.Sprintf("%d/tcp", n.Port) }

func (f firewalld) open(ctx context.Context, rule string) error {
	return f.change(ctx, "--add-port="+rule)
}

func (f firewalld) close(ctx context.Context, rule string) error {
	return f.change(ctx, "--remove-port="+rule)
}

func (f firewalld) change(ctx context.Context, flag string) error {
	if _, err := f.run(ctx, "firewall-cmd", flag); err != nil {
		return err
	}
	_, err := f.run(ctx, "firewall-cmd", "--permanent", flag)
	return err
}

func (f firewalld) look(ctx context.Context) (func(Need) State, error) {
	if _, err := f.run(ctx, "firewall-cmd", "--state"); err != nil {
		return nil, nil // it is off, or not installed
	}
	zone, err := f.run(ctx, "firewall-cmd", "--list-all")
	if err != nil {
		return nil, err
	}
	stored, err := f.run(ctx, "firewall-cmd", "--permanent", "--list-all")
	if err != nil {
		return nil, err
	}
	return func(n Need) State {
		state := firewalldState(zone, n)
		if state == Closed && firewalldState(stored, n) != Closed {
			return Limited // the owner's rule waits for a reload
		}
		return state
	}, nil
}

var (
	firewalldServices = map[string]int{"http": 80, "https": 443}

	firewalldList = lazyregexp.New(`(?m)^\s*(?:services|ports):(.*)`)
	// firewalldRich has the port or the service of a rich rule.
	firewalldRich = lazyregexp.New(`(?:port port="([^"]+)" protocol="tcp"|service name="([^"]+)")`)
)

// firewalldState judges by the output of `firewall-cmd --list-all`, which shows the default zone.
func firewalldState(zone string, n Need) State {
	if n.Bridge != "" || strings.Contains(zone, "target: ACCEPT") {
		return Open
	}
	names := func(word string) bool { return hasPort(word, n.Port) || firewalldServices[word] == n.Port }
	for _, m := range firewalldList.FindAllStringSubmatch(zone, -1) {
		if slices.ContainsFunc(strings.Fields(m[1]), names) {
			return Open
		}
	}
	for _, m := range firewalldRich.FindAllStringSubmatch(zone, -1) {
		if slices.ContainsFunc(m[1:], names) {
			return Limited
		}
	}
	return Closed
}
