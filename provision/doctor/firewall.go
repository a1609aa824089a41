// The colony tests its sites from inside, where no firewall is in the way. So the machine's
// firewall is asked what it lets in. A finding is a note, since the owner may want it that way.

package doctor

import (
	"context"
	"os"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/host/firewall"
)

func checkFirewall(ctx context.Context, dir string) []Finding {
	allowed, _ := spec.LoadAllowedRoles(dir) // what cannot be read allows nothing
	needs := firewall.Needs(allowed.Sites, allowed.Services)
	if len(needs) == 0 || os.Geteuid() != 0 {
		return nil
	}
	verdicts, err := firewall.Here(dir).Look(ctx, needs)
	if err != nil {
		return []Finding{{Subject: "firewall", Level: Note, Text: "cannot tell what it lets in: " + err.Error()}}
	}
	return firewallFindings(verdicts)
}

func firewallFindings(verdicts []firewall.Verdict) (all []Finding) {
	var active []string
	for _, v := range verdicts {
		active = append(active, v.Firewall)
		f := Finding{Subject: "firewall", Level: Note, Text: v.Firewall + " does not let " + v.Need.String()}
		switch {
		case v.State == firewall.Open:
			continue
		case v.State == firewall.Limited:
			f.Text = v.Firewall + " lets " + v.Need.String() + " only as far as your own rules allow"
		case v.Need.Bridge != "":
			f.Text += ", where their databases are"
			f.Mend = "honeyant node allow services"
		default:
			f.Text += ", so visitors get no answer"
			f.Mend = "honeyant node allow sites"
		}
		all = append(all, f)
	}
	if len(all) == 0 && len(active) > 0 {
		return []Finding{{Subject: "firewall", Level: Good, Text: "all that this machine allows gets through " + strings.Join(slices.Compact(active), " and ")}}
	}
	return all
}
