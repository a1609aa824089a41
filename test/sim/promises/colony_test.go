package promises

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/failpoint/failpointtest"
	"github.com/honeyant/honeyant/test/sim"
)

const (
	noticed  = 4 * time.Second // until a death is: three heartbeats
	outAfter = 30 * time.Second
	ever     = 1000 * time.Hour
	rest     = 15 * time.Second // after a disturbance, until all is as ever
)

// colony carries out a plan.
type colony struct {
	c       *sim.Cluster
	p       *plan
	ledger  *ledger
	witness *witness
	rng     *rand.Rand // for contents
	dirs    []string
	files   int                           // names made so far
	gone    map[honeyant.NodeID]bool      // removed
	fell    map[honeyant.NodeID]time.Time // those that are away
	began   time.Time
	hurt    bool // more machines were away than status allowed, so a stop may report lost writes
}

// witness stands between the cluster and the test: what fails here is a finding, which rapid
// shortens, not the end of the test.
type witness struct {
	testing.TB
	mu     sync.Mutex // guards the rest
	broken string     // the first failure in a few words that are the same for all failures of the kind
	story  []string
}

// over ends a plan early.
type over struct{}

func (w *witness) Helper() {}

func (w *witness) Failed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.broken != ""
}

// breaks notes that a promise was broken.
func (w *witness) breaks(promise, format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.broken == "" {
		w.broken = promise
	}
	w.story = append(w.story, "!! "+fmt.Sprintf(format, args...))
}

func (w *witness) Errorf(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	w.breaks(text, "%s", text)
}
func (w *witness) Error(args ...any) { w.Errorf("%s", fmt.Sprint(args...)) }
func (w *witness) Fatalf(format string, args ...any) {
	w.Errorf(format, args...)
	panic(over{})
}
func (w *witness) Fatal(args ...any) { w.Fatalf("%s", fmt.Sprint(args...)) }

// play carries a plan out, and tells which promise was broken, "" if none, and what was done.
func play(t *testing.T, p *plan) (broken string, story []string) {
	w := &witness{TB: t}
	tune := func(c *config.Config) {
		var id honeyant.NodeID
		fmt.Sscanf(c.Name, "n%d", &id)
		m := p.Machines[min(int(id), len(p.Machines))-1]
		if m.Capacity == 0 {
			c.Stores = nil
		} else {
			c.Stores[0].Capacity = config.Size(m.Capacity)
		}
		c.Zone, c.OutAfter = m.Zone, outAfter
	}
	defer func() {
		if r := recover(); r != nil {
			panic(fmt.Sprintf("%v\n%s", r, strings.Join(w.story, "\n")))
		}
	}()
	sim.Run(t, sim.Options{Nodes: 1, Seed: p.Seed, Tune: tune}, func(c *sim.Cluster) {
		defer func() {
			if r := recover(); r != nil && r != (over{}) {
				panic(r)
			}
		}()
		c.TB = w
		r := &colony{c: c, p: p, ledger: newLedger(), witness: w, rng: rand.New(rand.NewPCG(p.Seed, 1)), began: time.Now(),
			gone: map[honeyant.NodeID]bool{}, fell: map[honeyant.NodeID]time.Time{}}
		r.live()
	})
	return w.broken, w.story
}

// say adds a line to the story.
func (r *colony) say(format string, args ...any) {
	r.witness.mu.Lock()
	defer r.witness.mu.Unlock()
	r.witness.story = append(r.witness.story, fmt.Sprintf("%6.1fs %s", time.Since(r.began).Seconds(), fmt.Sprintf(format, args...)))
}

func (r *colony) live() {
	first := len(r.p.Machines)
	r.say("n1 begins a colony: %v", r.p.Machines[0])
	for _, m := range r.p.Machines[1:] {
		r.say("%v joins: %v", r.c.Join().ID, m)
	}
	if slices.ContainsFunc(r.p.Machines, func(m machine) bool { return m.Capacity > 0 }) {
		r.c.Settle()
	} else {
		r.rest() // status is never content with that
	}
	r.mkdir("all")
	for i := range first {
		r.mkdir(honeyant.NodeID(i + 1).String())
	}
	points := failpointtest.Random(r.p.Seed)
	r.say("fault points: %v", points)
	off := failpointtest.On(r.c.TB, r.p.Seed, points...)
	for _, s := range r.p.Steps {
		r.do(s)
	}
	off() // a trial judges the death of machines alone
	for _, t := range r.p.Trials {
		if !r.try(t) {
			break
		}
	}
	r.everybodyBack()
	r.rest()
	if r.p.Dark {
		r.burst(2, 20_000)
		r.fall(powerOff, r.up()...)
		r.everybodyBack()
		r.rest()
	}
	for _, id := range r.up() { // what was given up while machines were away is told once more here, not by the end of the daemon
		_ = sim.Files{Host: r.c.Host(id)}.Sync(context.Background())
	}
	defer failpointtest.On(r.c.TB, r.p.Seed, points...)()
	r.look("when all machines are back", r.up()...)
}

