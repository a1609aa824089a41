package torture

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/fairclock"
)

const roundsPerColony = 6

var (
	duration     = flag.Duration("duration", 0, "begin rounds for this long")
	seed         = flag.Uint64("seed", 0, "default: a new one")
	onlyFaults   = flag.String("faults", "", "faults to draw from, with commas; default: all")
	onlyWork     = flag.String("workloads", "", "workloads to draw from; default: all")
	onlyMachines = flag.String("machines", "2,3,3,3,4,5", "sizes of colonies to draw from")
	onlyVictims  = flag.String("victims", "leader,follower", "roles to draw from")
	onlyLengths  = flag.String("lengths", "short,short,short,long,forever", "lengths of faults to draw from")
	behindNAT    = flag.Int("nat", 0, "put so many machines behind NAT, as far as two relays remain (one of two machines)")
	delay        = flag.Duration("delay", 0, "the round trip between any two machines")
	far          = flag.Bool("far", false, "let the workload mixed keep far copies in its bucket")
)

// farEnv passes the flag far on to the programs.
const farEnv = "HONEYANT_TORTURE_FAR"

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
		fmt.Println(err)
		os.Exit(1)
	}
}

// run is what all colonies of a test share.
type run struct {
	dir, program string
	again        string // the command that repeats it
	clock        *fairclock.Clock
	grace        time.Duration // is added to each promise about time before it counts as broken
	thrifty      bool          // programs slow down while the test only waits
	quiet        bool          // timelines are printed only with a finding
	cheap        bool          // machines have little memory, half a processor and a slow disk
}

func TestTorture(t *testing.T) {
	if *duration == 0 {
		t.Skip("run by make suite NAME=torture")
	}
	*seed = cmp.Or(*seed, 1+rand.Uint64N(1e9))
	chance := rand.New(rand.NewPCG(*seed, 0))
	faults := deck[fault]{all: choose(t, *onlyFaults, slices.Concat(faults, disasters), func(f fault) string { return f.name })}
	if *behindNAT > 0 && *onlyFaults == "" { // the machine that is left may be one that nobody reaches
		faults.all = slices.DeleteFunc(faults.all, func(f fault) bool { return f.machines > 0 })
	}
	work := deck[workload]{all: choose(t, *onlyWork, workloads, func(w workload) string { return w.name })}
	r := newRun(t, faults.all, work.all)
	fmt.Println(r.again)
	var began time.Time
	for n, number := 1, 0; !t.Failed() && (n == 1 || time.Since(began) < *duration); n++ {
		size, err := strconv.Atoi(pick(chance, strings.Split(*onlyMachines, ",")))
		if err != nil || size < 2 {
			t.Fatalf("-machines=%s: want numbers from 2 up", *onlyMachines)
		}
		t.Run(fmt.Sprint("colony", n), func(t *testing.T) {
			c := newColony(t, r, size)
			if n == 1 {
				began = time.Now()
			}
			for i := 1; ; i++ {
				number++
				p := draw(chance, number, &faults, &work)
				if p.fault.machines > 0 {
					t.Run(fmt.Sprint("round", number), func(t *testing.T) { newColony(t, r, p.fault.machines).play(p) })
				} else if p.last = i >= roundsPerColony; !c.play(p) {
					return
				}
				if p.last || t.Failed() || time.Since(began) > *duration {
					return
				}
			}
		})
	}
}

