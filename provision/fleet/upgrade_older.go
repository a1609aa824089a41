// This file upgrades a colony below wire.Oldest: all machines stop, get the program, and start.

package fleet

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// StoredFlag makes `honeyant upgrade` print only an api.StoredColony.
const StoredFlag = "stored-colony"

//go:embed units.sh
var unitsSource string

var unitsScript = shorten(unitsSource)

// stopTime bounds the stop of a daemon, which first waits for the services on its mounts.
const stopTime = 8 * time.Minute

var (
	flushTime  = time.Minute // bounds the wait for unstored writes
	healthTime = time.Minute // bounds the wait for a healthy colony, which it may not have been before
)

// olderColony takes the machines of a fleet through each step together.
type olderColony struct{ *fleet }

// upgrade changes the machines whose stored level is below wire.Oldest. It goes by their
// disks, so it also resumes when daemons are stopped or wait for each other. Once the user has
// agreed to the stop, it sets change.Finish: there is no way back to keep.
func (f olderColony) upgrade(ctx context.Context, change *Change) error {
	f.each(func(h *host) error { return h.readStored(ctx) })
	if err := f.refused(); err != nil {
		return err
	}
	older := olderColony{&fleet{o: f.o, ssh: f.ssh, programs: f.programs}}
	newest := &f.hosts[0].stored
	for _, h := range f.hosts {
		if h.stored.Level != 0 && wire.Level(h.stored.Level) < wire.Oldest {
			older.hosts = append(older.hosts, h)
		}
		if slices.Compare(h.stored.Age, newest.Age) > 0 {
			newest = &h.stored
		}
	}
	if len(older.hosts) == 0 {
		return nil
	}
	if err := f.check(ctx); err != nil {
		return err
	}
	if wire.Level(newest.Level) < wire.Oldest { // otherwise only stragglers are left, which cannot serve
		if err := f.askToStop(ctx, newest, *change); err != nil {
			return err
		}
		change.Finish = true
	}
	return older.stopAndUpgrade(ctx)
}

func (h *host) readStored(ctx context.Context) error {
	program := "present"
	if h.staged {
		program = "staged"
	}
	return h.ask(ctx, &h.stored, call{words: []string{program, "upgrade", "--" + StoredFlag}})
}

// check finds what would lose writes in the stop, or fail in the start.
func (f olderColony) check(ctx context.Context) error {
	f.each(func(h *host) error {
		h.view, _ = h.status(ctx) // its daemon need not run
		switch {
		case h.colonyID != f.hosts[0].colonyID:
			return fmt.Errorf("it is not in the colony of %s", f.hosts[0].name)
		case h.encrypted() && !h.has(ctx, h.keyFile):
			return errors.New("its disks are encrypted, and it could not start again without " + h.keyFile + ". Put your copy there")
		case h.manager != "none" && h.unit == "" && h.view.Self != "":
			return errors.New("its daemon is no service, so this command cannot stop it. Upgrade by hand: honeyant help upgrade")
		case h.view.Leader == "" && hasUnstored(&h.view):
			return errors.New("it has writes that the colony cannot store without a leader. Run the older version on a majority of the voters first")
		}
		return f.checkNewGateway(ctx, h)
	})
	return f.refused()
}

// checkNewGateway refuses to leave an older gateway beside this daemon.
func (f olderColony) checkNewGateway(ctx context.Context, h *host) error {
	g, err := h.findGateway(ctx)
	if err != nil || g.program == "" {
		return err
	}
	if _, err := f.gatewayFor(ctx, h); err != nil {
		return fmt.Errorf("its gateway must be upgraded too, but %w", err)
	}
	return nil
}

func hasUnstored(s *api.Status) bool {
	return slices.ContainsFunc(s.Mounts, func(m api.MountStatus) bool { return m.DirtyBytes > 0 || m.JournalRecords > 0 })
}