// up are the machines that run.
func (r *colony) up() (ids []honeyant.NodeID) {
	for _, h := range r.c.Hosts() {
		if h.Node() != nil && !r.gone[h.ID] {
			ids = append(ids, h.ID)
		}
	}
	return ids
}

// members are the machines that belong to the colony.
func (r *colony) members() int { return len(r.c.Hosts()) - len(r.gone) }

func (r *colony) who(nth int) honeyant.NodeID { ids := r.up(); return ids[nth%len(ids)] }

func (r *colony) mkdir(name string) {
	if err := (sim.Files{Host: r.c.Host(r.who(0))}).Mkdir(context.Background(), name); err != nil {
		r.c.TB.Fatalf("a directory cannot be made: %v", err)
	}
	r.dirs = append(r.dirs, name)
}

// mayGo reports whether the colony can go on for a while without a machine. Nobody promised that;
// status did not say it.
func (r *colony) mayGo(id honeyant.NodeID) bool {
	voters, up := 0, 0
	for _, one := range r.c.Leader().Node().Map().Nodes {
		if one.Role == honeyant.RoleVoter && one.State != honeyant.NodeRemoved {
			voters++
			if r.c.Host(one.ID).Node() != nil && one.ID != id {
				up++
			}
		}
	}
	return up > voters/2
}

func (r *colony) do(s step) {
	switch s.Kind {
	case write:
		r.write(s)
	case burst:
		r.burst(s.File, s.Size)
	case pause:
		r.say("nothing happens for %v", s.Last)
		sim.Sleep(s.Last)
	case away, leave:
		id := r.who(s.Who)
		if len(r.up()) > 1 && !r.mayGo(id) {
			return
		}
		r.ledger.risk(ever)
		r.fall(s.Fall, id)
		if s.Kind == away || len(r.up()) == 0 {
			sim.Sleep(s.Last)
			r.start(id)
		}
	case back:
		r.everybodyBack()
	case cut:
		a, b := r.who(s.Who), r.who(s.Other)
		if a == b {
			return
		}
		r.say("nothing passes between %v and %v for %v", a, b, s.Last)
		r.ledger.disturbed(s.Last + rest)
		r.ledger.fell([]honeyant.NodeID{a, b}) // who is cut off counts as crashed for what others use
		r.ledger.risk(s.Last + rest)
		r.c.World.Cut(a, b)
		time.AfterFunc(s.Last, r.c.Heal)
	case join:
		r.p.Machines = append(slices.Clone(r.p.Machines), s.Machine)
		r.say("%v joins: %v", r.c.Join().ID, s.Machine)
	case ail:
		r.ail(s)
	case retire:
		r.retire(r.who(s.Who))
	case policy:
		r.setPolicy(r.dirs[s.Other%len(r.dirs)], s.Policy)
	case clone:
		r.clone(s)
	case fill:
		r.fill()
	}
}

// content is bytes that nobody else wrote.
func (r *colony) content(n int) []byte {
	b := make([]byte, n+8)
	for i := 0; i < n; i += 8 {
		x := r.rng.Uint64()
		for j := range 8 {
			b[i+j] = byte(x >> (8 * j))
		}
	}
	return b[:n:n]
}

func (r *colony) fresh(dir string) string {
	r.files++
	return fmt.Sprintf("%s/f%d", dir, r.files)
}

