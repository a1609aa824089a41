package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/shell"
)

// Change holds the options of Upgrade.
type Change struct {
	Back   bool // to the program that ran before the last upgrade
	Finish bool // use the new formats at the end; then there is no way back
	// Agree gets the list of what the upgrade will close, before a machine changes. An error stops
	// the upgrade. The text is untrusted. It may be nil.
	Agree func(list string) error
	// AgreeToStop is Agree for an older colony, whose machines all stop. Nil refuses that.
	AgreeToStop func(notice string) error
}

// ListFlag makes `honeyant upgrade` print only that list.
const ListFlag = "list-closes"

// conversionTime bounds the wait until the colony has closed all of that.
const conversionTime = 3 * time.Hour

// wholeTime bounds the wait until the colony can spare a machine, which may include healing.
const wholeTime = 15 * time.Minute

// Upgrade installs this program, or the previous one, on one machine at a time, and only while the
// colony is healthy. If a machine fails to start, it gets its old program back and the upgrade
// stops. New formats are held back until Finish. A colony below wire.Oldest is instead stopped as a
// whole, and finished at once. It returns the final output of `honeyant upgrade`.
// Errors: NotPermitted if nothing was changed.
func Upgrade(ctx context.Context, o Options, change Change) (string, error) {
	f, err := newFleet(o)
	if err != nil {
		return "", err
	}
	defer f.close()
	defer f.unstage(context.WithoutCancel(ctx))
	if err := lookAtMembers(ctx, f); err != nil {
		return "", err
	}
	if !change.Back {
		if err := stageAll(ctx, f); err != nil {
			return "", err
		}
		if err := (olderColony{f}).upgrade(ctx, &change); err != nil {
			return "", err
		}
	}
	if _, err := f.colony(ctx); err != nil {
		return "", err
	}
	f.each(func(h *host) error { return f.prepare(ctx, h, change) })
	if err := f.refused(); err != nil {
		return "", err
	}
	left := slices.DeleteFunc(slices.Clone(f.hosts), func(h *host) bool { return !change.Back && f.isNew(h) })
	isListed := len(left) > 0
	if list := listCloses(ctx, left, change); list != "" && change.Agree != nil {
		if err := change.Agree(list); err != nil {
			return "", err
		}
	}
	if change.Back { // first: the daemon's way back deletes the older programs
		if err := f.replaceGateways(ctx, change); err != nil {
			return "", err
		}
	}
	one := administrator(ctx, f.hosts, f.hosts[0])
	var before formats
	if !one.isClient() { // which may not hold them
		if before, err = one.formats(ctx, "--hold"); err != nil {
			return "", fmt.Errorf("%s: the new formats could not be held back: %w", one.name, err)
		}
	}
	for len(left) > 0 {
		one = f.next(ctx, left)
		left = slices.DeleteFunc(left, func(h *host) bool { return h == one })
		if err := f.replace(ctx, one, change.Back); err != nil {
			rest := ""
			if len(left) > 0 {
				rest = "\nLeft as they were: " + names(left) + ". Run the command again to resume"
			}
			return "", fmt.Errorf("%s: %w%s", one.name, err, rest)
		}
	}
	if change.Back {
		return "", nil
	}
	one = administrator(ctx, f.hosts, one)
	if err := f.replaceGateways(ctx, change); err != nil || one.isClient() {
		return "", err
	}
	text, err := conclude(ctx, one, change, before, isListed)
	return nameMachine(text, o), err
}

func lookAtMembers(ctx context.Context, f *fleet) error {
	if err := f.look(ctx); err != nil {
		return err
	}
	for _, h := range f.hosts {
		if !h.member || h.removed {
			h.err = errNoMember
		}
	}
	return f.refused()
}

// stageAll puts the new program beside the old one on each machine.
func stageAll(ctx context.Context, f *fleet) error {
	if err := f.provide(ctx, func(*host) bool { return true }); err != nil {
		return err
	}
	f.each(func(h *host) error {
		if f.isNew(h) {
			f.say(h, "has this version")
			return nil
		}
		f.say(h, "copying honeyant there")
		if err := f.stage(ctx, h); err != nil {
			return err
		}
		if _, err := h.do(ctx, call{words: []string{"staged", "--version"}}); err != nil {
			return fmt.Errorf("the new program does not run there: %w", err)
		}
		return nil
	})
	return f.refused()
}

// listCloses asks the new program, which waits beside the old one. A client cannot tell.
func listCloses(ctx context.Context, staged []*host, change Change) string {
	if change.Back || len(staged) == 0 {
		return ""
	}
	h := administrator(ctx, staged, staged[0])
	list, err := h.do(ctx, call{words: []string{"staged", "upgrade", "--" + ListFlag}, limit: wholeTime})
	if err != nil && ctx.Err() == nil {
		return "What the upgrade closes could not be listed: " + honeyant.Plain(err)
	}
	return strings.TrimSpace(list)
}

