package fleet

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/internal/config"
)

// Options are common to Up, Upgrade and Down.
type Options struct {
	Hosts     []string          // user@host, as ssh knows them
	SSH       []string          // the command and its options; empty: ssh
	Program   string            // this program
	Programs  []string          // further ones, for other processors
	Here      bool              // this machine may be in a colony itself
	Advertise map[string]string // for Up: where the others reach a machine; the rest is found by trying
	Remember  string            // the file in which Up notes the machines for Run; "": none
	Choice    Choice            // for Run: which of the colonies
	// Build, if set, says that Program is not for Linux. It returns the file of honeyant or
	// honeyant-gateway for an architecture that has none beside Program or in Programs.
	Build func(ctx context.Context, name, arch string) (string, error)
	// Say receives progress messages; host "" means the whole fleet. The text may come from a
	// remote machine and is untrusted.
	Say func(host, text string)
	// Confirm is told what Down is about to do and what that costs. An error stops it. The text is
	// untrusted too. Nil: it goes to Say.
	Confirm func(cost string) error
	// Install is told which packages the machines lack, and says whether Up or Supply may install
	// them. The text is untrusted too. Nil: no machine is asked.
	Install func(lacks string) bool
}

// host is one machine.
type host struct {
	name  string // as the person calls it
	login string // as ssh is given it: the name, unless the machine has asked for another user
	ssh   *ssh   // nil for this machine itself
	say   func(text string)
	facts
	staged    bool             // a new program waits there beside the present one
	joined    bool             // in this run
	client    bool             // it has joined as one in this run
	advertise string           // the address that the user or findNAT has chosen for it, or ""
	node      string           // which it is in the colony
	batch     bool             // ssh must not ask for a password
	brief     bool             // look leaves out the program's sum and package
	woken     bool             // its daemon was started in this run
	view      api.Status       // what it said at the beginning
	stored    api.StoredColony // what its directory says, for Upgrade
	err       error            // why nothing more is done there

	gateway bool     // it is to have one
	allow   []string // what it is to allow
	allowed bool     // it has done so in this run
	lacks   []string // packages
}

// facts are what `look` finds on a machine.
type facts struct {
	arch, distribution, hostname string
	machine                      string // the same for two names of one machine
	manager, unit                string // what starts honeyant, and its file there; "" if it is not installed
	program, sum, owner          string // where honeyant is or belongs; "" if it is not there; the package that has brought it
	member                       bool   // of a colony
	removed                      bool   // from it; it still has its old identity
	drained                      bool   // and then removed, by a Down that was interrupted
	aside                        bool   // it keeps the data from before a removal
	colonyID                     string // see knownColony.ID
	keyFile                      string // where a member reads its disk key; "" if it is not encrypted
	port                         string
	pinned                       bool   // its configuration names the address to announce
	nat                          bool   // and that is honeyant.NAT
	before                       string // the formats in force when the program was replaced; "": there is none to go back to
}

// fleet is the machines of one command.
type fleet struct {
	o        Options
	hosts    []*host
	ssh      *ssh
	programs map[string]*program
	gateways map[string]*program // those read so far, under reading
	reading  sync.Mutex
	mu       sync.Mutex // one line after the other
}

func newFleet(o Options) (*fleet, error) {
	const op = "fleet"
	if len(o.Hosts) == 0 {
		return nil, honeyant.E(op, honeyant.Invalid, "", errors.New("name the machines, such as root@host1 root@host2"))
	}
	f := &fleet{o: o, gateways: map[string]*program{}}
	seen := map[string]bool{}
	for _, name := range o.Hosts {
		if !isMachineName(name) {
			return nil, honeyant.E(op, honeyant.Invalid, name, errors.New("not a machine name: use user@host, or a name from your ssh configuration"))
		}
		if seen[name] {
			return nil, honeyant.E(op, honeyant.Invalid, name, errors.New("it is named twice"))
		}
		seen[name] = true
	}
	var err error
	if f.programs, err = readPrograms(o); err != nil {
		return nil, err
	}
	if f.ssh, err = newSSH(o.SSH); err != nil {
		return nil, err
	}
	for _, name := range o.Hosts {
		f.hosts = append(f.hosts, f.newHost(name, f.ssh))
	}
	return f, nil
}

