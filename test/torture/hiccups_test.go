package torture

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
)

var (
	onlyLasts = flag.String("lasts", "2s,3s,5s,9s,14s,19s,35s,70s", "lengths of hiccups to draw from")
	realTree  = flag.String("tree", "", "move a copy of this directory into a colony, through hiccups")
)

// harmless is the length below which a hiccup gives programs no error.
const harmless = 20 * time.Second

// hiccup is a fault that no process dies of.
type hiccup struct {
	name    string
	strike  func(*hiccupRound, *machine) (heal func())
	before  func(*hiccupRound, *machine)
	audible bool // the daemon can still talk to the others
}

var hiccups = []hiccup{
	{name: "pause", strike: pauseAtOnce},
	{name: "cut", strike: toggled((*machine).Cut)},
	{name: "cut-in", strike: toggled(cutIn)},
	{name: "cut-out", strike: toggled(cutOut)},
	{name: "stall-disk", strike: stallDisk, before: displaceCache, audible: true},
	{name: "short-memory", strike: eatMemory, audible: true},
	{name: "long-queue", strike: congest, audible: true},
}

func toggled(set func(*machine, bool)) func(*hiccupRound, *machine) func() {
	return func(_ *hiccupRound, m *machine) func() {
		set(m, true)
		return func() { set(m, false) }
	}
}

func pauseAtOnce(_ *hiccupRound, m *machine) func() {
	m.Signal(syscall.SIGSTOP) // Pause takes a while to find it
	m.Pause(true)
	return func() { m.Pause(false) }
}

func displaceCache(r *hiccupRound, m *machine) { r.hardware[m].DisplaceCache() }

func stallDisk(r *hiccupRound, m *machine) func() { return r.hardware[m].Disk.Stall() }

// eatMemory returns when the memory is short.
func eatMemory(r *hiccupRound, m *machine) func() {
	h := r.hardware[m]
	eater := r.launch(m, "work", "eater")
	r.await(callsEnd, "the memory of "+m.Name+" to be short", func() bool {
		spare, err := h.Memory.Spare()
		r.Must(err)
		return spare < 2*spareMemory || eater.Exited(0)
	})
	before := h.Disk.BytesRead()
	return func() {
		if eater.Exited(0) {
			r.note("the program that ate the memory ended early: %s", eater.Cmd.ProcessState)
		}
		eater.Signal(syscall.SIGKILL)
		r.note("%s read %d MiB from its disk", m.Name, (h.Disk.BytesRead()-before)>>20)
	}
}

func congest(r *hiccupRound, m *machine) func() {
	const mbit, queue = 2, 2 * time.Second
	end := m.Congest(mbit, queue)
	r.launch(m, "work", "uploader") // small files alone fill no queue
	return func() { r.note("the queue grew to %s", end().Round(time.Millisecond)) }
}

// hiccupPlan is what the seed decides about a round of hiccups.
type hiccupPlan struct {
	fault string
	role  string // of the victim: leader or follower
	lasts time.Duration
	tools []string
	delay time.Duration // from the start of the copies to the hiccup

	after     bool // instead, it strikes just as a copy has ended
	elsewhere bool // the tools do not run on the victim
	watched   bool // the other machines begin before the hiccup, so the directories are shared
	lock      bool // the victim holds an unrelated lock that another machine wants
	neighbour bool // another machine makes other names in the same directories
}

// hiccupDealer draws the plans that the flags allow.
type hiccupDealer struct {
	chance *rand.Rand
	faults deck[hiccup]
	lasts  deck[time.Duration]
	tools  deck[string]
	roles  []string
}

func hiccupsNamed(t *testing.T, list string) []hiccup {
	return choose(t, list, hiccups, func(h hiccup) string { return h.name })
}