// conclude finishes the upgrade if that is wanted, and returns what the colony says then.
func conclude(ctx context.Context, one *host, change Change, before formats, isListed bool) (text string, err error) {
	now, err := one.formats(ctx, "")
	if err != nil {
		return "", err
	}
	last := call{words: []string{"present", "upgrade"}, limit: wholeTime}
	switch {
	case change.Finish:
		last = call{words: []string{"present", "upgrade", "--finish"}, limit: conversionTime}
	case !before.Held && len(now.Waits) == 0 && now.Next == now.Level: // there is nothing to hold back
		if _, err := one.formats(ctx, "--finish"); err != nil {
			return "", err
		}
	case isListed && now.Held: // this flag changes nothing then, and leaves the list out
		last.words = append(last.words, "--hold")
	}
	err = one.until(ctx, joinTime, func() error {
		text, err = one.do(ctx, last)
		if err != nil && text != "" { // it has said which step fails
			return final{errors.New("the upgrade has not closed everything yet; see: honeyant status")}
		}
		return err
	})
	return text, err
}

// nameMachine makes the advice to finish fit this machine, which may know no colony, or another.
func nameMachine(text string, o Options) string {
	const finish = "honeyant upgrade --finish"
	words := o.Hosts[:1]
	if ssh := strings.Join(o.SSH, " "); ssh != "" && ssh != "ssh" {
		words = []string{"--ssh", ssh, o.Hosts[0]}
	}
	return strings.ReplaceAll(text, finish, finish+" "+shell.Join(words...))
}

var errNoMember = errors.New("it is in no colony: honeyant up adds it to one")

func names(hosts []*host) string {
	var all []string
	for _, h := range hosts {
		all = append(all, h.name)
	}
	return strings.Join(all, ", ")
}

func (f *fleet) isNew(h *host) bool { p := f.programs[h.arch]; return p != nil && p.sum == h.sum }

// formats is what `honeyant upgrade --json` prints.
type formats struct {
	Level, Next int
	Held        bool
	Waits       []struct{ Node string }
}

// formats queries the colony's format level, optionally holding or releasing it, and returns the
// earlier state.
func (h *host) formats(ctx context.Context, flag string) (before formats, err error) {
	ask := func(r *formats, words ...string) error {
		return h.until(ctx, joinTime, func() error {
			return h.ask(ctx, r, call{words: append([]string{"present", "upgrade", "--json"}, words...)})
		})
	}
	if err := ask(&before); err != nil || flag == "" {
		return before, err
	}
	return before, ask(&formats{}, flag)
}

// prepare checks that a machine whose daemon runs can take the change.
func (f *fleet) prepare(ctx context.Context, h *host, change Change) error {
	switch {
	case h.removed: // without knowing it
		return errNoMember
	case !change.Back:
		return checkTransports(h.view.Mounts)
	case h.before == "":
		return errors.New("there is no older program: it was not upgraded one by one by this command")
	}
	now, err := h.formats(ctx, "")
	if err == nil && strconv.Itoa(now.Level) != h.before {
		return errors.New("it cannot go back: the colony uses formats that its older program does not know")
	}
	return err
}

// checkTransports refuses a mount over io_uring, whose programs would lose their open files.
func checkTransports(mounts []api.MountStatus) error {
	for _, m := range mounts {
		if strings.HasPrefix(m.Transport, "uring") {
			return fmt.Errorf("%s is mounted over io_uring, which the new version cannot take over; stop the programs that use it, and run there: "+
				"honeyant umount %[1]s && honeyant mount --fuse-transport dev %[1]s", m.Path)
		}
	}
	return nil
}

// next returns the next machine to upgrade. The leader is last, since each election pauses all
// machines.
func (f *fleet) next(ctx context.Context, left []*host) *host {
	s, err := left[0].status(ctx)
	if err != nil || s.Leader != s.Self || len(left) == 1 {
		return left[0]
	}
	return left[1]
}

// replace switches a machine to another program.
func (f *fleet) replace(ctx context.Context, h *host, back bool) error {
	before, err := f.awaitWhole(ctx, h)
	if err != nil {
		return fmt.Errorf("it was not touched, because the colony cannot do without it now: %w", err)
	}
	if onlyRelay(&before) {
		f.say(h, "is the only relay for machines behind NAT, so the colony pauses while it restarts")
	}
	began := time.Now()
	if back {
		_, err = h.do(ctx, call{words: []string{"back"}})
	} else {
		err = f.exchange(ctx, h)
	}
	if err != nil {
		return err
	}
	if err = f.restart(ctx, h, before); err == nil {
		f.say(h, "runs the %s version after %.0f s", map[bool]string{false: "new", true: "old"}[back], time.Since(began).Seconds())
		return nil
	}
	if back || ctx.Err() != nil {
		return err
	}
	f.say(h, "does not work with the new version, and gets the old one again: %s", honeyant.Plain(err))
	undone := context.WithoutCancel(ctx)
	if _, bad := h.do(undone, call{words: []string{"back"}}); bad != nil {
		return errors.Join(err, fmt.Errorf("the old version could not be put back: %w", bad))
	}
	if bad := f.restart(undone, h, before); bad != nil {
		return errors.Join(err, fmt.Errorf("it does not work with the old version either: %w", bad))
	}
	return fmt.Errorf("it runs the old version again, since the new one did not work: %w", err)
}

