package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/config"
)

// Plan holds the options of Up.
type Plan struct {
	Mount    string // where the colony is to be seen on all of them; "": nowhere
	Capacity string // how much of its disk each shares, as `honeyant init --capacity` takes it
	Memory   string // likewise
	Key      string // the text of the disk key; "": no encryption
	DryRun   bool   // only look
	Gateway  bool   // also install honeyant-gateway
	Client   bool   // new machines only use files
	Replace  string // a dead node, which is removed once all machines are ready

	AllowSites    bool // the machines serve the colony's sites; that also installs the gateway
	AllowServices bool // they run its services
}

// stores reports whether new machines share their disks.
func (p *Plan) stores() bool {
	if p.Client {
		return false
	}
	size, err := config.ParseSize(p.Capacity)
	return p.Capacity == "" || err != nil || size > 0
}

const (
	joinTime  = 2 * time.Minute  // for all to be seen by the others
	voteTime  = 30 * time.Second // for the third of them to become a voter
	tokenLife = "1h"             // of the token with which they join

	refused    = 2 // the exit code of honeyant for what it does not know or do
	unanswered = 3 // and when it may answer later
)

// Up joins the machines into a new or existing colony, mounts it at plan.Mount on each, and returns
// its status. It skips steps that are already done. Errors: NotPermitted if nothing was changed.
func Up(ctx context.Context, o Options, plan Plan) (s api.Status, err error) {
	if err := checkConsent(plan); err != nil {
		return s, err
	}
	f, err := newFleet(o)
	if err != nil {
		return s, err
	}
	defer f.close()
	if err := f.look(ctx); err != nil {
		return s, err
	}
	if err := f.assignAddresses(o.Advertise); err != nil {
		return s, err
	}
	if err := f.unlock(ctx, plan); err != nil {
		return s, err
	}
	first, err := f.colony(ctx)
	if err != nil {
		return s, err
	}
	if err := errors.Join(f.checkEntry(first, plan), checkLevel(ctx, first, f.hosts)); err != nil {
		return s, honeyant.E("fleet", honeyant.NotPermitted, "", err)
	}
	dead, err := f.findDead(ctx, first, plan.Replace)
	if err != nil {
		return s, err
	}
	consent := &consent{fleet: f, dead: dead}
	if err := consent.examineDead(ctx, first); err != nil {
		return s, err
	}
	consent.assign(plan)
	if err := f.provide(ctx, func(h *host) bool { return !h.member && h.owner == "" }); err != nil {
		return s, err
	}
	f.each(func(h *host) error {
		if err := f.checkEncryption(ctx, h, first, plan); err != nil {
			return err
		}
		return f.examine(ctx, h)
	})
	f.each(func(h *host) error { return f.checkGateway(ctx, h, plan) })
	if bad := f.refused(); bad != nil || plan.DryRun {
		f.unstage(ctx)
		if bad == nil {
			f.tell(first, dead, plan)
		}
		return s, bad
	}
	f.each(func(h *host) error { return f.install(ctx, h, plan) })
	f.findNAT(ctx, first, plan)
	if first == nil {
		if first = f.founder(); first == nil {
			return s, errAllHidden
		}
		if first.err == nil {
			first.err = f.found(ctx, first, plan)
		}
		if first.err != nil {
			f.failed()
			return s, fmt.Errorf("%s could not create the colony. Fix the problem and run the command again", first.name)
		}
	}
	f.join(ctx, first, plan)
	f.remember(ctx, first)
	f.settle(ctx, first, plan)
	if plan.Mount != "" {
		f.each(func(h *host) error { return f.mount(ctx, h, plan.Mount) })
	}
	consent.notePublicAddresses(ctx)
	consent.compareAuthorities(ctx)
	f.each(func(h *host) error { return f.installGateway(ctx, h) })
	supplier{f}.supply(ctx, nil) // before a machine begins to serve
	f.each(func(h *host) error { return consent.give(ctx, h) })
	s, err = f.whole(ctx, first)
	consent.record(s.Cluster)
	if ctx.Err() != nil {
		return s, errors.New("interrupted; run the command again to resume")
	}
	if bad := f.failed(); len(bad) > 0 {
		return s, fmt.Errorf("%d of %d machines are ready. Fix the problem on %s, and run the command again to resume", len(f.hosts)-len(bad), len(f.hosts), strings.Join(bad, ", "))
	}
	if err == nil && dead != "" {
		if err := f.removeDead(ctx, first, dead); err != nil {
			return s, err
		}
	}
	if err != nil {
		return s, err
	}
	consent.tellLacks(ctx, first)
	return f.awaitVoters(ctx, first)
}