func isMachineName(name string) bool {
	return name != "" && !strings.HasPrefix(name, "-") && !strings.ContainsAny(name, " \t\n")
}

func (f *fleet) newHost(name string, via *ssh) *host {
	return &host{name: name, login: name, ssh: via, say: func(text string) { f.say(&host{name: name}, "%s", text) }}
}

// hostOf returns the named machine that is a node, or nil.
func (f *fleet) hostOf(n api.NodeStatus) *host {
	for _, h := range f.hosts {
		if h.node == n.ID {
			return h
		}
	}
	return nil
}

// withoutUser returns the host of user@host.
func withoutUser(name string) string { return name[strings.LastIndex(name, "@")+1:] }

func (f *fleet) close() { f.ssh.close(f.hosts) }

func (f *fleet) say(h *host, format string, args ...any) {
	f.mu.Lock()
	defer f.mu.Unlock()
	name := ""
	if h != nil {
		name = h.name
	}
	f.o.Say(name, fmt.Sprintf(format, args...))
}

// look inspects the machines one at a time, since ssh may prompt for a password. It fails if any is
// unusable.
func (f *fleet) look(ctx context.Context) error {
	same := map[string]*host{}
	for _, h := range f.hosts {
		if h.err = h.look(ctx); h.err == nil {
			if other := same[h.machine]; other != nil {
				h.err = fmt.Errorf("it is the same machine as %s", other.name)
			}
			same[h.machine] = h
		}
		if ctx.Err() != nil {
			return context.Canceled
		}
		if h.err == nil {
			f.say(h, "%s, %s", h.distribution, h.arch)
		}
	}
	return f.refused()
}

// refused returns the error for an unusable machine, before anything was changed.
func (f *fleet) refused() error {
	bad := f.failed()
	if len(bad) == 0 {
		return nil
	}
	return honeyant.E("fleet", honeyant.NotPermitted, "", fmt.Errorf("nothing was changed, because of %s. Fix the problem, or leave the machine out", strings.Join(bad, ", ")))
}

// failed says what went wrong on each machine, and names them.
func (f *fleet) failed() (names []string) {
	for _, h := range f.hosts {
		if h.err != nil {
			f.say(h, "FAILED: %s", honeyant.Plain(h.err))
			names = append(names, h.name)
		}
	}
	return names
}

func (h *host) look(ctx context.Context) error {
	words := []string{"look"}
	if h.brief {
		words = append(words, "brief")
	}
	text, err := h.do(ctx, call{words: words, limit: loginTime, asks: true, batch: h.batch})
	if user := askedUser(err); user != "" && h.login == h.name {
		h.say("refuses this user: logging in as " + user)
		h.login = user + "@" + withoutUser(h.name)
		return h.look(ctx)
	}
	if err != nil {
		return err
	}
	found := map[string]string{}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		found[key] = value
	}
	if found["system"] != "Linux" {
		return fmt.Errorf("it runs %s; honeyant needs Linux", found["system"])
	}
	h.facts = facts{
		keyFile: found["key"], arch: archOf(found["processor"]), distribution: found["distribution"], hostname: found["host"], machine: found["machine"],
		manager: found["manager"], unit: found["unit"], program: found["program"], sum: found["sum"], owner: found["package"],
		member: found["member"] != "", removed: found["removed"] != "", drained: found["drained"] != "", aside: found["aside"] != "",
		pinned: found["pinned"] != "", nat: found["nat"] != "", port: found["port"], before: found["before"]}
	h.removed, h.drained = h.member && (h.removed || h.drained), h.member && h.drained
	h.colonyID = found["colony"]
	h.distribution = cmp.Or(h.distribution, "Linux")
	if _, err := strconv.ParseUint(h.port, 10, 16); err != nil {
		h.port = config.DefaultPort
	}
	return nil
}

