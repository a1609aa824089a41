// This file opens ports in ufw. It reads the rules first, since ufw would replace an existing one,
// even a denial. Each added rule has a comment, and is deleted only while it still has that.

package firewall

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

type ufw struct{ run runner }

func (ufw) name() string { return "ufw" }

func (ufw) rule(n Need) string {
	if n.Bridge != "" {
		return fmt.Sprintf("in on %s to %s proto tcp comment honeyant", n.Bridge, ContainerHost)
	}
	return fmt.Sprintf("%d/tcp comment honeyant", n.Port)
}

func (u ufw) open(ctx context.Context, rule string) error {
	_, err := u.run(ctx, "ufw", strings.Fields("allow "+rule)...)
	return err
}

func (u ufw) close(ctx context.Context, rule string) error {
	_, err := u.run(ctx, "ufw", strings.Fields("delete allow "+rule)...)
	return err
}

func (u ufw) look(ctx context.Context) (func(Need) State, error) {
	status, err := u.run(ctx, "ufw", "status", "verbose")
	if isMissing(err) || err != nil && !ufwIsEnabled() {
		return nil, nil // it also fails where it is off and the kernel has no iptables
	}
	if err != nil || !strings.Contains(status, "Status: active") {
		return nil, err
	}
	return func(n Need) State { return ufwState(status, n) }, nil
}

var ufwEnabled = lazyregexp.New(`(?mi)^ENABLED=["']?yes`)

func ufwIsEnabled() bool {
	text, _ := os.ReadFile("/etc/ufw/ufw.conf") // without it, ufw does not start
	return ufwEnabled.Match(text)
}

var (
	// ufwLine has the target, the action and the source of a rule for incoming connections.
	ufwLine = lazyregexp.New(`(?m)^([^#\n]+?) +(ALLOW|LIMIT|DENY|REJECT) IN +([^#\n]*)`)
	// ufwRemark is a profile's name, the mark of IPv6, or a level of logging.
	ufwRemark = lazyregexp.New(` *\(.*\)`)
)

// ufwState judges by the output of `ufw status verbose`, in which the first match wins.
func ufwState(status string, n Need) State {
	state := Closed
	if strings.Contains(status, "allow (incoming)") {
		state = Open
	}
	for _, m := range ufwLine.FindAllStringSubmatch(status, -1) {
		to := strings.Fields(ufwRemark.ReplaceAllString(m[1], ""))
		from := strings.TrimSpace(ufwRemark.ReplaceAllString(m[3], ""))
		admits := m[2] == "ALLOW" || m[2] == "LIMIT"
		named := ufwNames(to, n)
		if !admits && from == "Anywhere" && (named || slices.Equal(to, []string{"Anywhere"})) {
			return Limited // a rule that is added after it would not get its turn
		}
		if !named {
			continue
		}
		everybody := from == "Anywhere" && (len(to) == 1 || n.Bridge != "")
		switch {
		case everybody && admits:
			return Open
		case admits && state == Closed:
			state = Limited
		}
	}
	return state
}

// ufwNames reports whether the words of a rule's target, such as "10.0.0.1 80,443/tcp on eth0",
// name a need.
func ufwNames(to []string, n Need) bool {
	if n.Bridge != "" {
		return slices.Equal(to, []string{ContainerHost + "/tcp", "on", n.Bridge}) ||
			slices.Equal(to, []string{ContainerHost, "on", n.Bridge})
	}
	return slices.ContainsFunc(to, func(word string) bool { return hasPort(word, n.Port) })
}

// hasPort reads lists such as 80, 80,443/tcp, 1:1024/tcp and 1-1024/tcp.
func hasPort(list string, port int) bool {
	if strings.HasSuffix(list, "/udp") {
		return false
	}
	for part := range strings.SplitSeq(strings.TrimSuffix(list, "/tcp"), ",") {
		first, last, isRange := strings.Cut(strings.Replace(part, "-", ":", 1), ":")
		if !isRange {
			last = first
		}
		low, err := strconv.Atoi(first)
		high, _ := strconv.Atoi(last) // then the range is empty
		if err == nil && low <= port && port <= high {
			return true
		}
	}
	return false
}
