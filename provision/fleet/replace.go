package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/human"
)

// findDead returns the node that Plan.Replace names, before anything is changed. It returns "" if
// an earlier run has replaced it already.
func (f *fleet) findDead(ctx context.Context, first *host, name string) (node string, err error) {
	refuse := func(format string, args ...any) (string, error) {
		return "", honeyant.E("fleet", honeyant.NotPermitted, "", fmt.Errorf(format+". Nothing was changed", args...))
	}
	if name == "" {
		return "", nil
	}
	if first == nil {
		return refuse("--replace needs a living machine of the colony in the list")
	}
	var s api.Status
	err = first.until(ctx, settleTime, func() (err error) { // an election may be under way
		s, err = first.status(ctx)
		if err == nil && s.Leader == "" {
			return errNoLeader
		}
		return err
	})
	if errors.Is(err, errNoLeader) {
		return refuse("%s reaches no metadata leader, so no machine can join or be removed. Start the others. "+
			"If they will not return, promote a survivor first: see honeyant help failures", first.name)
	}
	if err != nil {
		return "", err
	}
	// A machine that was installed again has the name of the dead one.
	named := slices.DeleteFunc(s.Nodes, func(n api.NodeStatus) bool { return n.ID != name && n.Name != name })
	dead := slices.DeleteFunc(slices.Clone(named), func(n api.NodeStatus) bool { return n.State == "up" })
	switch {
	case len(dead) == 1:
		return dead[0].ID, nil
	case len(dead) > 1:
		return refuse("%s and %s are both called %s: name one of them", dead[0].ID, dead[1].ID, name)
	case !slices.ContainsFunc(f.hosts, func(h *host) bool { return !h.member }):
		f.say(nil, "No dead machine is called %s, so none is removed.", name)
		return "", nil
	case len(named) > 0:
		return refuse("%s is up. To retire a machine that runs, use honeyant down", name)
	}
	return refuse("the colony has no machine %s; honeyant node ls lists them", name)
}

// removeDead locks a dead node out. The leader refuses if that node has the last copy of anything.
func (f *fleet) removeDead(ctx context.Context, first *host, node string) error {
	machine := node
	err := first.until(ctx, joinTime, func() error {
		s, err := first.status(ctx)
		i := slices.IndexFunc(s.Nodes, func(n api.NodeStatus) bool { return n.ID == node })
		if err != nil || i < 0 {
			return err
		}
		machine = human.Machine(node, s.Nodes[i].Name)
		if s.Nodes[i].State == "up" {
			return final{errors.New("it has come back")}
		}
		_, err = first.do(ctx, call{words: []string{"present", "node", "remove", node, "--yes"}})
		return unlessUnanswered(err)
	})
	if err != nil {
		return fmt.Errorf("the new machines have joined, but %s was not removed: %w", machine, err)
	}
	f.say(nil, "%s is locked out permanently. The others copy its data again.", machine)
	return nil
}
