package daemon

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cluster/health"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta/raft"
)

const (
	examTick    = 2 * worker.Pulse       // between two rounds; also between exams of a suspect
	examBusy    = 4 * worker.Pulse       // between exams while the log grows, and of the leader
	examIdle    = 2 * time.Minute        // otherwise; status does not wait for that
	examSpacing = 100 * time.Millisecond // times the number of machines: the least for examBusy
	examSlack   = worker.Pulse / 2       // by which a round may come early

	verdictWait  = 1500 * time.Millisecond // how long status waits for fresh reports, if near
	handOverWait = 2 * time.Second
)

// examiner collects the facts for the judge during one term as leader, and acts on its verdicts:
// it takes useless machines out of the map, and hands the leadership over if this one is unfit. It
// needs neither this node's disk nor a commit. Safe for concurrent use.
type examiner struct {
	examinerNeeds
	term  uint64
	ctx   context.Context // ends with the leadership
	wake  chan struct{}   // 1: an exam has ended
	work  sync.WaitGroup
	found map[honeyant.NodeID]health.Fault // as last logged; used by run alone

	// The last round of the ring, and the newest log entry then; used by run alone.
	round time.Time
	index uint64

	mu      sync.Mutex // guards all below, and the records
	records map[honeyant.NodeID]*examHistory
	ended   bool
}

// examinerNeeds are the examiner's dependencies, which are the same in each term.
type examinerNeeds struct {
	self      honeyant.NodeID
	nodeCtx   context.Context // ends when the node closes
	logger    *slog.Logger
	downAfter time.Duration
	tracker   interface {
		Map() *honeyant.Map
		Reports() []cluster.NodeReport
		SetUseless(map[honeyant.NodeID]time.Duration)
	}
	quorum interface {
		Members() ([]raft.Member, error)
		Stats() raft.Stats
		HandOver(context.Context, honeyant.NodeID) error
		StepAside(term uint64)
	}
	known   func() *honeyant.Map
	control rpc.Caller // over the connections that exist
	examine func(ctx context.Context, id honeyant.NodeID, connect []honeyant.NodeID) (examCall, error)
}

// examHistory is what the exams of one machine have shown.
type examHistory struct {
	running  chan struct{} // closed when the exam in progress ends; nil if there is none
	asked    time.Time
	index    uint64 // the newest log entry then
	answered time.Time
	proved   time.Time     // when it last answered an exam outside the ring
	round    time.Time     // when it was last asked in the ring
	vouched  time.Time     // the last round in which another machine reached it
	quickest time.Duration // of its exams, which take five round trips
	report   health.Report
	full     time.Time                  // the first of its reports in a row with a full disk
	misses   misses                     // of this node's connections to it
	reach    map[honeyant.NodeID]misses // of its connections to the voters

	goal  uint64    // what was committed at level
	level time.Time // when it last had what was committed before
}

// misses counts attempts that fail in a row.
type misses struct {
	health.Misses
	first time.Time
}

func (m *misses) note(began time.Time, ok bool) {
	if ok {
		*m = misses{}
		return
	}
	if m.Count++; m.Count == 1 {
		m.first = began
	}
	m.For = time.Since(m.first)
}

func newExaminer(ctx context.Context, needs examinerNeeds, term uint64) *examiner {
	return &examiner{examinerNeeds: needs, term: term, ctx: ctx, wake: make(chan struct{}, 1),
		records: map[honeyant.NodeID]*examHistory{}, found: map[honeyant.NodeID]health.Fault{}}
}

// run works until the leadership ends.
func (e *examiner) run() {
	for e.ctx.Err() == nil {
		all := e.facts()
		e.schedule(all)
		e.act(all)
		select {
		case <-e.ctx.Done():
		case <-e.wake:
		case <-worker.After(examTick):
		}
	}
	e.mu.Lock()
	e.ended = true
	e.mu.Unlock()
	e.work.Wait()
	e.tracker.SetUseless(nil)
}

