package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/loss"
	"github.com/honeyant/honeyant/internal/parse"
)

const (
	drainTime = 24 * time.Hour  // for a whole machine
	stuckTime = 2 * time.Minute // for which a drain may move nothing
)

// departure is a machine that leaves a colony that goes on.
type departure struct {
	fleet *fleet
	*host
	force     bool
	hasStores bool
}

// leave drains the machine, and has the colony remove it.
func (d *departure) leave(ctx context.Context) (err error) {
	var show struct {
		Stores    []api.StoreStatus
		LocalData string `json:"local_data"`
	}
	err = d.until(ctx, joinTime, func() error { // the one before may have led
		return d.ask(ctx, &show, call{words: []string{"present", "node", "show", d.node, "--json"}})
	})
	if err == nil && show.LocalData != "" {
		err = d.giveUpLocalData(parse.Clean(show.LocalData))
	}
	if err != nil {
		return err
	}
	d.hasStores = len(show.Stores) > 0
	defer func() {
		if err != nil && d.hasStores { // if this fails too, it stays empty, which costs nothing but room
			_, _ = d.do(context.WithoutCancel(ctx), call{words: []string{"present", "node", "drain", d.node, "--undo"}})
		}
	}()
	var unmoved error
	if d.hasStores {
		d.say("copying its data to the other machines")
		unmoved = d.watchDrain(ctx)
	}
	if unmoved == nil {
		err = d.awaitSpare(ctx)
	} else if err = unmoved; d.force && ctx.Err() == nil && !errors.Is(err, honeyant.Unavailable) {
		err = d.skipDrain(ctx, unmoved)
	}
	if err != nil {
		return fmt.Errorf("%w\nIt stays in the colony as it was", err)
	}
	if err := d.unmount(ctx); err != nil {
		return err
	}
	d.say("leaves the colony")
	if err := d.lockOut(ctx, unmoved == nil); err != nil {
		return fmt.Errorf("%w\nIt stays in the colony; honeyant up mounts that there again, and its --allow brings sites and services back", err)
	}
	for _, store := range show.Stores {
		if store.Path != "" && !strings.HasPrefix(store.Path, nodeDir) {
			d.say(store.Path + " was left in place; the colony does not need it, and it can be deleted")
		}
	}
	return nil
}

// giveUpLocalData needs force, since a yes to the departure does not name that loss.
func (d *departure) giveUpLocalData(what string) error {
	if d.force {
		return d.fleet.agree(what)
	}
	return loss.Person{Say: func(text string) { d.say(text) }}.Accept(loss.Loss{What: what, Flag: "--force"})
}

func (d *departure) unmount(ctx context.Context) error {
	s, err := d.status(ctx)
	if err == nil {
		err = d.withdraw(ctx)
	}
	if err == nil {
		err = d.fleet.stopGateway(ctx, d.host)
	}
	for _, path := range mountPoints(&s) {
		if err == nil {
			_, err = d.do(ctx, call{words: []string{"present", "umount", path}})
		}
	}
	return err
}

// skipDrain lets a machine go with data on it. The leader then refuses if that is the last copy of
// something, but it counts the copies on machines that are down.
func (d *departure) skipDrain(ctx context.Context, unmoved error) error {
	s, err := d.status(ctx)
	if err != nil {
		return errors.Join(unmoved, err)
	}
	for _, n := range s.Nodes {
		if n.ID != s.Self && !neverServes(n) && (isDown(n) || n.Fault != "") {
			return fmt.Errorf("%w\n%s (%s) may have the only other copy of some files, and is down or unfit. Start it, or if it is gone for good: honeyant node remove %[2]s", unmoved, n.ID, n.Name)
		}
	}
	return d.fleet.agree(fmt.Sprintf("The data of %s was not all copied: %s\nIt leaves only if each file has a copy elsewhere. Some files then have fewer copies.", d.name, honeyant.Plain(unmoved)))
}

// awaitSpare waits until the colony can do without a machine that holds no data any more.
func (d *departure) awaitSpare(ctx context.Context) error {
	limit, need := wholeTime, ""
	if d.force {
		limit = settleTime
	}
	err := d.until(ctx, limit, func() error {
		s, err := d.status(ctx)
		if need = ""; err != nil {
			return err
		}
		var lasting bool
		if need, lasting = needs(&s); need == "" {
			return nil
		}
		if err = errors.New("the colony may still need this machine. " + need); lasting {
			return final{err}
		}
		return err
	})
	switch {
	case err == nil, need == "", ctx.Err() != nil:
		return err
	case d.force:
		return d.fleet.agree(fmt.Sprintf("The data of %s is on the other machines, but the colony is weaker without it. %s", d.name, need))
	}
	return fmt.Errorf("%w\nTo go on all the same, add --force", err)
}

