package promises

// Disks that fail while their machines run. A step here begins a fault, holds status to what it
// then says, and ends the fault. What the disk did to the data stays for the trials.

import (
	"context"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/storage/disk"
	"github.com/honeyant/honeyant/test/sim"
)

// ail is the step in which a machine's disk fails. step.Other tells how.
const ail kind = -1

const (
	rots    = iota // it changes stored bytes
	refuses        // it has room, and takes no write
)

// The few plans of a short run may have no failing disk, so this one has both kinds.
func TestFailingDisksKeepThePromises(t *testing.T) {
	large := machine{Capacity: 2 << 30}
	broken, story := play(t, &plan{Seed: 1, Machines: []machine{large, large, large, large},
		Steps:  []step{{Kind: burst, File: 2, Size: 100_000}, {Kind: ail, Other: rots}, {Kind: ail, Who: 1, Other: refuses}},
		Trials: []trial{{After: rest, Fresh: 1}}})
	text := strings.Join(story, "\n")
	if broken != "" || !strings.Contains(text, " changes ") || !strings.Contains(text, "refuses writes") {
		t.Errorf("%s:\n%s", broken, text)
	}
}

func drawAilment(t *rapid.T, s *step) {
	s.Who, s.Other = rapid.IntRange(0, 6).Draw(t, "who"), one(rots, refuses).Draw(t, "ailment")
	s.Fall = one(powerOff, killed, stopped).Draw(t, "fall")
}

func (r *colony) ail(s step) {
	if len(r.fell) > 0 {
		return // two faults at once are more than status may have allowed
	}
	r.rest()
	if s.Other == rots {
		r.rot(s.Who)
	} else {
		r.refuse(s)
	}
}

// ask runs a command at the leader. A fault point may have made it fail, so it tries again.
func (r *colony) ask(command string, result any) {
	var err error
	for range 10 {
		if err = r.c.Leader().Command(command, nil, result); err == nil {
			return
		}
		sim.Sleep(time.Second)
	}
	r.c.TB.Fatalf("%s fails: %v", command, err)
}

func (r *colony) status() (s api.Status) {
	r.ask("status", &s)
	return s
}

// rot damages all files on one disk, if status says that its machine may be lost. Status must then
// name the disk, until a scrub finds no more.
func (r *colony) rot(nth int) {
	name, data := r.fresh(r.dirs[0]), r.content(70_000)
	writer := r.who(nth)
	err := sim.Files{Host: r.c.Host(writer), Unsynced: true, Fsync: true}.Create(context.Background(), name, data)
	r.ledger.told(writer, name, data, true, err)
	if err != nil {
		return
	}
	r.ledger.stored(writer, name)
	r.rest()
	chunks := r.holdings()
	i := slices.IndexFunc(chunks, func(h holding) bool { return h.file == name })
	if i < 0 || len(chunks[i].on) == 0 || r.status().CanLose == 0 {
		return
	}
	id, contents := chunks[i].on[nth%len(chunks[i].on)], [][]byte{data}
	for n := range r.ledger.paths() {
		if other, content := r.ledger.pick(n); other != name {
			contents = append(contents, content)
		}
	}
	flipped, err := r.c.Host(id).Disk.Rot(contents...)
	r.say("the disk of %v changes %d files%s", id, flipped, outcome(err))
	r.ask("scrub", nil)
	if !r.within(3*time.Minute, func(s *api.Status) bool { return s.HasDamage() && !strings.Contains(s.Headline, "All is well") }) {
		r.witness.breaks("status does not tell of a disk that damages data", "%s", r.status().Headline)
		panic(over{})
	}
	for range 5 { // the first ones may still find damage
		r.ask("scrub", nil)
		if r.within(time.Minute, func(s *api.Status) bool { return !s.HasDamage() }) {
			return
		}
	}
	r.witness.breaks("no scrub ends the alert about damage", "%q", r.status().Summary)
	panic(over{})
}

// within reports whether status says something in time.
func (r *colony) within(most time.Duration, says func(*api.Status) bool) bool {
	for end := time.Now().Add(most); time.Now().Before(end); sim.Sleep(3 * time.Second) {
		if s := r.status(); says(&s) {
			return true
		}
	}
	return false
}

// refuse lets one disk take no write while all machines write. Status must not count on it, and
// as many others die as it still allows.
func (r *colony) refuse(s step) {
	id := r.who(s.Who)
	if nodeOf(r.status(), id).AvailableBytes < little {
		return // a full store may refuse
	}
	r.say("the disk of %v refuses writes", id)
	r.ledger.risk(ever)
	cure := r.c.Host(id).Disk.Chunks().Inject(disk.Fault{Op: disk.OpWrite, Err: syscall.EDQUOT})
	r.burst(2, 20_000)
	r.rest()
	now := r.status()
	r.say("status: may lose %d; %s", now.CanLose, strings.Join(now.Summary, " "))
	if nodeOf(now, id).Fault == "" || now.Health == "ok" {
		r.witness.breaks("status counts on a disk that takes no write", "%s", now.Headline)
		panic(over{})
	}
	if now.CanLose > 0 {
		victims, _ := r.worst(now.CanLose, s.Who+1, r.holdings(), &now)
		r.lose(trial{Fall: s.Fall}, victims)
	}
	cure()
	r.everybodyBack()
	r.ledger.risk(rest)
	r.rest()
	for _, writer := range r.up() { // what found no store is told once
		err := sim.Files{Host: r.c.Host(writer)}.Sync(context.Background())
		if err != nil {
			r.say("%v: sync%s", writer, outcome(err))
			r.ledger.fell([]honeyant.NodeID{writer})
		}
		r.judge(err)
	}
}

func nodeOf(s api.Status, id honeyant.NodeID) api.NodeStatus {
	return s.Nodes[slices.IndexFunc(s.Nodes, func(one api.NodeStatus) bool { return one.ID == id.String() })]
}
