// This file advises on restored units that name another machine's address. No printed command
// installs such a unit without a look at it.

package noderestore

import (
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/daemon/setup"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// adviseUnit lists the step that brings a unit back. name is that of its stored file.
func (r *Restorer) adviseUnit(name, unit string) {
	copied := filepath.Join(r.Copies, name)
	what := "Install the program and the user of the service " + unit + ", and start it."
	line := setup.Line("install", "-m", "644", copied, r.Places.Units) + " && " + setup.Line("systemctl", "enable", "--now", "--", unit)
	if foreign := foreignAddresses(string(r.Files[name])); len(foreign) > 0 {
		what += " It names " + strings.Join(foreign, " and ") + ", which this machine does not have: replace the old machine's address," +
			" also in the proxies of other machines. `honeyant service add` needs no addresses."
		line = "${EDITOR:-vi} " + setup.Line(copied) + " && " + line
	}
	r.again(what, line)
}

var addressLike = lazyregexp.New(`\d+(\.\d+){3}|[[:xdigit:]]*(:[[:xdigit:]]*){2,}`)

// foreignAddresses returns the IP addresses in a text that are not this machine's.
func foreignAddresses(text string) (all []string) {
	own, _ := net.InterfaceAddrs() // in doubt, all are foreign
	for _, word := range addressLike.FindAllString(text, -1) {
		address, err := netip.ParseAddr(word)
		if err != nil || address.IsLoopback() || address.IsUnspecified() || slices.Contains(all, word) {
			continue
		}
		same := func(a net.Addr) bool { return strings.HasPrefix(a.String(), address.String()+"/") }
		if !slices.ContainsFunc(own, same) {
			all = append(all, word)
		}
	}
	return all
}