// exchange is installStaged, but keeps the old program and its unit.
func (f *fleet) exchange(ctx context.Context, h *host) error {
	if _, err := h.do(ctx, call{words: []string{"keep", fmt.Sprint(h.stored.Level)}}); err != nil {
		return err
	}
	return h.installStaged(ctx)
}

// installStaged puts the new program and its unit in place.
func (h *host) installStaged(ctx context.Context) error {
	if _, err := h.do(ctx, call{words: []string{"install"}}); err != nil {
		return err
	}
	h.staged = false
	if h.owner != "" {
		h.say("the program belongs to the package " + h.owner + "; install the new version of that package when you can")
	}
	if _, err := h.do(ctx, call{words: []string{"present", "refresh-service"}}); err != nil {
		h.say("the files of the service could not be updated: " + honeyant.Plain(err))
	}
	if h.unit == "" {
		return h.service(ctx)
	}
	return nil
}

// restart restarts the daemon, and waits until its mounts are back and the colony is healthy.
func (f *fleet) restart(ctx context.Context, h *host, before api.Status) error {
	began := time.Now()
	if _, err := h.do(ctx, call{words: []string{"start", "restart"}}); err != nil {
		return err
	}
	err := h.until(ctx, startTime, func() error {
		s, err := h.status(ctx)
		if err != nil {
			return h.unlessItRests(ctx, err)
		}
		if s.UptimeSec > time.Since(began).Seconds() {
			return errors.New("the daemon does not stop")
		}
		return unmounted(&s, before.Mounts)
	})
	if err != nil {
		if said, bad := h.do(ctx, call{words: []string{"why"}}); bad == nil && strings.TrimSpace(said) != "" {
			err = fmt.Errorf("%w. It says: %s", err, strings.TrimSpace(said))
		}
		return err
	}
	_, err = f.awaitWhole(ctx, h)
	return err
}

// remountTime is how long a new daemon may take to list a mount. One that is still unlisted was
// made with --once.
const remountTime = 15 * time.Second

// unmounted says which of the mounts from before is still missing.
func unmounted(s *api.Status, before []api.MountStatus) error {
	for _, m := range before {
		if slices.ContainsFunc(s.Mounts, func(now api.MountStatus) bool { return now.Path == m.Path }) {
			continue
		}
		if i := slices.IndexFunc(s.Missing, func(now api.MissingMount) bool { return now.Path == m.Path }); i >= 0 {
			return fmt.Errorf("%s is not mounted again: %s", m.Path, s.Missing[i].Reason)
		}
		if s.UptimeSec < remountTime.Seconds() {
			return fmt.Errorf("%s is not mounted again", m.Path)
		}
	}
	return nil
}

// awaitWhole waits until the colony is healthy enough to spare a machine.
func (f *fleet) awaitWhole(ctx context.Context, h *host) (s api.Status, err error) {
	said := ""
	err = h.until(ctx, wholeTime, func() error {
		if s, err = h.status(ctx); err != nil {
			return err
		}
		err := lacks(&s)
		if text := fmt.Sprint(err); err != nil && text != said {
			said = text
			f.say(h, "waiting: %s", text)
		}
		return err
	})
	return s, err
}

// onlyRelay reports whether some machines meet only through the one that gave the status.
func onlyRelay(s *api.Status) bool {
	return slices.ContainsFunc(s.Paths, func(p api.PathStatus) bool { return slices.Equal(p.Via, []string{s.Self}) })
}

// lacks returns the reason why the colony cannot spare a machine now.
func lacks(s *api.Status) error {
	needed := slices.DeleteFunc(slices.Clone(s.Nodes), neverServes)
	for _, n := range needed {
		if n.State != "up" || !n.LastHeartbeatOK {
			return fmt.Errorf("%s (%s) is %s", n.ID, n.Name, cmp.Or(map[bool]string{true: "silent"}[n.State == "up"], n.State))
		}
	}
	switch {
	case s.Leader == "":
		return errors.New("the colony has no metadata leader")
	case s.Chunks.UnderReplicated+s.Chunks.Lost > 0:
		return fmt.Errorf("%d chunks have too few copies", s.Chunks.UnderReplicated+s.Chunks.Lost)
	case len(needed) > 2 && s.CanLose < 1 && (s.BesidesRelays < 1 || !s.Whole()): // waiting brings no second relay
		return errors.New(strings.Join(s.Summary, " "))
	}
	return nil
}

// isLaptop goes by the zone, since the daemons of an older colony may not know of laptops.
func isLaptop(n api.NodeStatus) bool {
	return strings.EqualFold(n.Zone, honeyant.LaptopZone) && n.CapacityBytes == 0 && n.Role == honeyant.RoleNone.String()
}
