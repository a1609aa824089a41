package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
)

// enoughToFailOver is how many machines a colony needs to elect a new leader by itself.
const enoughToFailOver = 3

// parting is what Down is going to do.
type parting struct {
	leave   []*host  // their data is copied, and the colony removes them
	abandon []*host  // they are only uninstalled
	costs   []string // what the person agrees to
	refusal []string // why it needs force
}

// survey finds out how each machine stands with its colony. It returns why some cannot be asked.
func (f *fleet) survey(ctx context.Context) (silent map[*host]error, err error) {
	f.each(func(h *host) error {
		if !h.member || h.drained {
			return nil
		}
		if err := h.wake(ctx); err != nil || h.removed || h.view.Leader != "" {
			return err
		}
		_ = h.until(ctx, settleTime, func() error { // an election must not pass for an outage
			s, err := h.status(ctx)
			if h.removed = h.failsAsRemoved(ctx, err); err == nil {
				h.view = s
			}
			if h.removed || h.view.Leader != "" {
				return nil
			}
			return errNoLeader
		})
		return nil
	})
	if ctx.Err() != nil {
		return nil, context.Canceled
	}
	silent = map[*host]error{}
	for _, h := range f.hosts {
		if h.err != nil && !errors.Is(h.err, honeyant.Unavailable) { // else the login fails
			silent[h], h.err = h.err, nil
		}
	}
	f.findRemoved()
	return silent, f.refused()
}

var errNoLeader = errors.New("the colony has no metadata leader")

// planDown sorts the machines, and says what their leaving costs.
func (f *fleet) planDown(silent map[*host]error) *parting {
	p := &parting{costs: []string{"These machines will leave their colony, and honeyant will be uninstalled: " + names(f.hosts)}}
	colonies, order := map[string][]*host{}, []string{}
	for _, h := range f.hosts {
		switch cluster := h.view.Cluster; {
		case !h.member || h.drained:
			p.abandon = append(p.abandon, h)
		case h.removed:
			p.force([]*host{h}, h.name+" was removed from its colony, and keeps its old data",
				"If it was removed with --force, that may be the only copy of some files. It will be DELETED.")
		case silent[h] != nil:
			p.force([]*host{h}, fmt.Sprintf("%s cannot hand over its data: %s", h.name, strings.TrimSuffix(honeyant.Plain(silent[h]), ".")),
				lostOnlyThere+" If the colony goes on, remove the machine there with honeyant node remove.")
		default:
			if colonies[cluster] == nil {
				order = append(order, cluster)
			}
			colonies[cluster] = append(colonies[cluster], h)
		}
		if h.aside {
			p.costs = append(p.costs, fmt.Sprintf("The old data that %s has set aside in %sremoved-* will be DELETED.", h.name, nodeDir))
		}
	}
	for _, cluster := range order {
		p.addColony(f.viewOf(cluster), colonies[cluster], func(n api.NodeStatus) bool {
			return slices.ContainsFunc(f.hosts, func(h *host) bool { return silent[h] != nil && isDown(n) && h.hostname == n.Name })
		})
	}
	// Relays go last: the others need them to leave.
	relays := slices.DeleteFunc(slices.Clone(p.leave), (*host).hidden)
	p.leave = append(slices.DeleteFunc(p.leave, func(h *host) bool { return !h.hidden() }), relays...)
	return p
}

const lostOnlyThere = "Files and changes that are only there will be LOST."

// force notes machines that cannot hand over their data, why, and what follows from that.
func (p *parting) force(hosts []*host, why, cost string) {
	p.abandon, p.refusal, p.costs = append(p.abandon, hosts...), append(p.refusal, why), append(p.costs, why+". "+cost)
}

// addColony adds the named machines of one colony. mute tells the other named nodes, which cannot
// be asked who they are.
func (p *parting) addColony(s *api.Status, named []*host, mute func(api.NodeStatus) bool) {
	all := slices.DeleteFunc(slices.Clone(s.Nodes), neverServes)
	stay := slices.DeleteFunc(slices.Clone(all), func(n api.NodeStatus) bool {
		return mute(n) || slices.ContainsFunc(named, func(h *host) bool { return h.view.Self == n.ID })
	})
	if len(stay) == 0 {
		are := map[bool]string{true: "is the last machine", false: "are the last machines"}[len(named) == 1]
		p.force(named, fmt.Sprintf("%s %s of the colony, so all files would be lost (to copy them out: honeyant help copying)", names(named), are),
			"The colony ends, and ALL ITS FILES WILL BE DELETED from these machines. Buckets stay as they are.")
		return
	}
	takers := slices.ContainsFunc(stay, func(n api.NodeStatus) bool { return n.State == "up" })
	var cut []*host
	for _, h := range named {
		if takers && h.view.Leader != "" {
			p.leave = append(p.leave, h)
		} else {
			cut = append(cut, h)
		}
	}
	if len(cut) > 0 {
		why := "it reaches no metadata leader"
		if !takers {
			why = "the other machines are down"
		}
		p.force(cut, fmt.Sprintf("The data of %s cannot be copied, because %s", names(cut), why), lostOnlyThere+" "+aftermath(cut, all, stay))
	}
	if cost := lossOfFailOver(all, stay); cost != "" {
		p.costs = append(p.costs, cost)
	}
	var leaving []string
	for _, h := range named {
		leaving = append(leaving, h.view.Self)
	}
	if cost := s.Stranded(leaving...); cost != "" {
		p.costs = append(p.costs, cost)
	}
	for _, h := range named {
		if slices.ContainsFunc(all, func(n api.NodeStatus) bool { return n.ID == h.view.Self && n.Far }) {
			p.costs = append(p.costs, fmt.Sprintf("%s is in a far zone. Any recovery points from before its drain will END. "+
				"To keep them, see honeyant help far-copies#replace-a-far-machine", h.name))
		}
	}
}

// aftermath says what the machines that stay need once others are gone without their consent.
func aftermath(cut []*host, all, stay []api.NodeStatus) string {
	voters := func(nodes []api.NodeStatus) int {
		return len(slices.DeleteFunc(slices.Clone(nodes), func(n api.NodeStatus) bool { return !n.Voter }))
	}
	var remove []string
	for _, h := range cut {
		remove = append(remove, "honeyant node remove "+h.view.Self)
	}
	then := "The colony is not told. Once it has a leader, run: " + strings.Join(remove, "; ")
	if voters(stay) <= voters(all)/2 {
		return "The other machines cannot elect a leader any more: to go on with them, see honeyant help dead. " + then
	}
	return then
}

// lossOfFailOver says what a colony of these nodes no longer survives when only some stay.
func lossOfFailOver(all, stay []api.NodeStatus) string {
	near := func(nodes []api.NodeStatus) int {
		return len(slices.DeleteFunc(slices.Clone(nodes), func(n api.NodeStatus) bool { return n.Far }))
	}
	var said []string
	before, after := near(all), near(stay)
	if before >= enoughToFailOver && after < enoughToFailOver {
		said = append(said, "This ends fail-over, which needs three machines: if the leader fails, the colony and its services stop until you act.")
	}
	if before > 1 && after == 1 {
		said = append(said, "One machine remains, so no other has a current copy of its files.")
	}
	return strings.Join(said, " ")
}
