package promises

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/test/sim"
)

// holding is one chunk of a file: where it can be read.
type holding struct {
	file string
	on   []honeyant.NodeID
}

// holdings tells where the colony says that the files' bytes are.
func (r *colony) holdings() (all []holding) {
	for _, name := range r.ledger.paths() {
		var why api.WhyReport
		if err := r.c.Leader().Command("file.why", api.PathRequest{Path: name}, &why); err != nil {
			continue // removed, or not known to the leader yet
		}
		for _, chunk := range why.Chunks {
			h := holding{file: name}
			for _, one := range chunk.Replicas {
				var id honeyant.NodeID
				if _, err := fmt.Sscanf(one.Node, "n%d", &id); err == nil && one.State == "ok" {
					h.on = append(h.on, id)
				}
			}
			all = append(all, h)
		}
	}
	return all
}

// worst are so many machines whose death hurts most, as far as known: chunks that nobody else has,
// then the quorum. Where all are alike it is any of them.
func (r *colony) worst(n, any int, chunks []holding, s *api.Status) (victims []honeyant.NodeID, why string) {
	up := r.up()
	voters := map[honeyant.NodeID]bool{}
	for _, one := range s.Nodes {
		var id honeyant.NodeID
		if _, err := fmt.Sscanf(one.ID, "n%d", &id); err == nil && one.Voter {
			voters[id] = true
		}
	}
	best := -1
	for i, set := range subsets(up, n) {
		lost, left := 0, 0
		reason := ""
		for _, h := range chunks {
			if !slices.ContainsFunc(h.on, func(id honeyant.NodeID) bool { return slices.Contains(up, id) && !slices.Contains(set, id) }) {
				lost++
				reason = "nobody else has all of " + h.file
			}
		}
		for _, id := range up {
			if voters[id] && !slices.Contains(set, id) {
				left++
			}
		}
		score := 1000 * lost
		if left <= len(voters)/2 {
			score += 500
			reason = cmp.Or(reason, "the others are no majority of the voters")
		}
		if i == any%max(1, len(up)) {
			score++
		}
		if score > best {
			best, victims, why = score, set, reason
		}
	}
	return victims, why
}

// subsets are all choices of n.
func subsets(ids []honeyant.NodeID, n int) (all [][]honeyant.NodeID) {
	if n == 0 {
		return [][]honeyant.NodeID{nil}
	}
	for i, id := range ids {
		for _, rest := range subsets(ids[i+1:], n-1) {
			all = append(all, append([]honeyant.NodeID{id}, rest...))
		}
	}
	return all
}

// try reads status and takes it at its word. It reports whether the colony can go on.
func (r *colony) try(t trial) bool {
	sim.Sleep(t.After)
	for _, since := range r.fell {
		if silent := time.Since(since); silent < noticed { // nobody can know of it yet
			sim.Sleep(noticed - silent)
		}
	}
	chunks := r.holdings()
	if t.Fresh > 0 {
		r.burst(t.Fresh, 20_000)
	}
	asked := r.who(t.Who)
	var s api.Status
	if err := r.c.Host(asked).Command("status", nil, &s); err != nil {
		r.witness.breaks("status cannot be read", "%v", err)
		return false
	}
	r.say("status on %v: %s, may lose %d; %s", asked, s.Health, s.CanLose, strings.Join(s.Summary, " "))
	up := r.up()
	switch {
	case s.Leader == "":
		return false // and says so
	case s.CanLose >= len(up):
		r.witness.breaks("status says that all machines may be lost", "%d of %d", s.CanLose, len(up))
		return false
	case s.CanLose > 0:
		victims, why := r.worst(s.CanLose, t.Who, chunks, &s)
		if why != "" {
			r.say("%v are the worst to lose: %s", victims, why)
		}
		r.lose(t, victims)
		return true
	case len(up) < 2:
		return false
	case len(up) == 2 && r.members() == 2 && strings.Contains(strings.Join(s.Summary, " "), "has everything that is acknowledged"):
		r.promote(t)
		return true
	case t.After >= rest:
		r.mustHurt(t, chunks, &s)
		return true
	}
	return true
}

// lose lets machines die that status says may be lost, and proves that nothing is missing and that
// the others serve on.
func (r *colony) lose(t trial, victims []honeyant.NodeID) {
	stop := make(chan struct{})
	var wg sync.WaitGroup
	if t.Busy {
		r.work(stop, &wg)
		sim.Sleep(time.Duration(r.rng.IntN(300)) * time.Millisecond)
	}
	r.fall(t.Fall, victims...)
	if t.Busy {
		sim.Sleep(2 * time.Second)
		close(stop)
		wg.Wait()
		r.ledger.fell(victims)
	}
	const when = "after as many machines died as status said may be lost"
	if !r.leads() {
		r.witness.breaks("nobody leads "+when, "after a minute")
		panic(over{})
	}
	r.look(when, r.up()...)
	if err := r.serve(20_000); err != nil {
		r.witness.breaks("programs cannot write "+when, "%v", err)
		panic(over{})
	}
	r.say("the others serve on")
}