// colony starts installed daemons and returns a member for the others to join, or nil if there is
// no colony yet. Machines that were removed count as new ones from here on.
func (f *fleet) colony(ctx context.Context) (first *host, err error) {
	f.each(func(h *host) error {
		if !h.member {
			return nil
		}
		return h.wake(ctx)
	})
	f.findRemoved()
	// New machines enter through first, so it should reach the leader, and be reachable.
	better := func(h *host) bool {
		if h.isClient() != first.isClient() {
			return first.isClient()
		}
		led, firstLed := h.view.Leader != "", first.view.Leader != ""
		return led && !firstLed || led == firstLed && first.nat
	}
	for _, h := range f.hosts {
		switch {
		case h.removed:
			f.say(h, "was removed from its colony")
			h.member, h.node = false, ""
		case !h.member || h.err != nil:
		case first != nil && first.view.Cluster != h.view.Cluster:
			return nil, honeyant.E("fleet", honeyant.Conflict, "", fmt.Errorf("%s and %s are in different colonies; nothing was changed. Name the machines of one, or take one out with honeyant down", first.name, h.name))
		case first == nil, better(h):
			first = h
		}
	}
	if first == nil && f.o.Here {
		first, err = f.here(ctx)
	}
	for _, h := range f.hosts {
		if h.removed && first == nil {
			h.err = fmt.Errorf("to take it back, also name a machine of the colony. To begin anew, first run: honeyant down --force %s", h.name)
		}
	}
	return first, errors.Join(f.refused(), err)
}

// here returns this machine if it is in a colony. That colony is the default when no member is
// named.
func (f *fleet) here(ctx context.Context) (*host, error) {
	h := f.newHost("this machine", nil)
	err := h.look(ctx)
	if err == nil && !h.member {
		return nil, nil
	}
	if err == nil {
		h.view, err = h.status(ctx)
	}
	if err != nil {
		return nil, honeyant.E("fleet", honeyant.NotPermitted, "", fmt.Errorf("this machine may be in a colony, but its daemon cannot be asked: %w\nNothing was changed. Also name a machine of that colony, or create a new one from a machine that is in none", err))
	}
	f.say(nil, "They join the colony of this machine.")
	return h, nil
}

// examine copies the program to a new machine and runs `honeyant doctor` there.
func (f *fleet) examine(ctx context.Context, h *host) error {
	if h.member {
		return nil
	}
	word := "present"
	if p := f.programs[h.arch]; h.owner == "" && (p == nil || p.sum != h.sum) {
		f.say(h, "copying honeyant there")
		if err := f.stage(ctx, h); err != nil {
			return err
		}
		word = "staged"
	}
	var findings []struct{ Subject, Level, Text, Mend string }
	if err := h.ask(ctx, &findings, call{words: []string{word, "doctor", "--json"}}); err != nil {
		return fmt.Errorf("honeyant does not run there: %w", err)
	}
	var bad []string
	for _, one := range findings {
		// Without mounts it can still store. The old daemon of a removed machine fails most checks.
		if one.Level == "BAD" && one.Subject != "mounting" && (!h.removed || one.Subject == "disk") {
			bad = append(bad, strings.TrimSuffix(fmt.Sprintf("%s: %s (%s)", one.Subject, one.Text, one.Mend), " ()"))
		}
	}
	if len(bad) > 0 {
		return errors.New(strings.Join(bad, "; "))
	}
	return nil
}

// unstage deletes staged programs that are not needed, even on machines that failed.
func (f *fleet) unstage(ctx context.Context) {
	for _, h := range f.hosts {
		if h.staged {
			if _, err := h.do(ctx, call{words: []string{"unstage"}}); err != nil {
				f.say(h, "%s.new may be left there: %s", h.program, honeyant.Plain(err))
			}
		}
	}
}

// tell prints the plan of a dry run.
func (f *fleet) tell(first *host, dead string, plan Plan) {
	begin := first == nil
	for _, h := range f.hosts {
		switch {
		case h.member:
			f.say(h, "is in the colony")
		case h.removed:
			f.say(h, "would set its old data aside, and join again")
		case begin && !h.hidden():
			f.say(h, "would begin a colony")
			begin = false
		case plan.Client:
			f.say(h, "would join as a client")
		default:
			f.say(h, "would join")
		}
		if len(h.allow) > 0 {
			f.say(h, "would allow %s", strings.Join(h.allow, " and "))
		}
	}
	if dead != "" {
		f.say(nil, "%s would be removed for good.", dead)
	}
	if plan.Mount != "" {
		f.say(nil, "The colony would be mounted at %s on all of them. Nothing was changed.", plan.Mount)
	}
}