// facts returns what is known of each member now, this node first.
func (e *examiner) facts() []health.Facts {
	self := e.self
	m := e.tracker.Map()
	if m == nil { // no epoch opens on a disk that hangs
		m = e.known()
	}
	if _, known := m.Node(self); !known {
		return nil
	}
	members, _ := e.quorum.Members() // none: consensus has stopped, and the leadership ends
	commit, beats := e.quorum.Stats().Commit, e.tracker.Reports()
	e.mu.Lock()
	defer e.mu.Unlock()
	all := make([]health.Facts, 1, len(m.Nodes))
	for _, one := range m.Nodes {
		if one.State == honeyant.NodeRemoved && one.ID != self {
			continue
		}
		r := e.record(one.ID)
		f := health.Facts{Node: one, Links: e.linksTo(one.ID), Examined: !r.answered.IsZero(), Age: time.Since(r.answered), Report: r.report}
		f.Node.Role = honeyant.RoleNone
		for _, member := range members {
			if member.Node == one.ID {
				f.Node.Role = member.Role
				if one.ID == self || member.Healthy && member.Match >= r.goal {
					r.goal, r.level = commit, time.Now()
				}
			}
		}
		if f.Node.Role == honeyant.RoleNone {
			r.level = time.Now()
		}
		if f.Behind = time.Since(r.level); !r.full.IsZero() {
			f.FullFor = time.Since(r.full)
		}
		for _, beat := range beats {
			if beat.Node == one.ID {
				f.Heard, f.Silent, f.Pending = beat.Heard, beat.Silent, beat.Pending
			}
		}
		addStores(&f, m)
		if one.ID == self {
			f.Heard, f.Silent = true, 0
			all[0] = f
			continue
		}
		all = append(all, f)
	}
	health.Excuse(all)
	return all
}

// linksTo returns how the recent connections to a machine went. The caller holds mu.
func (e *examiner) linksTo(id honeyant.NodeID) (links []health.Link) {
	if self := e.self; id != self {
		links = append(links, health.Link{From: self, Misses: e.record(id).misses.Misses})
	}
	for from, r := range e.records {
		if m, tried := r.reach[id]; tried && time.Since(r.answered) < health.FreshFor {
			links = append(links, health.Link{From: from, Misses: m.Misses})
		}
	}
	slices.SortFunc(links, func(a, b health.Link) int { return cmp.Compare(a.From, b.From) })
	return links
}

func addStores(f *health.Facts, m *honeyant.Map) {
	for _, s := range m.Stores {
		if s.Node != f.Node.ID || s.State == honeyant.StoreRemoved {
			continue
		}
		f.Stores = true
		if s.Missing() {
			f.Missing = append(f.Missing, s.ID)
		}
	}
}

// record finds or makes a machine's record. The caller holds mu.
func (e *examiner) record(id honeyant.NodeID) *examHistory {
	if e.records[id] == nil {
		e.records[id] = &examHistory{level: time.Now()}
	}
	return e.records[id]
}

// away reports whether a machine is silent altogether. If only its heartbeats are missing, this
// node's port may be closed.
func away(f *health.Facts) bool {
	return health.Judge(*f).Fault == health.Silent && (f.Node.Role == honeyant.RoleNone || f.Behind >= health.BehindAfter)
}

// suspect reports whether a machine is unfit, or its last exam was no clear pass.
func suspect(f *health.Facts) bool {
	waits := slices.ContainsFunc(f.Report.Disks, func(d health.Disk) bool { return d.Waiting >= probeWait })
	return !away(f) && (waits || f.Missed() || health.Judge(*f).Unfit())
}