// work has all machines make files until stop is closed or they die.
func (r *colony) work(stop <-chan struct{}, wg *sync.WaitGroup) {
	r.say("all machines write")
	for _, id := range r.up() {
		h := r.c.Host(id)
		life := h.Node()
		data := r.content(30_000)
		dir := r.dirs[int(id)%len(r.dirs)]
		wg.Go(func() {
			for i := 0; h.Node() == life; i++ {
				select {
				case <-stop:
					return
				default:
				}
				name := fmt.Sprintf("%s/w%v-%d-%d", dir, id, time.Since(r.began).Milliseconds(), i)
				bytes := data[i*997%len(data):]
				err := sim.Files{Host: h, Unsynced: true, Fsync: i%3 == 0}.Create(context.Background(), name, bytes)
				r.ledger.told(id, name, bytes, true, err)
				if err == nil && i%3 == 0 {
					r.ledger.stored(id, name)
				}
				sim.Sleep(20 * time.Millisecond)
			}
		})
	}
}

// leads reports whether somebody leads within a minute.
func (r *colony) leads() bool {
	for range 600 {
		for _, id := range r.up() {
			var s api.Status
			if n := r.c.Host(id).Node(); n != nil && n.Leads() && r.c.Host(id).Command("status", nil, &s) == nil && s.Leader == id.String() {
				return true
			}
		}
		sim.Sleep(100 * time.Millisecond)
	}
	return false
}

// little is so much room that a file may not find any: what is free lies in the wrong places, and a
// margin stays free.
const little = 16 << 20

// serve has the machines that are left make a file of some size in each directory, and tells what
// fails. That a colony is full is no failure.
func (r *colony) serve(size int) error {
	up := r.up()
	for i, dir := range r.dirs {
		id := up[i%len(up)]
		name, data := r.fresh(dir), r.content(size)
		err := sim.Files{Host: r.c.Host(id), Unsynced: true, Fsync: true}.Create(context.Background(), name, data)
		r.ledger.told(id, name, data, true, err)
		if err == nil {
			r.ledger.stored(id, name)
			continue
		}
		var s api.Status
		if errors.Is(err, honeyant.NoSpace) && r.c.Host(id).Command("status", nil, &s) == nil && s.Bytes.Available < little {
			continue
		}
		return fmt.Errorf("on %v in %s: %w", id, dir, err)
	}
	return nil
}

// mustHurt looks for the machine that status says cannot be missed.
func (r *colony) mustHurt(t trial, chunks []holding, s *api.Status) {
	if err := r.serve(20_000); err != nil { // a policy with one copy hurts once there is something
		r.say("there is no telling what a death would cost: %v", err)
		return
	}
	left := r.up()
	for len(left) > 0 {
		victims, why := r.worst(1, t.Who, chunks, s)
		if i := slices.Index(left, victims[0]); i < 0 {
			victims = left[:1]
		}
		id := victims[0]
		left = slices.DeleteFunc(slices.Clone(left), func(one honeyant.NodeID) bool { return one == id })
		r.ledger.risk(ever)
		r.fall(t.Fall, id)
		hurt := r.hurts()
		r.say("without %v: %s (%s)", id, cmp.Or(hurt, "all is well"), why)
		if hurt != "" {
			r.hurt = true
			r.ledger.fell(r.up()) // what could not be stored for long is given up (doc/reference/errors.md)
		}
		r.start(id)
		if hurt != "" {
			return
		}
		r.rest()
		var now api.Status
		if err := r.c.Leader().Command("status", nil, &now); err != nil || now.CanLose > 0 {
			r.say("status says now that %d may be lost", now.CanLose)
			return
		}
	}
	r.witness.breaks("status says that no machine may be lost, and each may", "%s", strings.Join(s.Summary, " "))
	panic(over{})
}

// hurts tells what is broken now, "" if nothing.
func (r *colony) hurts() string {
	if !r.leads() {
		return "nobody leads"
	}
	ctx := context.Background()
	up := r.up()
	for i, name := range r.ledger.paths() {
		id := up[i%len(up)]
		if _, err := (sim.Files{Host: r.c.Host(id)}).Get(ctx, name); err != nil && !errors.Is(err, honeyant.NotExist) {
			return fmt.Sprintf("%v cannot read %s: %v", id, name, err)
		}
	}
	if err := r.serve(honeyant.ChunkSize); err != nil { // a store with less room than that is as good as full
		return err.Error()
	}
	var s api.Status
	if r.c.Host(up[0]).Command("status", nil, &s) == nil && s.Bytes.Available < honeyant.ChunkSize {
		return "no room is left"
	}
	return ""
}

// promote lets the machine with the metadata of two die for good: the other one has everything.
func (r *colony) promote(t trial) {
	old := r.c.Leader().ID
	up := r.up()
	other := up[0] + up[1] - old
	r.fall(t.Fall, old)
	sim.Sleep(time.Second)
	r.fall(killed, other)
	plan := r.c.Promote(other)
	r.say("%v is promoted: %s", other, plan.Plan())
	r.start(other)
	const when = "after the mirror was promoted"
	if !r.leads() {
		r.witness.breaks("nobody leads "+when, "after a minute")
		panic(over{})
	}
	r.look(when, other)
	r.start(old)
	ended := false
	for range 300 {
		if n := r.c.Host(old).Node(); n != nil {
			select {
			case <-n.Failed():
				ended = true
			default:
			}
		}
		if ended {
			break
		}
		sim.Sleep(100 * time.Millisecond)
	}
	if !ended {
		r.witness.breaks("the old voter goes on "+when, "for 30 s")
		panic(over{})
	}
	r.c.Stop(old)
	r.start(old)
	r.rest()
}
