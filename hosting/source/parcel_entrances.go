// This file passes the gateways' addresses to the sender, which tests them from outside any
// provider's firewall. Only a sender that has asked gets that line, and the person never sees it.

package source

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/netip"
)

const (
	// namesEntrances follows the greeting of a receiver that knows Request.WantsEntrances.
	namesEntrances  = " entrances"
	entrancesPrefix = "honeyant-parcel entrances "
)

// Entrance is a port of a gateway that visitors must reach.
type Entrance struct {
	Machine string         `json:"machine"`
	Address netip.AddrPort `json:"address"`
	Site    string         `json:"site"` // a name that is served there, which tells the protocol
}

// TellEntrances is the receiver's last word to the sender.
func (r *Receiver) TellEntrances(all []Entrance) {
	if r.Request.WantsEntrances && len(all) > 0 {
		list, _ := json.Marshal(all) // texts and addresses cannot fail
		fmt.Fprintf(r.to, "%s%s\n", entrancesPrefix, list)
	}
}

// awaitEntrances passes the receiver's output on until that line, or until its end.
func (s *Sender) awaitEntrances(lines *bufio.Reader) {
	list, found := s.await(lines, entrancesPrefix)
	if found && json.Unmarshal([]byte(list), &s.Entrances) != nil {
		s.Entrances = nil
	}
}