// schedule starts the exams that are due.
func (e *examiner) schedule(all []health.Facts) {
	index := e.quorum.Stats().LastIndex
	troubled := slices.ContainsFunc(all, func(f health.Facts) bool { return f.Node.Role != honeyant.RoleNone && suspect(&f) })
	e.mu.Lock()
	defer e.mu.Unlock()
	ring, busy := ringOf(all, troubled), max(examBusy, time.Duration(len(all))*examSpacing)
	for i := range all {
		f, pause := &all[i], examIdle
		r := e.record(f.Node.ID)
		switch {
		case !f.Needed(), away(f):
			r.misses, r.reach, r.asked = misses{}, nil, time.Time{}
			continue
		case r.unvouched():
			pause = 0
		case suspect(f), troubled && f.Node.Role != honeyant.RoleNone:
			pause = examTick
		case i == 0:
			pause = examBusy
		case index != r.index && !slices.Contains(ring, f):
			pause = busy
		}
		if time.Since(r.asked) >= pause-examSlack {
			e.start(f.Node.ID, partners(f, all), index)
		}
	}
	if index != e.index && time.Since(e.round) >= busy-examSlack {
		e.round, e.index = time.Now(), index
		e.askRing(ring, all)
	}
}

// partners returns the voters that a machine with metadata must reach.
func partners(f *health.Facts, all []health.Facts) (ids []honeyant.NodeID) {
	for i := range all {
		if one := &all[i]; f.Node.Role != honeyant.RoleNone && one.Node.Role == honeyant.RoleVoter && one != f && !away(one) {
			ids = append(ids, one.Node.ID)
		}
	}
	return ids
}

// start begins an exam unless one is in progress, and returns what its end closes. The caller holds
// mu.
func (e *examiner) start(id honeyant.NodeID, connect []honeyant.NodeID, index uint64) <-chan struct{} {
	r := e.record(id)
	if r.running != nil || e.ended {
		return r.running
	}
	began, missed := time.Now(), r.misses.Count > 0
	r.running, r.asked, r.index = make(chan struct{}), began, index
	e.work.Go(func() {
		var spare examCall
		var asking sync.WaitGroup
		spareErr := errors.ErrUnsupported
		if missed && len(connect) > 0 { // an old connection may still tell at which end the fault is
			asking.Go(func() { spare, spareErr = askExam(e.ctx, e.control, id, examCall{Connect: connect}) })
		}
		answer, err := e.examine(e.ctx, id, connect)
		asking.Wait()
		e.mu.Lock()
		defer e.mu.Unlock()
		r.misses.note(began, err == nil)
		if err == nil {
			r.take(&answer, connect, began)
		} else if spareErr == nil {
			r.take(&spare, connect, began)
		}
		if err == nil || spareErr == nil {
			r.proved, r.quickest = r.answered, min(cmp.Or(r.quickest, examWait), time.Since(began))
		}
		close(r.running)
		r.running = nil
		e.wakeUp()
	})
	return r.running
}

func (e *examiner) wakeUp() { wait.Wake(e.wake) }

// take books the answer to an exam.
func (r *examHistory) take(answer *examCall, connect []honeyant.NodeID, began time.Time) {
	reach := map[honeyant.NodeID]misses{}
	for i, id := range connect[:min(len(connect), len(answer.Reached))] {
		m := r.reach[id]
		m.note(began, answer.Reached[i])
		reach[id] = m
	}
	r.answered, r.report, r.reach = time.Now(), answer.Report, reach
	if !slices.ContainsFunc(r.report.Disks, func(d health.Disk) bool { return d.Full }) {
		r.full = time.Time{}
	} else if r.full.IsZero() {
		r.full = r.answered
	}
}