func newHiccupDealer(t *testing.T) *hiccupDealer {
	d := &hiccupDealer{chance: rand.New(rand.NewPCG(*seed, 0))}
	d.faults.all = hiccupsNamed(t, *onlyFaults)
	d.tools.all = copyTools
	d.roles = choose(t, *onlyVictims, []string{"leader", "follower"}, func(role string) string { return role })
	for text := range strings.SplitSeq(*onlyLasts, ",") {
		lasts, err := time.ParseDuration(text)
		if err != nil || lasts <= 0 {
			t.Fatalf("LASTS=%s: want lengths such as 2s,35s", *onlyLasts)
		}
		if *realTree == "" || lasts < harmless {
			d.lasts.all = append(d.lasts.all, lasts)
		}
	}
	if len(d.lasts.all) == 0 {
		t.Fatalf("LASTS=%s: TREE needs a length below %s, because mv must succeed", *onlyLasts, harmless)
	}
	return d
}

func (d *hiccupDealer) deal() hiccupPlan {
	oneIn := func(n int) bool { return d.chance.IntN(n) == 0 }
	p := hiccupPlan{
		fault:     d.faults.deal(d.chance).name,
		role:      pick(d.chance, d.roles),
		lasts:     d.lasts.deal(d.chance),
		tools:     []string{d.tools.deal(d.chance)},
		delay:     time.Duration(d.chance.IntN(500)) * time.Millisecond,
		after:     oneIn(3),
		elsewhere: oneIn(5),
		watched:   oneIn(4),
		lock:      oneIn(2),
		neighbour: oneIn(3),
	}
	if oneIn(2) {
		p.tools = slices.Compact(append(p.tools, d.tools.deal(d.chance)))
	}
	return p
}

func TestHiccups(t *testing.T) {
	if *duration == 0 {
		t.Skip("run by make suite NAME=hiccups")
	}
	*seed = cmp.Or(*seed, 1+rand.Uint64N(1e9))
	dealer := newHiccupDealer(t)
	r := newRun(t, nil, []workload{copies})
	r.cheap = true
	r.again = strings.Replace(r.again, "torture", "hiccups", 1)
	fmt.Println(r.again)
	if *realTree != "" {
		if _, err := os.ReadDir(*realTree); err != nil {
			t.Fatalf("TREE must be a directory: %v", err)
		}
		moveRealTree(newHiccupColony(t, r), dealer)
		return
	}
	began, number := time.Now(), 0
	goesOn := func() bool { return !t.Failed() && (number == 0 || time.Since(began) < *duration) }
	for n := 1; goesOn(); n++ {
		t.Run(fmt.Sprint("colony", n), func(t *testing.T) {
			c := newHiccupColony(t, r)
			c.Must(makeSource(sourceDir(c.work), dealer.chance))
			for i := 0; i < roundsPerColony && goesOn(); i++ {
				number++
				newHiccupRound(c, number).play(dealer.deal())
			}
		})
	}
}

func newHiccupColony(t *testing.T, r *run) *colony {
	c := newColony(t, r, 3)
	first := newHiccupRound(c, 0)
	first.finish(first.launch(c.Machines[0], "prepare", ""))
	return c
}

// moveRealTree strikes again and again while one mv runs, and once more when it has ended.
func moveRealTree(c *colony, dealer *hiccupDealer) {
	const calm = 5 * time.Second // or two hiccups would be one long one
	c.Must(localcluster.Run("cp", "-a", *realTree+"/.", sourceDir(c.work)))
	r := newHiccupRound(c, 1)
	r.writer = r.inRole(pick(dealer.chance, dealer.roles))
	r.note("%s moves a copy of %s", r.writer.Name, *realTree)
	r.launch(r.writer, "work", "move-once")
	r.awaitEvent(r.writer, "mv", begun)
	for ended := false; !ended; {
		p := dealer.deal()
		r.victim = r.writer
		if p.elsewhere {
			r.victim = r.next(r.writer)
		}
		r.suffer(p, func() {
			ended = r.happens(calm, r.writer, "mv", done)
		})
		r.awaitWhole()
	}
	r.check()
}
