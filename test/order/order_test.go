package order

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/seedtest"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/fairclock"
)

var (
	duration = flag.Duration("duration", 0, "begin random rounds for this long, after the fixed ones")
	only     = flag.String("rounds", "", "a regular expression for the names of the rounds")
	atOnce   = flag.Int("colonies", 4, "colonies that share the rounds, which mostly wait")
)

// The moments of a fault.
const (
	beforeSignal = "before"   // under the lock, or between the close and the name
	afterSignal  = "after"    // as soon as the call has returned
	anywhere     = "anywhere" // the program does not wait for it
)

// The machines that can lead when a round begins.
const (
	victimLeads = iota
	partnerLeads
	thirdLeads
)

// plan describes a round.
type plan struct {
	Signal, Fault string
	Steps         int // the fault strikes in this step of the first program
	Moment        string
	Lasts         time.Duration
	Leader        int
	// Quiet makes the second program rest until the fault, and the first one hurry. Its machine
	// then keeps all leases and locks, and has the most to lose.
	Quiet   bool
	Waiting bool // the second machine gets files that wait for the failed one
	Seed    uint64
}

// fixed has each signal, in the rounds that would show its known mistakes.
var fixed = []plan{
	{Signal: "fcntl", Fault: "cut", Steps: 10, Moment: beforeSignal, Leader: thirdLeads, Waiting: true},
	{Signal: "flock", Fault: "pause", Steps: 20, Moment: beforeSignal, Leader: victimLeads},
	{Signal: "flock", Fault: "cut", Steps: 10, Moment: afterSignal, Leader: partnerLeads, Quiet: true},
	{Signal: "mapping", Fault: "crash", Steps: 20, Moment: anywhere, Leader: thirdLeads},
	{Signal: "sqlite", Fault: "cut", Steps: 20, Moment: afterSignal, Leader: partnerLeads, Quiet: true},
	{Signal: "mv", Fault: "pause", Steps: 3, Moment: afterSignal, Leader: thirdLeads, Quiet: true},
	{Signal: "rename", Fault: "pause", Steps: 6, Moment: afterSignal, Leader: thirdLeads, Quiet: true},
	{Signal: "rename", Fault: "kill", Steps: 20, Moment: afterSignal, Leader: partnerLeads, Quiet: true},
	{Signal: "marker", Fault: "cut", Steps: 6, Moment: afterSignal, Leader: thirdLeads, Quiet: true},
	{Signal: "unlink", Fault: "pause", Steps: 40, Moment: afterSignal, Leader: partnerLeads, Quiet: true},
	{Signal: "log", Fault: "cut", Steps: 12, Moment: afterSignal, Leader: partnerLeads, Quiet: true},
	{Signal: "log", Fault: "kill", Steps: 12, Moment: afterSignal, Leader: victimLeads, Quiet: true},
	{Signal: "lock-file", Fault: "kill", Steps: 12, Moment: afterSignal, Leader: thirdLeads, Quiet: true},
	{Signal: "mkdir", Fault: "pause", Steps: 12, Moment: afterSignal, Leader: thirdLeads, Quiet: true},
}

func (p plan) signal() signal {
	return signals[slices.IndexFunc(signals, func(s signal) bool { return s.name == p.Signal })]
}

func (p plan) fault() fault {
	return faults[slices.IndexFunc(faults, func(f fault) bool { return f.name == p.Fault })]
}

func pick[T any](chance *rand.Rand, from ...T) T { return from[chance.IntN(len(from))] }

// planOf depends only on the seed and the number, so that one round can be repeated alone.
func planOf(seed uint64, number int) plan {
	chance := rand.New(rand.NewPCG(seed, uint64(number)))
	p := plan{
		Signal:  pick(chance, signals...).name,
		Fault:   pick(chance, faults...).name,
		Steps:   pick(chance, 1, 3, 6, 12, 20, 40),
		Moment:  pick(chance, beforeSignal, afterSignal, anywhere),
		Lasts:   pick(chance, 300*time.Millisecond, 2*time.Second, failOver, failOver, 12*time.Second),
		Leader:  pick(chance, victimLeads, partnerLeads, thirdLeads),
		Quiet:   chance.IntN(2) == 0,
		Waiting: chance.IntN(5) == 0,
	}
	if number < len(fixed) {
		p = fixed[number]
		p.Lasts = failOver
	}
	p.Seed = chance.Uint64()
	return p
}