// write does one change of one file, as a program does that works alone.
func (r *colony) write(s step) {
	ctx, id := context.Background(), r.who(s.Who)
	f := sim.Files{Host: r.c.Host(id), Unsynced: true, Fsync: s.Sync == fsynced}
	dir := r.dirs[s.Other%len(r.dirs)]
	name, old := r.ledger.pick(s.File)
	if name == "" {
		s.Change = create
	}
	data := r.content(s.Size)
	if s.Sync == watched {
		if release := r.watch(id, name); release == nil || s.Change != extend {
			s.Sync = closed
		} else {
			defer release()
		}
	}
	var err error
	switch s.Change {
	case create:
		name = r.fresh(dir)
		err = f.Create(ctx, name, data)
		r.ledger.told(id, name, data, true, err)
	case extend:
		err = f.Append(ctx, name, data)
		r.ledger.told(id, name, append(slices.Clone(old), data...), true, err)
	case replace:
		over := name
		name = r.fresh(dir)
		err = f.Create(ctx, name, data)
		r.ledger.told(id, name, data, true, err)
		if err == nil {
			err = f.Rename(ctx, name, over, true)
			r.ledger.renamed(id, name, over, err)
			name = over
		}
	case rename:
		to := r.fresh(dir)
		err = f.Rename(ctx, name, to, false)
		r.ledger.renamed(id, name, to, err)
	case remove:
		err = f.Remove(ctx, name)
		r.ledger.told(id, name, nil, false, err)
	}
	if err == nil && (s.Sync == synced || s.Sync == fsynced && s.Change == replace) { // a rename needs its own fsync
		if err = f.Sync(ctx); err == nil {
			r.ledger.stored(id, "")
		}
	} else if err == nil && (s.Sync == fsynced && s.Change < replace || s.Sync == watched) {
		r.ledger.stored(id, name)
	}
	r.say("%v: %s %s, %d bytes, %s%s", id, [...]string{"create", "append to", "replace", "rename", "remove"}[s.Change], name, s.Size,
		[...]string{"closed", "fsynced", "synced", "closed while another machine has it open"}[s.Sync], outcome(err))
	r.judge(err)
}

// watch has another machine than that of the writer open a file; nil: there is none, or it cannot.
func (r *colony) watch(writer honeyant.NodeID, name string) (release func()) {
	for _, id := range r.up() {
		if id == writer || name == "" {
			continue
		}
		if done, err := (sim.Files{Host: r.c.Host(id)}).Hold(context.Background(), name); err == nil {
			return func() { _ = done() } // its machine may have died meanwhile
		}
	}
	return nil
}

func outcome(err error) string {
	if err == nil {
		return ""
	}
	return ": " + err.Error()
}

// judge looks at an error that a program got: there is none while all is well, but for want of
// space.
func (r *colony) judge(err error) {
	if err == nil || errors.Is(err, honeyant.NoSpace) {
		return
	}
	r.ledger.mu.Lock()
	calm := time.Now().After(r.ledger.calm.Add(30 * time.Second))
	r.ledger.mu.Unlock()
	if calm && len(r.fell) == 0 {
		r.witness.breaks("a program got an error while nothing was wrong", "%v", err)
	}
}

// burst makes new files on all machines at the same time.
func (r *colony) burst(files, size int) {
	var wg sync.WaitGroup
	ids := r.up()
	r.say("%d files of %d bytes on each of %v", files, size, ids)
	for _, id := range ids {
		names, contents := make([]string, files), make([][]byte, files)
		for i := range files {
			names[i], contents[i] = r.fresh(r.dirs[int(id)%len(r.dirs)]), r.content(size)
		}
		wg.Go(func() {
			for i, name := range names {
				err := sim.Files{Host: r.c.Host(id), Unsynced: true}.Create(context.Background(), name, contents[i])
				r.ledger.told(id, name, contents[i], true, err)
				r.judge(err)
			}
		})
	}
	wg.Wait()
}

// fall ends machines, all at the same moment.
func (r *colony) fall(how fall, ids ...honeyant.NodeID) {
	r.say("%v %v", ids, how)
	r.ledger.disturbed(rest)
	switch how {
	case powerOff:
		r.c.PowerOff(ids...)
	case killed:
		r.c.Kill(ids...)
	case stopped:
		var wg sync.WaitGroup
		for _, id := range ids {
			wg.Go(func() {
				if err := r.c.TryStop(id); err != nil && !(r.hurt && errors.Is(err, honeyant.Unavailable)) {
					r.witness.Errorf("stop %v: %v", id, err)
				}
			})
		}
		wg.Wait()
	}
	if how != stopped {
		r.ledger.fell(ids)
	}
	for _, id := range ids {
		r.fell[id] = time.Now()
	}
}

func (r *colony) start(id honeyant.NodeID) {
	r.say("%v is back", id)
	r.c.Start(id)
	r.ledger.disturbed(rest)
	delete(r.fell, id)
	if len(r.fell) == 0 {
		r.ledger.risk(rest)
	}
}

func (r *colony) everybodyBack() {
	for _, h := range r.c.Hosts() {
		if _, away := r.fell[h.ID]; away {
			r.start(h.ID)
		}
	}
}

// rest waits until the colony is as it wants to be.
func (r *colony) rest() {
	sim.Sleep(rest)
	r.c.Leader()
}