// each runs in parallel on all machines that have not failed, and records their errors.
func (f *fleet) each(work func(*host) error) {
	var all sync.WaitGroup
	for _, h := range f.hosts {
		if h.err == nil {
			all.Go(func() { h.err = work(h) })
		}
	}
	all.Wait()
}

// stage copies the right program to a machine, next to any installed one.
func (f *fleet) stage(ctx context.Context, h *host) error {
	p := f.programs[h.arch]
	if p == nil {
		return fmt.Errorf("it needs a program for %s: name one with --program, such as honeyant-linux-%s from the release", h.arch, h.arch)
	}
	raw, err := p.bytes()
	if err != nil {
		return err
	}
	_, err = h.do(ctx, call{words: []string{"stage", p.sum}, input: bytes.NewReader(raw), limit: copyTime})
	h.staged = err == nil
	return err
}

// service installs the service on a machine.
func (h *host) service(ctx context.Context) error {
	for _, f := range dist.Files(h.manager, h.program) {
		if _, err := h.do(ctx, call{words: []string{"file", f.Path, fmt.Sprintf("%o", f.Mode)}, input: strings.NewReader(f.Text)}); err != nil {
			return err
		}
	}
	return nil
}

// Markers on a machine. The first lies in the identity, so that it ends with that.
const (
	drainedFile = nodeDir + "identity/drained"
	removedFile = nodeDir + "removed"
)

// write makes an empty file on a machine.
func (h *host) write(ctx context.Context, path string) error {
	_, err := h.do(ctx, call{words: []string{"file", path, "644"}, input: strings.NewReader("")})
	return err
}

// status runs `honeyant status` on a machine.
func (h *host) status(ctx context.Context) (s api.Status, err error) {
	err = h.ask(ctx, &s, call{words: []string{"present", "status", "--json"}, limit: 30 * time.Second})
	h.node = cmp.Or(s.Self, h.node)
	return s, err
}

// final is an error that a retry cannot cure.
type final struct{ error }

func (f final) Unwrap() error { return f.error }

// unlessUnanswered makes the failure of a command final, unless the daemon may answer later.
func unlessUnanswered(err error) error {
	if exit := new(exitError); errors.As(err, &exit) && exit.code != unanswered {
		return final{err}
	}
	return err
}

// progressEvery is the longest time for which a wait stays silent.
const progressEvery = 15 * time.Second

// until retries until success or a final error.
func (h *host) until(ctx context.Context, limit time.Duration, ask func() error) error {
	late, progress := time.After(limit), time.Tick(progressEvery)
	for {
		err := ask()
		if err == nil || errors.As(err, new(final)) {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Canceled
		case <-late:
			return err
		case <-progress:
			h.say("still waiting: " + honeyant.Plain(err))
		case <-time.After(500 * time.Millisecond):
		}
	}
}

// start starts honeyant and waits until it answers.
func (h *host) start(ctx context.Context, how string) (s api.Status, err error) {
	if _, err := h.do(ctx, call{words: []string{"start", how}}); err != nil {
		return s, err
	}
	err = h.until(ctx, startTime, func() error {
		s, err = h.status(ctx)
		return h.unlessItRests(ctx, err)
	})
	if err == nil || ctx.Err() != nil {
		return s, err
	}
	if said, bad := h.do(ctx, call{words: []string{"why"}}); bad == nil && strings.TrimSpace(said) != "" {
		return s, fmt.Errorf("honeyant does not start: %s", strings.TrimSpace(said))
	}
	return s, fmt.Errorf("honeyant does not start: %w", err)
}

// stop stops the daemon. A service manager fails at that if it has no such service.
func (h *host) stop(ctx context.Context) error {
	if h.manager != "none" && h.unit == "" {
		return nil
	}
	_, err := h.do(ctx, call{words: []string{"stop"}})
	return err
}

// unlessItRests makes an error final if the daemon has exited and will not restart.
func (h *host) unlessItRests(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	if rests, _ := h.do(ctx, call{words: []string{"rests"}}); rests != "" {
		return final{err}
	}
	return err
}

// startTime bounds a daemon's start, which may scan its disks after a crash.
const startTime = 3 * time.Minute