func TestMain(m *testing.M) {
	spec := os.Getenv(programEnv)
	if spec == "" {
		os.Exit(m.Run())
	}
	var p program
	err := json.Unmarshal([]byte(spec), &p)
	if err == nil {
		err = p.main()
	}
	if err != nil {
		fmt.Printf("%s on %s: %v\n", p.Role, p.Machine, err)
		os.Exit(1)
	}
}

// schedule hands the rounds to the colonies.
type schedule struct {
	seed  uint64
	only  *regexp.Regexp
	clock fairclock.Clock

	mu    sync.Mutex
	next  int
	began time.Time // of the random rounds
}

func (s *schedule) take() (name string, p plan, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	const mostRounds = 1_000_000 // ends the search for a name that no round has
	for s.next < mostRounds {
		if s.next == len(fixed) {
			s.began = time.Now()
		}
		if s.next >= len(fixed) && (*duration == 0 || time.Since(s.began) > *duration) {
			break
		}
		p = planOf(s.seed, s.next)
		s.next++
		name = fmt.Sprintf("%d-%s-%s", s.next, p.Signal, p.Fault)
		if s.only.MatchString(name) {
			return name, p, true
		}
	}
	return "", p, false
}

func TestOrder(t *testing.T) {
	options := localcluster.Options{Namespaces: true, Program: os.Getenv(localcluster.ProgramEnv)}
	if testing.Short() {
		t.Skip("run by make suite NAME=order")
	}
	_, err := exec.LookPath("sqlite3")
	err = cmp.Or(options.Check(), err)
	if err != nil {
		t.Skip(err)
	}
	dir := t.TempDir()
	scratch, err := os.Create(filepath.Join(dir, "clock"))
	if err == nil && options.Program == "" {
		options.Program, err = localcluster.Build(dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	defer scratch.Close()
	s := &schedule{seed: seedtest.One(t), only: regexp.MustCompile(*only)}
	go s.clock.Run(t.Context(), scratch)
	var colonies sync.WaitGroup
	for n := range *atOnce {
		colonies.Go(func() {
			s.playStories(t, options, n)
			for name, p, ok := s.take(); ok; name, p, ok = s.take() {
				t.Run(name, func(t *testing.T) { s.play(t, options, name, p) })
			}
		})
		time.Sleep(time.Second) // so that they are busy at different times
	}
	colonies.Wait()
	for name, play := range slowRounds { // afterwards, since their limits have less room
		if s.only.MatchString(name) {
			colonies.Go(func() { t.Run(name, func(t *testing.T) { s.playSlow(t, options, play) }) })
		}
	}
	colonies.Wait()
}

// play gives each round a new colony, whose daemons remember nothing about earlier programs.
func (s *schedule) play(t *testing.T, options localcluster.Options, name string, p plan) {
	c := localcluster.Start(t, options)
	defer func() {
		if t.Failed() {
			t.Logf("to repeat it: make suite NAME=order SEED=%d ROUNDS=^%s; HONEYANT_KEEP=yes keeps %s", s.seed, name, c.Dir)
		}
	}()
	r := &round{plan: p, t: t, colony: c, clock: &s.clock, work: filepath.Join(c.Dir, "work")}
	c.Must(mkdir(r.work))
	r.play()
}

func TestFixedRoundsLeaveNothingOut(t *testing.T) {
	for _, s := range signals {
		if !slices.ContainsFunc(fixed, func(p plan) bool { return p.Signal == s.name }) {
			t.Errorf("the signal %s meets no fault", s.name)
		}
	}
	for _, f := range faults {
		if !slices.ContainsFunc(fixed, func(p plan) bool { return p.Fault == f.name }) {
			t.Errorf("the fault %s has no round", f.name)
		}
	}
}