// install puts the key and the staged program in place, installs the service and opens the port.
func (f *fleet) install(ctx context.Context, h *host, plan Plan) error {
	if h.removed { // with the marker, join sets the old data aside
		if err := h.stop(ctx); err != nil {
			return err
		}
		if err := h.write(ctx, removedFile); err != nil {
			return err
		}
	}
	if plan.Key != "" && !h.member {
		if err := h.sendKey(ctx, keyFile, plan.Key); err != nil {
			return err
		}
	}
	if h.staged {
		if _, err := h.do(ctx, call{words: []string{"install"}}); err != nil {
			return err
		}
	}
	if h.unit == "" {
		if err := h.service(ctx); err != nil {
			return err
		}
	}
	opened, err := h.do(ctx, call{words: []string{"reach", h.port}})
	if err == nil && opened != "" {
		f.say(h, "%s", strings.TrimSpace(opened))
	}
	return err
}

// place returns the flags of init and join for a machine.
func (f *fleet) place(h *host, plan Plan) (args []string) {
	if plan.Capacity != "" {
		args = append(args, "--capacity", plan.Capacity)
	}
	if plan.Memory != "" {
		args = append(args, "--memory", plan.Memory)
	}
	if plan.Key != "" {
		args = append(args, "--key-file", keyFile)
	}
	if h.advertise != "" {
		args = append(args, "--advertise", h.advertise)
	}
	same := func(other *host) bool { return other != h && other.hostname == h.hostname }
	if name := withoutUser(h.name); slices.ContainsFunc(f.hosts, same) && config.LabelFault(name) == "" {
		args = append(args, "--name", name)
	}
	return args
}

// found creates a colony.
func (f *fleet) found(ctx context.Context, h *host, plan Plan) error {
	f.say(h, "begins the colony")
	if _, err := h.do(ctx, call{words: append([]string{"present", "init", "--json"}, f.place(h, plan)...)}); err != nil {
		return err
	}
	h.member, h.joined = true, true
	_, err := h.start(ctx, "start")
	return err
}

// join adds the machines that are in no colony, one after the other.
func (f *fleet) join(ctx context.Context, first *host, plan Plan) {
	missing := slices.DeleteFunc(slices.Clone(f.hosts), func(h *host) bool { return h.member || h.err != nil })
	if len(missing) == 0 {
		return
	}
	create := []string{"present", "token", "create", "--json", "--ttl", tokenLife, "--uses", fmt.Sprint(len(missing))}
	if plan.Client {
		create = append(create, "--client")
	}
	var made struct{ Join api.Join }
	err := first.until(ctx, joinTime, func() error { // it leads soon after its start
		err := first.ask(ctx, &made, call{words: create})
		if plan.Client && isRefusal(err) { // the colony is too old
			return final{err}
		}
		return err
	})
	doors := append([]string{made.Join.Address}, first.addresses(ctx, made.Join.Address)...)
	if first.advertise != "" && !slices.Contains(doors, first.advertise) {
		doors = slices.Insert(doors, 0, first.advertise)
	}
	for _, h := range missing {
		if err != nil {
			h.err = fmt.Errorf("cannot get a join token from %s: %w", first.name, err)
			continue
		}
		f.say(h, "joins")
		if h.err = f.enter(ctx, h, first, doors, made.Join.Token, plan); h.err == nil {
			h.member, h.joined = true, true
			h.client = plan.Client
			_, h.err = h.start(ctx, "start")
		}
		if h.removed && h.member {
			f.say(h, "its old data is in the directories removed-* in %s and in its stores. Delete them there once honeyant fsck finds all well", nodeDir)
		}
	}
}