// askToStop refuses unless all members are named and the user agrees.
func (f olderColony) askToStop(ctx context.Context, colony *api.StoredColony, change Change) error {
	var missing, off []string
	for _, m := range colony.Members {
		switch {
		case slices.ContainsFunc(f.hosts, func(h *host) bool { return h.stored.Self == m.Node }):
		case m.Off:
			off = append(off, human.Machine(m.Node, m.Name))
		default:
			missing = append(missing, human.Machine(m.Node, m.Name))
		}
	}
	switch {
	case len(missing) > 0:
		return honeyant.E("fleet", honeyant.NotPermitted, "", fmt.Errorf("nothing was changed: the colony has formats from before 0.8.0, "+
			"so all its machines must stop together, and you have not named %s. Name each, shut it down if it is a laptop or a client, "+
			"or take it out with honeyant node remove. If you can do none of these, upgrade by hand: honeyant help upgrade", strings.Join(missing, ", ")))
	case change.AgreeToStop == nil:
		return honeyant.E("fleet", honeyant.NotPermitted, "", errors.New("nothing was changed: all machines would have to stop"))
	}
	staged := slices.DeleteFunc(slices.Clone(f.hosts), func(h *host) bool { return !h.staged })
	return change.AgreeToStop(strings.TrimSpace(listCloses(ctx, staged, change) + "\n" + stopNotice(wire.Level(colony.Level), off)))
}

func stopNotice(level wire.Level, off []string) string {
	lines := []string{
		fmt.Sprintf("The colony has the formats of release 0.%d.0. Only one with those of 0.8.0 can be upgraded one by one.", level),
		"* If all machines run 0.8.0, you need no stop: first run `honeyant upgrade --finish` on one of them.",
		"* All machines stop together. Sites and services are down until they have started again.",
		"* The mounts end, and programs lose their open files. End those that write there: writes during the stop may be lost.",
		"* The formats are migrated at the start. There is no way back to the older version.",
		"* So the upgrade is finished at once, which closes the files, ports and directories that older releases have left open.",
	}
	if len(off) > 0 {
		lines = append(lines, "* These machines are off, and are refused until they have this version: "+strings.Join(off, ", "))
	}
	lines = append(lines, "* From 0.6.0 or earlier, containers lose what they have outside their volumes. All that changes: honeyant help older-releases")
	return strings.Join(lines, "\n")
}

// stopAndUpgrade takes each step on all machines before the next. Each step can be repeated.
func (f olderColony) stopAndUpgrade(ctx context.Context) error {
	f.each(func(h *host) error { return f.pause(ctx, h) })
	if bad := f.failed(); len(bad) > 0 {
		f.unpause(context.WithoutCancel(ctx))
		return fmt.Errorf("no daemon was stopped, because of %s. Fix the problem, and run the command again", strings.Join(bad, ", "))
	}
	for _, step := range []func(context.Context, *host) error{f.stopDaemon, f.installOnce, f.resume, f.checkResumed} {
		f.each(func(h *host) error { return step(ctx, h) })
		if bad := f.failed(); len(bad) > 0 {
			return fmt.Errorf("the upgrade has failed on %s, and the colony may be stopped. Fix the problem, and run the command again", strings.Join(bad, ", "))
		}
	}
	return nil
}

// pause lets services save their work while the colony still has a quorum. A daemon that stops
// together with the others cannot store what is left.
func (f olderColony) pause(ctx context.Context, h *host) error {
	f.say(h, "stopping the services on the mounts")
	if _, err := h.do(ctx, call{script: unitsScript, words: []string{"pause"}, limit: stopTime}); err != nil {
		return err
	}
	err := h.until(ctx, flushTime, func() error {
		if s, err := h.status(ctx); err == nil && hasUnstored(&s) {
			return errors.New("it has writes that are not stored yet. End the programs that write to its mounts, and see: honeyant status")
		}
		return nil
	})
	return cmp.Or(ctx.Err(), err)
}

