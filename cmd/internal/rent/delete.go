package rent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/loss"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/provision/cloud"
)

const (
	whoTime  = 5 * time.Second // for a machine to say that it is a node
	goneTime = 3 * time.Minute // for the provider to delete
)

// Delete drains machines and gives them back. It waits so long for a colony that is stalled.
func (d Desk) Delete(ctx context.Context, provider string, names []string, wait time.Duration) error {
	providers, err := accounts(ctx, provider)
	if err != nil {
		return err
	}
	machines, err := rented(ctx, providers)
	if err != nil {
		return err
	}
	members, err := findColony(ctx, d)
	if err != nil {
		return fmt.Errorf("cannot tell whether the machine holds colony data, so nothing is deleted: %w", err)
	}
	var ends []deletion
	plan := ""
	for _, name := range names {
		e, err := newEnding(ctx, name, machines, members)
		if err != nil {
			return err
		}
		e.wait = wait
		e.provider = providers[slices.IndexFunc(providers, func(p cloud.Provider) bool { return p.Name() == e.vm.Provider })]
		ends = append(ends, e)
		plan += e.String() + "\n"
		if e.node == "" {
			continue
		}
		if warning := d.Warning(ctx, api.NodeChange{Node: e.node, Remove: true}); warning != "" {
			plan += warning + "\n"
		}
	}
	if err := d.Confirm(plan + "Their disks cannot be recovered."); err != nil {
		return err
	}
	for _, e := range ends {
		if err := e.run(ctx, d); err != nil {
			return err
		}
	}
	return nil
}

// deletion is a machine that is to be given back.
type deletion struct {
	vm       cloud.VM
	node     string // of this colony; "": none
	down     bool   // that node is
	left     bool   // it was one, or may have been
	blind    bool   // there is no colony here that could know it
	lost     string // nodes that are on none of the machines, and might be on this one
	provider cloud.Provider
	wait     time.Duration
}

// newEnding finds a machine by name or ID, and whether it is a node, which it is also asked itself.
func newEnding(ctx context.Context, name string, machines []cloud.VM, members *colony) (deletion, error) {
	var found []cloud.VM
	for _, m := range machines {
		if m.Name == name || m.ID == name || m.Region+"/"+m.Name == name {
			found = append(found, m)
		}
	}
	switch {
	case len(found) == 0:
		return deletion{}, command.Usagef("no rented machine is named %s; honeyant vm ls lists them", name)
	case len(found) > 1:
		var all []string
		for _, m := range found {
			all = append(all, fmt.Sprintf("%s/%s (ID %s)", m.Region, m.Name, m.ID))
		}
		return deletion{}, command.Usagef("%d machines are called %s; choose one: %s", len(found), name, strings.Join(all, ", "))
	}
	e := deletion{vm: found[0], blind: members == nil}
	if of := e.vm.Colony; of != "" && (members == nil || members.Cluster != of) {
		return deletion{}, command.Usagef("%s was made for another colony (%.8s) and may hold the last copy of some data; delete it "+
			"from that colony, or in the provider's console if the colony is gone", e.vm.Name, of)
	}
	port := config.DefaultPort
	n, ok := members.nodeOf(e.vm)
	if ok {
		e.node, e.down = n.ID, n.State != honeyant.NodeUp.String()
		if _, p, err := net.SplitHostPort(n.Address); err == nil {
			port = p
		}
	}
	if e.vm.State == cloud.Running {
		cluster, id, ok := identify(ctx, e.vm, port)
		switch {
		case !ok: // no node, or closed to this machine: what the colony knows has to do
		case members == nil || cluster != members.Cluster:
			return deletion{}, command.Usagef("%s is %s of another colony (%.8s) and may hold the last copy of some data; remove it from "+
				"that colony, or stop honeyant on it first", e.vm.Name, id, cluster)
		case slices.ContainsFunc(members.Nodes, func(n api.NodeStatus) bool { return n.ID == id.String() }):
			e.node, e.down = id.String(), false
		default:
			e.node, e.left = "", true
		}
	}
	if members != nil && e.node == members.Self && e.node != "" {
		return deletion{}, command.Usagef("%s is this machine; run the command on another member", e.vm.Name)
	}
	e.left = e.left || e.node == "" && e.vm.Colony != ""
	if members != nil && e.node == "" && !e.left {
		e.lost = members.lost(machines)
	}
	return e, nil
}

// lost names the nodes, but for the one here, that are on none of these machines as far as can be
// told.
func (c *colony) lost(machines []cloud.VM) string {
	var names []string
	for _, n := range c.Nodes {
		here := func(m cloud.VM) bool { one, ok := c.nodeOf(m); return ok && one.ID == n.ID }
		if n.ID != c.Self && !slices.ContainsFunc(machines, here) {
			names = append(names, fmt.Sprintf("%s (%s)", n.Name, n.Address))
		}
	}
	return strings.Join(names, ", ")
}

// identify asks a machine at all its addresses which node it is.
func identify(ctx context.Context, m cloud.VM, port string) (cluster string, node honeyant.NodeID, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, whoTime)
	defer cancel()
	var mu sync.Mutex // guards what is answered
	var asked sync.WaitGroup
	for _, a := range slices.Concat(m.Public, m.Private) {
		asked.Go(func() {
			if c, n, err := rpc.Who(ctx, net.JoinHostPort(a.String(), port)); err == nil {
				mu.Lock()
				defer mu.Unlock()
				cluster, node, ok = c, n, true
				cancel()
			}
		})
	}
	asked.Wait()
	return cluster, node, ok
}

