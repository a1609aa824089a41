// This file installs the packages that applications need on each machine, once Options.Install has
// agreed to the whole list.

package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
)

const (
	// glanceTime keeps a machine that is off from delaying a deploy for long.
	glanceTime = 10 * time.Second
	// installTime is for downloads over a slow line, and apt's wait for another installation.
	installTime = 30 * time.Minute
	// silentTime is how long an installation may take before the person hears of it.
	silentTime = time.Minute
)

// supplier is the part of a command that concerns packages.
type supplier struct{ *fleet }

// Supply offers to install what the machines of o.Choice lack for needs, which package spec names.
// Without needs, it takes those of all that the colony runs. A machine that does not answer is left
// out. Errors: NotExist if no colony is known or named, Invalid.
func Supply(ctx context.Context, o Options, needs []string) error {
	r, err := recall(o.Remember)
	if err != nil {
		return err
	}
	colony, err := r.choose(o.Choice)
	if err != nil {
		return err
	}
	via, err := newSSH(colony.SSH)
	if err != nil {
		return err
	}
	f := &fleet{o: o, ssh: via}
	defer f.close()
	for _, login := range colony.Hosts {
		f.hosts = append(f.hosts, f.newHost(login, via))
	}
	members := supplier{f}.findMembers(ctx, colony)
	if len(members) == 0 {
		return ctx.Err() // the deploy itself says that no machine answers
	}
	f.o.Choice.DryRun = true // only the deploy records where a directory has gone
	if err := r.arrive(quiet(f.o), colony, members[0]); err != nil {
		return err
	}
	chosen := supplier{&fleet{o: o, hosts: members}}
	chosen.supply(ctx, needs)
	if bad := chosen.failed(); len(bad) > 0 {
		return fmt.Errorf("nothing was deployed, because packages could not be installed on %s. Fix the problem there, and run the command again", strings.Join(bad, ", "))
	}
	return ctx.Err()
}

// quiet keeps a notice from being printed twice.
func quiet(o Options) Options {
	o.Say = func(string, string) {}
	return o
}

// findMembers logs in to all machines at once. Those that want a password follow one by one.
func (f supplier) findMembers(ctx context.Context, colony knownColony) (members []*host) {
	glance, cancel := context.WithTimeout(ctx, glanceTime)
	defer cancel()
	f.each(func(h *host) error {
		h.batch = true
		return h.look(glance)
	})
	for _, h := range f.hosts {
		if h.err != nil && strings.Contains(h.err.Error(), "Permission denied") {
			h.batch = false
			h.err = h.look(ctx)
		}
		switch {
		case h.err != nil:
			f.say(h, "does not answer, so it gets no packages now")
		case h.member && !h.removed && (colony.ID == "" || colony.ID == h.colonyID):
			members = append(members, h)
		}
	}
	return members
}

// supply asks each machine what it lacks, and installs that if the person agrees. A machine that
// cannot tell is passed over, since its colony may need nothing.
func (f supplier) supply(ctx context.Context, needs []string) {
	if f.o.Install == nil {
		return
	}
	f.each(func(h *host) error {
		if err := h.findLacks(ctx, needs); err != nil && ctx.Err() == nil {
			f.say(h, "gets no packages: %s", honeyant.Plain(err))
		}
		return nil
	})
	offer := f.lacksText()
	if offer == "" || !f.o.Install(offer) {
		return
	}
	f.each(func(h *host) error {
		if len(h.lacks) == 0 {
			return nil
		}
		notice := time.AfterFunc(silentTime, func() { f.say(h, "is still installing, or waits for the machine's own apt to finish") })
		defer notice.Stop()
		_, err := h.do(ctx, call{words: h.packagesCommand(needs, "--install"), limit: installTime})
		if err == nil {
			f.say(h, "has installed the packages")
		}
		return err
	})
}

func (h *host) packagesCommand(needs []string, flags ...string) []string {
	return slices.Concat([]string{"present", "packages", "--json", "--allow=" + strings.Join(h.allow, ",")}, flags, needs)
}

func (h *host) findLacks(ctx context.Context, needs []string) error {
	if h.isClient() {
		return nil
	}
	err := h.until(ctx, reportTime, func() error { // a new member may not have met the leader yet
		return unlessUnanswered(h.ask(ctx, &h.lacks, call{words: h.packagesCommand(needs)}))
	})
	if isRefusal(err) {
		return errors.New("its honeyant is too old for that. Run: honeyant upgrade")
	}
	return err
}

// lacksText has one line for all machines that lack the same.
func (f supplier) lacksText() string {
	var lists []string
	machines := map[string][]string{}
	for _, h := range f.hosts {
		list := strings.Join(h.lacks, " ")
		if list == "" {
			continue
		}
		if machines[list] == nil {
			lists = append(lists, list)
		}
		machines[list] = append(machines[list], h.name)
	}
	var lines []string
	for _, list := range lists {
		lines = append(lines, fmt.Sprintf("Missing on %s: %s", strings.Join(machines[list], ", "), list))
	}
	return strings.Join(lines, "\n")
}