// fresh returns the facts after examining the machines whose reports are not recent or not final.
func (e *examiner) fresh(ctx context.Context) []health.Facts {
	all, index, uptimes := e.provedFacts(), e.quorum.Stats().LastIndex, e.uptimes()
	var ends []<-chan struct{}
	var distance time.Duration
	e.mu.Lock()
	for i := range all {
		f := &all[i]
		uptime, heard := uptimes[f.Node.ID]
		old := f.Age >= examBusy || heard && f.Age > uptime // a daemon may come back without its metadata
		if v := health.Judge(*f); f.Needed() && !v.Unfit() && (old || v.Doubt != "") {
			ends = append(ends, e.start(f.Node.ID, partners(f, all), index))
			distance = max(distance, e.record(f.Node.ID).quickest)
		}
	}
	e.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, verdictWait+distance)
	defer cancel()
	for _, end := range ends {
		select {
		case <-end:
		case <-ctx.Done():
		}
	}
	return e.provedFacts()
}

// uptimes returns how long each daemon has run at least, by its heartbeats.
func (e *examiner) uptimes() map[honeyant.NodeID]time.Duration {
	all := map[honeyant.NodeID]time.Duration{}
	for _, beat := range e.tracker.Reports() {
		if beat.Heard {
			all[beat.Node] = beat.Silent + time.Duration(beat.Report.UptimeSecs)*time.Second
		}
	}
	return all
}

// provedFacts is facts without the ring's word: status counts on no machine that the leader has not
// connected to itself.
func (e *examiner) provedFacts() []health.Facts {
	all := e.facts()
	e.mu.Lock()
	defer e.mu.Unlock()
	for i := range all {
		all[i].Age = time.Since(e.record(all[i].Node.ID).proved)
	}
	return all
}

// hurry has this node examined at once.
func (e *examiner) hurry() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.start(e.self, nil, 0)
}

// act logs what has changed, tells the tracker who is useless, and gives up an unfit leadership.
func (e *examiner) act(all []health.Facts) {
	useless, serving := map[honeyant.NodeID]time.Duration{}, 0
	var held []honeyant.NodeID // down or out: heartbeats alone do not bring them back
	for i, f := range all {
		v := health.Judge(f)
		if i == 0 && !v.MayLead() && e.handOver(all, v) { // first: the log may be on the disk that hangs
			e.logger.Warn("this machine is unfit to lead, and has handed over", "cause", v.Cause)
			<-e.ctx.Done()
			return
		}
		switch {
		case v.Useless > 0 && (f.Stores || f.Node.Role == honeyant.RoleVoter):
			useless[f.Node.ID] = v.Useless
		case f.Needed() && v.Fault != health.Silent:
			serving++
		}
		if f.Node.State != honeyant.NodeUp && v.Unproven && v.Useless < e.downAfter {
			held = append(held, f.Node.ID)
		}
		e.log(f.Node, v)
	}
	if len(useless) > serving {
		clear(useless) // the fault is more likely here or in all of them, and slow is better than none
	}
	for _, id := range held {
		useless[id] = e.downAfter
	}
	e.tracker.SetUseless(useless)
}

func (e *examiner) log(one honeyant.Node, v health.Verdict) {
	was := e.found[one.ID]
	switch {
	case v.Fault == was, v.Fault == health.Silent: // the tracker tells of silence
		return
	case v.Fault == health.None:
		e.logger.Info("a machine is fit again", "node", one.ID, "name", one.Name)
	default:
		e.logger.Warn("a machine is unfit", "node", one.ID, "name", one.Name, "fault", v.Fault, "cause", v.Cause)
	}
	e.found[one.ID] = v.Fault
}

// handOver reports whether this node has given the leadership to a better one.
func (e *examiner) handOver(all []health.Facts, own health.Verdict) bool {
	successor := health.Successor(all[0], all[1:])
	if successor == 0 {
		return false
	}
	if !own.Stalled {
		ctx, cancel := context.WithTimeout(e.nodeCtx, handOverWait)
		defer cancel()
		if err := e.quorum.HandOver(ctx, successor); err == nil || own.MayVote() {
			return err == nil // the next round tries again
		}
	}
	e.quorum.StepAside(e.term)
	return true
}