func (e deletion) soFar() advice.Money { return cents(cloud.SoFar(e.vm, time.Now())) }

// String returns what will happen.
func (e deletion) String() string {
	what := fmt.Sprintf("%s (%s %s, %s old, about %s so far)", e.vm.Name, e.vm.Provider, e.vm.Region, human.About(time.Since(e.vm.Created)), e.soFar())
	switch {
	case e.blind:
		return what + " will be deleted. This machine is in no colony; if that one may hold colony data, run this on a member instead."
	case e.node == "" && e.lost != "":
		return what + " will be deleted. It seems not to be in the colony; be sure that it is not " + e.lost + "."
	case e.node == "":
		return what + " is not in the colony: it will be deleted."
	}
	if e.down {
		return fmt.Sprintf("%s is %s of the colony, and down. Unless it holds the last copy of some data, it will be "+
			"removed, and deleted once its copies are recreated.", what, e.node)
	}
	return fmt.Sprintf("%s is %s of the colony. Its data will be moved and verified, then it will be removed and deleted.", what, e.node)
}

// run drains, removes and deletes, and stops at the first of these that is not done.
func (e deletion) run(ctx context.Context, d Desk) error {
	if err := e.leave(ctx, d); err != nil {
		return fmt.Errorf("%s is not deleted and is still billed: %w", e.vm.Name, err)
	}
	if err := e.provider.Delete(ctx, e.vm); err != nil && !errors.Is(err, honeyant.NotExist) {
		return fmt.Errorf("%s may still exist and be billed; try again: %w", e.vm.Name, err)
	}
	wait, cancel := context.WithTimeout(ctx, goneTime)
	defer cancel()
	for {
		now, err := e.provider.Look(wait, e.vm)
		if errors.Is(err, honeyant.NotExist) || err == nil && now.State == cloud.Ending {
			break
		}
		select {
		case <-wait.Done():
			return fmt.Errorf("%s accepted the request to delete %s but still lists it; check honeyant vm ls", e.vm.Provider, e.vm.Name)
		case <-time.After(time.Second):
		}
	}
	if d.JSON {
		return command.PrintJSON(os.Stdout, map[string]any{"deleted": e.vm.Name, "node": e.node, "cost": e.soFar()})
	}
	fmt.Printf("%s is deleted. It cost about %s.\n", e.vm.Name, e.soFar())
	return nil
}

// leave takes the machine out of the colony: first its data, then itself. The colony must be whole
// before, or it may need the machine yet, and after, when its metadata have their copies elsewhere,
// too. A machine that is down cannot be emptied, and without it no colony is whole: it is removed
// at once, which is refused if it has the last copy of something.
func (e deletion) leave(ctx context.Context, d Desk) error {
	if e.left {
		return e.whole(ctx, d, "")
	}
	if e.node == "" {
		members, err := findColony(ctx, d)
		if err != nil {
			return err
		}
		n, ok := members.nodeOf(e.vm)
		if !ok {
			return nil
		}
		e.node = n.ID // it has joined since it was looked for
	}
	var show api.ShowReply
	if err := api.NodeShowMethod.Call(ctx, d.Client.Call, api.Target{Node: e.node}, &show); err != nil {
		return err
	}
	up := show.Node.State == honeyant.NodeUp.String()
	if show.LocalData != "" {
		removal := "honeyant node remove " + e.node
		if up {
			removal = "honeyant node drain " + e.node + " && " + removal
		}
		return loss.Loss{What: command.Clean(show.LocalData), Advice: "To give those data up, first run: " + removal}.Check()
	}
	if up && len(show.Stores) > 0 {
		if err := api.NodeDrainMethod.Call(ctx, d.Client.Call, api.DrainRequest{Node: e.node}, nil); err != nil {
			return err
		}
		if err := d.Drained(ctx, e.node, e.wait); err != nil {
			return err
		}
	}
	if up {
		if err := e.whole(ctx, d, ""); err != nil {
			return err
		}
	}
	err := e.until(ctx, func() (again bool, err error) {
		err = api.NodeRemoveMethod.Call(ctx, d.Client.Call, api.RemoveRequest{Node: e.node}, nil)
		return errors.Is(err, honeyant.Unavailable), err // a leader hands over first, and is removed by the next
	})
	if err != nil {
		return err
	}
	return e.whole(ctx, d, e.node)
}

// whole waits until the colony has all that it should, without a node if one is named.
func (e deletion) whole(ctx context.Context, d Desk, without string) error {
	return e.until(ctx, func() (again bool, err error) {
		var s api.Status
		if err := api.StatusMethod.Query(ctx, d.Client.Call, &s); err != nil {
			return true, err
		}
		if !s.Heal.Current {
			return true, command.Usagef("the colony is still counting its copies. Try again later")
		}
		if s.Whole() && !slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool { return n.ID == without }) {
			return false, nil
		}
		return true, command.Usagef("the colony is degraded. %s Try again when `honeyant status` shows no problems", strings.Join(s.Summary, " "))
	})
}

// until asks again for as long as a person wants to wait.
func (e deletion) until(ctx context.Context, ask func() (again bool, err error)) error {
	late := time.After(e.wait)
	for {
		again, err := ask()
		if err == nil || !again {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-late:
			return err
		case <-time.After(time.Second):
		}
	}
}