func (f olderColony) unpause(ctx context.Context) {
	for _, h := range f.hosts {
		if _, err := h.do(ctx, call{script: unitsScript, words: []string{"undo"}}); err != nil {
			f.say(h, "WARNING: the services on its mounts may still be stopped: %s", honeyant.Plain(err))
		}
	}
}

// stopDaemon also ends the holder of the mounts and the runners of services.
func (f olderColony) stopDaemon(ctx context.Context, h *host) error {
	if h.manager != "none" && h.unit == "" {
		return nil
	}
	f.say(h, "stopping")
	if _, err := h.do(ctx, call{words: []string{"stop"}, limit: stopTime}); err != nil || h.manager != "systemd" || h.view.Self == "" {
		return err
	}
	if failed, _ := h.do(ctx, call{words: []string{"rests"}}); failed != "" {
		f.say(h, "WARNING: its daemon has stopped with an error, so writes that were not synced may be lost. See: journalctl -u honeyant")
	}
	return nil
}

func (f olderColony) installOnce(ctx context.Context, h *host) error {
	if !h.staged {
		return nil
	}
	h.sum = f.programs[h.arch].sum
	return h.installStaged(ctx)
}

func (f olderColony) resume(ctx context.Context, h *host) error {
	f.say(h, "starting the new version")
	if err := h.doAll(ctx, []call{{words: []string{"start"}}, {script: unitsScript, words: []string{"resume"}}}); err != nil {
		return err
	}
	_, err := h.start(ctx, "start")
	return err
}

// checkResumed holds the next formats back at once, since they must not come before the gateways.
func (f olderColony) checkResumed(ctx context.Context, h *host) error {
	if s, err := h.status(ctx); err == nil && !fromClient(&s) {
		if _, err := h.formats(ctx, "--hold"); err != nil {
			return err
		}
	}
	err := h.until(ctx, startTime, func() error {
		s, err := h.status(ctx)
		if err != nil {
			return err
		}
		return unmounted(&s, h.view.Mounts)
	})
	if err != nil {
		return err
	}
	var s api.Status
	err = h.until(ctx, healthTime, func() (err error) {
		if s, err = h.status(ctx); err != nil {
			return err
		}
		return lacks(&s)
	})
	if err != nil && (s.Leader == "" || ctx.Err() != nil) {
		return err
	}
	if err != nil { // no other machine has to stop, and the gateways must follow
		f.say(h, "WARNING: %s", honeyant.Plain(err))
	}
	f.say(h, "runs the new version")
	return nil
}

// checkWaits explains a failed status if the daemon runs, but waits for the upgrade of its colony.
// The daemon's marker alone does not tell, since a power cut leaves it behind.
func (h *host) checkWaits(ctx context.Context, failure error) error {
	if failure == nil || errors.Is(failure, honeyant.Unavailable) || !h.has(ctx, config.Layout(nodeDir).UpgradeFile()) {
		return nil
	}
	if pid, _ := h.do(ctx, call{words: []string{"daemon"}}); strings.TrimSpace(pid) == "" {
		return nil
	}
	return fmt.Errorf("%w\nTo go on, name all machines: honeyant upgrade USER@HOST...\n"+
		"To go back, install the older program there by hand, and restart its daemon", failure)
}

// checkLevel keeps Up from adding a machine that would only wait for an upgrade.
func checkLevel(ctx context.Context, first *host, hosts []*host) error {
	if first == nil || !slices.ContainsFunc(hosts, func(h *host) bool { return !h.member }) {
		return nil
	}
	var now formats
	err := first.ask(ctx, &now, call{words: []string{"present", "upgrade", "--json"}})
	exit := new(exitError)
	if err == nil && wire.Level(now.Level) < wire.Oldest || errors.As(err, &exit) && exit.code == refused && !first.isClient() {
		return errors.New("nothing was changed: the colony has formats from before 0.8.0, which this version does not serve. Upgrade it first: run `honeyant upgrade USER@HOST...` with all its machines")
	}
	return nil // joining reports any other trouble
}