// retire drains a machine and removes it, unless the others have no room for what it holds.
func (r *colony) retire(id honeyant.NodeID) {
	if r.members() < 2 || len(r.fell) > 0 {
		return
	}
	ask := func(command string, params, result any) error { return r.c.Leader().Command(command, params, result) }
	if err := ask("node.drain", api.DrainRequest{Node: id.String()}, nil); err != nil && !strings.Contains(err.Error(), "no store") {
		r.say("%v cannot be drained: %v", id, err)
		return
	}
	var p api.DrainProgress
	for range 60 {
		if err := ask("node.drained", api.Target{Node: id.String()}, &p); err == nil && p.Done {
			break
		}
		sim.Sleep(time.Second)
	}
	var err error
	for range 3 { // who leads hands that over first
		if err = ask("node.remove", api.RemoveRequest{Node: id.String()}, nil); err == nil {
			break
		}
		sim.Sleep(time.Second)
	}
	if err != nil {
		r.say("%v stays: %v, %v", id, p, err)
		if err := ask("node.drain", api.DrainRequest{Node: id.String(), Undo: true}, nil); err != nil {
			r.say("%v cannot be taken back: %v", id, err)
		}
		return
	}
	r.say("%v was drained and removed", id)
	r.ledger.disturbed(rest)
	r.ledger.fell([]honeyant.NodeID{id})
	r.gone[id] = true
	sim.Sleep(5 * time.Second)
	r.c.PowerOff(id)
}

func (r *colony) setPolicy(dir string, p honeyant.Policy) {
	m := r.c.Leader().Node().Map()
	var stores []honeyant.StoreID
	for _, s := range m.Stores {
		if s.State != honeyant.StoreRemoved {
			stores = append(stores, s.ID)
		}
	}
	if p.Placement == honeyant.PlacePinned {
		var pinned []honeyant.StoreID
		for _, nth := range p.Pinned {
			if len(stores) > 0 && !slices.Contains(pinned, stores[int(nth)%len(stores)]) {
				pinned = append(pinned, stores[int(nth)%len(stores)])
			}
		}
		if p.Pinned = pinned; len(pinned) == 0 {
			return
		}
	}
	err := r.c.Leader().Node().SetPolicy(context.Background(), handlers.PolicyRequest{Path: dir, Policy: p})
	r.say("policy of %s: %s%s", dir, policyText(p), outcome(err))
}

// fill writes until the colony says that it is full, or much is written.
func (r *colony) fill() {
	ctx, size, full := context.Background(), 2<<20, 0
	r.ledger.hurry(true)
	defer r.ledger.hurry(false)
	n := 0
	for ; n < 60 && full < 3; n++ {
		id := r.who(n)
		name, data := r.fresh(r.dirs[n%len(r.dirs)]), r.content(size)
		err := sim.Files{Host: r.c.Host(id), Unsynced: true}.Create(ctx, name, data)
		r.ledger.told(id, name, data, true, err)
		r.judge(err)
		if errors.Is(err, honeyant.NoSpace) {
			full++
			size /= 4
		} else if err != nil {
			break
		}
	}
	r.say("%d files are written to fill the colony, of which %d find no room", n, full)
}

// look reads everything from machines in turn and compares it with what was acknowledged.
func (r *colony) look(when string, from ...honeyant.NodeID) {
	ctx := context.Background()
	found := map[string][]byte{}
	reader := func(i int) sim.Files { return sim.Files{Host: r.c.Host(from[i%len(from)])} }
	for i, dir := range r.dirs {
		names, err := reader(i).List(ctx, dir)
		if err != nil {
			r.witness.breaks("names cannot be read "+when, "%s on %v: %v", dir, reader(i).Host.ID, err)
			panic(over{})
		}
		for _, name := range names {
			found[dir+"/"+name] = nil
		}
	}
	there := len(found)
	for _, name := range r.ledger.paths() {
		if _, ok := found[name]; !ok {
			found[name] = nil
			continue
		}
	}
	i := 0
	for name := range found {
		i++
		data, err := reader(i).Get(ctx, name)
		switch {
		case errors.Is(err, honeyant.NotExist):
		case err != nil:
			r.witness.breaks("acknowledged bytes cannot be read "+when, "%s on %v: %v", name, reader(i).Host.ID, err)
			panic(over{})
		default:
			found[name] = append([]byte{}, data...)
		}
	}
	faults := r.ledger.looked(found)
	for _, fault := range faults {
		r.witness.breaks("acknowledged bytes are not there "+when, "%s", fault)
	}
	r.say("%d files are read %s", there, when)
	if len(faults) > 0 {
		panic(over{})
	}
}