// newRun fails if the host lacks anything: a torture that was asked for does not skip.
func newRun(t *testing.T, faults []fault, work []workload) *run {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(needs.Check())
	var tools []string
	for _, w := range work {
		tools = append(tools, w.needs...)
	}
	if slices.ContainsFunc(faults, func(f fault) bool { return f.name == "close-port" }) {
		tools = append(tools, "nft")
	}
	for _, tool := range tools {
		_, err := exec.LookPath(tool)
		must(err)
	}
	dir, err := os.MkdirTemp("", "honeyant-torture-")
	must(err)
	t.Cleanup(func() {
		if !t.Failed() {
			os.RemoveAll(dir)
		}
	})
	if *far {
		os.Setenv(farEnv, "1")
	}
	r := &run{dir: dir, program: os.Getenv(localcluster.ProgramEnv), clock: &fairclock.Clock{}, grace: slack + 50**delay} // promise 4
	r.again = fmt.Sprint("make suite NAME=torture SEED=", *seed)
	flag.Visit(func(f *flag.Flag) {
		if f.Name != "seed" && !strings.HasPrefix(f.Name, "test.") {
			r.again += fmt.Sprintf(" %s=%s", strings.ToUpper(f.Name), f.Value)
		}
	})
	if r.program == "" {
		r.program, err = localcluster.Build(dir)
		must(err)
	}
	info, err := os.Stat(r.program)
	must(err)
	if info.Mode()&0o001 == 0 { // other users run it too
		must(localcluster.Run("install", "-m", "755", r.program, filepath.Join(dir, "for-all")))
		r.program = filepath.Join(dir, "for-all")
	}
	scratch, err := os.Create(filepath.Join(dir, "clock"))
	must(err)
	go r.clock.Run(t.Context(), scratch)
	return r
}

// draw plans a round. It has few workloads, because one can hide another's faults: an fsync makes
// all earlier changes of its machine durable.
func draw(chance *rand.Rand, number int, faults *deck[fault], work *deck[workload]) plan {
	p := plan{number: number, fault: faults.deal(chance), chance: rand.New(rand.NewPCG(chance.Uint64(), 0)),
		role: pick(chance, strings.Split(*onlyVictims, ",")), length: pick(chance, strings.Split(*onlyLengths, ","))}
	if p.fault.machines == 1 {
		p.role = "leader"
	}
	if p.fault.suits != "" {
		work = &deck[workload]{all: named(p.fault.suits)}
		p.workloads = work.all[:1:1]
	}
	for range 1 + chance.IntN(4) {
		if w := work.deal(chance); !slices.ContainsFunc(p.workloads, func(o workload) bool { return o.name == w.name }) {
			p.workloads = append(p.workloads, w)
		}
	}
	p.lasts = pick(chance, []time.Duration{300, 2500, 5000, 9000}) * time.Millisecond
	switch {
	case p.fault.damages || p.fault.machines > 0:
		p.length = "short"
	case p.length == "forever" && !p.fault.forever:
		p.length = "long"
	}
	return p
}

func TestAColonyOfOneHasNoFollowerToStrike(t *testing.T) {
	alone := deck[fault]{all: slices.DeleteFunc(slices.Clone(disasters), func(f fault) bool { return f.machines != 1 })}
	chance := rand.New(rand.NewPCG(1, 0))
	for number := range 50 {
		if p := draw(chance, number, &alone, &deck[workload]{all: workloads}); p.role != "leader" {
			t.Fatalf("%s strikes a %s", p.fault.name, p.role)
		}
	}
}

// named returns the workloads in a list with commas.
func named(list string) (all []workload) {
	for name := range strings.SplitSeq(list, ",") {
		all = append(all, workloads[slices.IndexFunc(workloads, func(w workload) bool { return w.name == name })])
	}
	return all
}

// deck deals each of its cards once before any comes again.
type deck[T any] struct{ all, left []T }

func (d *deck[T]) deal(chance *rand.Rand) T {
	if len(d.left) == 0 {
		d.left = slices.Clone(d.all)
	}
	i := chance.IntN(len(d.left))
	card := d.left[i]
	d.left = slices.Delete(d.left, i, i+1)
	return card
}

// choose returns those of all that a flag names.
func choose[T any](t *testing.T, flag string, all []T, name func(T) string) (chosen []T) {
	if flag == "" {
		return all
	}
	var names []string
	for _, one := range all {
		names = append(names, name(one))
	}
	for _, want := range strings.Split(flag, ",") {
		i := slices.Index(names, want)
		if i < 0 {
			t.Fatalf("there is no %q: choose from %s", want, strings.Join(names, ","))
		}
		chosen = append(chosen, all[i])
	}
	return chosen
}