// enter joins a machine through the first address of a member that answers, and moves that one to
// the front of doors.
func (f *fleet) enter(ctx context.Context, h, member *host, doors []string, token string, plan Plan) error {
	var cause error
	for i, door := range doors {
		words := append([]string{"present", "join", door, "--token", "-", "--json"}, f.place(h, plan)...)
		_, err := h.do(ctx, call{words: words, input: strings.NewReader(token)})
		if err == nil {
			doors[0], doors[i] = door, doors[0]
			return nil
		}
		// In another cloud, the same private address may be that of another colony.
		exit := new(exitError)
		if !errors.As(err, &exit) || exit.code != unanswered && !strings.Contains(exit.said, "not the one of the token") {
			return fmt.Errorf("it cannot join: %w", err)
		}
		if cause = cmp.Or(cause, err); i+1 < len(doors) {
			f.say(h, "does not reach %s at %s: trying %s", member.name, door, doors[i+1])
		}
	}
	return fmt.Errorf("it cannot join: %w\n%s", cause, portAdvice(member, doors))
}

// mount mounts the colony unless it is already mounted.
func (f *fleet) mount(ctx context.Context, h *host, path string) error {
	there, err := h.hasMount(ctx, path)
	if there || err != nil {
		return err
	}
	if !h.has(ctx, "/dev/fuse") {
		f.say(h, "only stores: it has no /dev/fuse, so nothing is mounted there")
		return nil
	}
	if _, err := h.do(ctx, call{words: []string{"place", path}}); err != nil {
		return err
	}
	err = h.until(ctx, joinTime, func() error {
		_, err := h.do(ctx, call{words: []string{"present", "mount", path}})
		return unlessUnanswered(err)
	})
	if err != nil { // a daemon that has just started may have restored the mount meanwhile
		if there, _ := h.hasMount(ctx, path); !there {
			return err
		}
	}
	f.say(h, "the colony is mounted at %s", path)
	return nil
}

func (h *host) hasMount(ctx context.Context, path string) (bool, error) {
	s, err := h.status(ctx)
	return slices.ContainsFunc(s.Mounts, func(m api.MountStatus) bool { return m.Path == path }), err
}

// has reports whether a file exists on the machine. If it cannot ask, the next step will say why.
func (h *host) has(ctx context.Context, path string) bool {
	_, err := h.do(ctx, call{words: []string{"there", path}})
	return !errors.As(err, new(*exitError))
}

// whole waits until the named machines are up, and checks that they reach the other members.
func (f *fleet) whole(ctx context.Context, first *host) (s api.Status, err error) {
	err = first.until(ctx, joinTime, func() error {
		if s, err = first.status(ctx); err != nil {
			return err
		}
		for _, n := range s.Nodes {
			if h := f.hostOf(n); h != nil && h.err == nil && (n.State != "up" || !n.LastHeartbeatOK) {
				return fmt.Errorf("the leader does not hear from %s (%s)", n.ID, h.name)
			}
		}
		if s.Leader == "" { // other trouble, such as lost files, does not pass by waiting
			return errors.New(strings.Join(s.Summary, " "))
		}
		return nil
	})
	if err != nil {
		return s, err
	}
	f.each(func(h *host) error {
		for _, n := range s.Nodes {
			if f.hostOf(n) != nil || isDown(n) || !serves(n) || n.Address == honeyant.NAT {
				continue
			}
			if err := h.meet(ctx, n.ID, n.Address); err != nil {
				return fmt.Errorf("it does not reach %s (%s) at %s: %w\nOpen that port, or add %s to the list so that its other addresses are tried", n.ID, n.Name, n.Address, err, n.Name)
			}
		}
		return nil
	})
	return s, nil
}

func isDown(n api.NodeStatus) bool { return n.State != "up" || !n.LastHeartbeatOK }

// awaitVoters returns the final status. Until the third machine votes, it would say that none can
// be spared.
func (f *fleet) awaitVoters(ctx context.Context, first *host) (s api.Status, err error) {
	_ = first.until(ctx, voteTime, func() error { // the status says it if they stay too few
		s, err = first.status(ctx)
		servers, voters := 0, 0
		for _, n := range s.Nodes {
			if !isDown(n) && !neverServes(n) && !n.Far && n.Fault == "" {
				servers++
			}
			if n.Voter {
				voters++
			}
		}
		if servers >= 3 && voters < 3 {
			return errors.New("the third machine is still copying the metadata")
		}
		if s.Chunks.Lost > 0 && !s.Heal.Current && slices.ContainsFunc(f.hosts, func(h *host) bool { return h.woken }) {
			return errors.New("the copies on the machines that were started are still being counted")
		}
		return err
	})
	for _, n := range s.Nodes {
		if isDown(n) && serves(n) {
			f.say(nil, "%s (%s) is down. If it is gone for good: honeyant node remove %s", n.ID, n.Name, n.ID)
		}
	}
	return s, err
}
