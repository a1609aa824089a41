package alerts

import (
	"fmt"
	"time"
)

// Path is a pair of machines that one failure would part, or that is parted. From is behind NAT.
type Path struct {
	From, To string // "": there is no such pair
	Relay    string // the only one that can be counted on; "": none can
	Broken   bool
}

// relays is about machines behind NAT.
func (v *view) relays() {
	p := v.Weakest
	only := Finding{Key: "relay/only", Level: Notice, Shown: true,
		Do: "Add a second machine that stores and that all can reach: honeyant help nat"}
	switch {
	case p.Broken:
		v.add(Finding{Key: "relay/none", Level: Warning, Effect: Weaker, Hold: 30 * time.Second, Repeat: day, Over: "All machines reach each other again.",
			Title: fmt.Sprintf("%s and %s cannot reach each other.", p.From, p.To), Cause: p.From + " is behind NAT.",
			Do: "Check that the machines behind NAT can connect to the ports of all others."})
	case p.Relay != "":
		only.Title = p.Relay + " is the only relay."
		only.Cause = fmt.Sprintf("If it fails, %s and %s cannot reach each other.", p.From, p.To)
		v.add(only)
	case p.From != "":
		only.Title = fmt.Sprintf("%s and %s depend on a relay that is unfit, or only mounts.", p.From, p.To)
		only.Cause = "If it fails, they may not reach each other."
		v.add(only)
	}
}