// needs returns why the colony cannot spare the machine that gave the status, or "". lasting means
// that waiting does not help. Other findings, such as lost files, are the same without the machine.
func needs(s *api.Status) (why string, lasting bool) {
	if !s.Heal.Current {
		why = "It is still verifying the copies."
	}
	if len(s.Findings) == 0 && s.Health != "ok" { // in doubt, as with 0.1.0, the machine stays
		return strings.Join(s.Summary, " "), false
	}
	for _, one := range s.Findings {
		kind, _, _ := strings.Cut(one.Key, "/")
		text := strings.TrimSpace(one.Title + " " + one.Cause)
		switch {
		case one.Effect == "":
		case slices.Contains([]string{"copies", "room", "disks"}, kind):
			return text, true
		case strings.HasSuffix(one.Key, "/"+s.Self): // a fault of its own is a reason to leave
		case slices.Contains([]string{"", "outage", "node", "silent", "unfit", "failing", "metadata"}, kind), one.Key == "chunks/short":
			why = text
		}
	}
	return why, false
}

// lockOut has the colony remove a machine. With force, a drained one may go without that.
func (d *departure) lockOut(ctx context.Context, drained bool) error {
	var first time.Time // of the refusals, which pass while voters change
	err := d.until(ctx, joinTime, func() error {
		_, err := d.do(ctx, call{words: []string{"present", "node", "remove", d.node, "--yes"}}) // a leader hands over first
		if d.failsAsRemoved(ctx, err) {                                                          // the answer to the last try was lost
			return nil
		}
		if isRefusal(err) && first.IsZero() {
			first = time.Now()
		}
		if isRefusal(err) && time.Since(first) >= settleTime {
			return final{err}
		}
		return err
	})
	switch {
	case err == nil:
		return d.write(ctx, drainedFile)
	case !isRefusal(err):
		return err
	case !drained:
		return fmt.Errorf("%w\nIf it has the last copy of some files, add a machine, make room, or change their policy. To give them up, first run: honeyant node remove %s --force", err, d.node)
	case !d.force:
		return err
	}
	return d.overrideRefusal(ctx, err)
}

// overrideRefusal lets a drained machine go although the colony does not remove it. The refusal may
// be about a last copy, so the colony must prove once more that the machine holds no data.
func (d *departure) overrideRefusal(ctx context.Context, refusal error) error {
	s, unknown := d.status(ctx)
	voters := slices.DeleteFunc(s.Nodes, func(n api.NodeStatus) bool { return !n.Voter })
	if unknown != nil || s.Leader == "" || len(voters) < enoughToFailOver && slices.ContainsFunc(voters, func(n api.NodeStatus) bool { return n.ID == s.Self }) {
		return refusal // an only voter may have changes that its mirror lacks
	}
	if d.hasStores {
		if err := d.watchDrain(ctx); err != nil {
			return errors.Join(refusal, err)
		}
	}
	return d.fleet.agree(fmt.Sprintf("The colony does not remove %s: %s.\nIts data is on the other machines, but the colony STOPS without it until that is mended. Then run: honeyant node remove %s",
		d.name, honeyant.Plain(refusal), d.node))
}

func isRefusal(err error) bool {
	exit := new(exitError)
	return errors.As(err, &exit) && exit.code == refused
}

// watchDrain reports a drain's progress, and gives up when it stalls.
func (d *departure) watchDrain(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var last atomic.Value
	last.Store("")
	stuck := time.AfterFunc(stuckTime, func() {
		cancel(fmt.Errorf("the drain has stalled. Add a machine, make room, or keep fewer copies (honeyant policy set PATH copies=1). Last progress: %s", last.Load()))
	})
	defer stuck.Stop()
	_, err := d.do(ctx, call{words: []string{"present", "node", "drain", d.node, "--yes"}, limit: drainTime, each: func(line string) {
		stuck.Reset(stuckTime)
		last.Store(line)
		d.say(line)
	}})
	if why := context.Cause(ctx); why != nil && !errors.Is(why, context.Canceled) {
		return why
	}
	return err
}
