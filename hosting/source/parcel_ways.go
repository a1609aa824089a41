// This file passes the receiver's question of how to run a new application to the person's
// terminal. A receiver that asks has changed nothing, so the sender starts again.

package source

import (
	"encoding/json"
	"fmt"
	"strings"
)

const (
	// namesWays follows the greeting of a receiver that knows Request.MayChoose and Checkout.Start.
	namesWays  = " ways"
	waysPrefix = "honeyant-parcel ways "
)

// TellWays is the receiver's last word to a sender that may choose.
func (r *Receiver) TellWays(ways []Way) {
	list, _ := json.Marshal(ways) // texts cannot fail
	fmt.Fprintf(r.to, "%s%s\n", waysPrefix, list)
}

// takeWays reports whether a line of the receiver is that of TellWays.
func (s *Sender) takeWays(line string) bool {
	list, found := strings.CutPrefix(line, waysPrefix)
	return found && json.Unmarshal([]byte(list), &s.Ways) == nil
}

// omitWays leaves out what an older receiver would refuse, although no person has asked for it.
func (r *Request) omitWays() {
	r.MayChoose, r.Checkout.Start = false, ""
	r.Checkout.Dockerfile, r.Checkout.DockerIgnore = nil, nil
}
