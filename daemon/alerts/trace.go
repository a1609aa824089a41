package alerts

import (
	"slices"
	"time"

	"github.com/honeyant/honeyant"
)

// trace is what has been seen of a machine over time.
type trace struct {
	Name  string    `json:"name"`
	Plan  Plan      `json:"plan,omitzero"`
	Since time.Time `json:"since"`
	Gone  time.Time `json:"gone,omitzero"` // it was removed then

	// What its counters said last, and what they counted since.
	Booted   time.Time         `json:"booted,omitzero"`
	Last     sums              `json:"last"`
	Month    string            `json:"month"`
	Sent     int64             `json:"sent"` // in Month
	Received int64             `json:"received,omitempty"`
	Today    sums              `json:"today"`
	From     time.Time         `json:"from"` // when Today began
	Idle     time.Time         `json:"idle"` // since when no day was busy
	Fills    map[string]*slope `json:"fills,omitempty"`

	times [2]timed // in memory only: for the processor time of the last half minute
}

// sums are counters that only grow.
type sums struct {
	Busy     time.Duration `json:"busy_ns"` // processor time
	Own      time.Duration `json:"own_ns"`  // of it, the daemon's
	Sent     int64         `json:"sent"`
	Received int64         `json:"received,omitempty"`
}

// since returns what was counted after old; a counter that fell began anew.
func (s sums) since(old sums) sums {
	return sums{grown(old.Busy, s.Busy), grown(old.Own, s.Own), grown(old.Sent, s.Sent), grown(old.Received, s.Received)}
}

func grown[T ~int64](old, now T) T {
	if now < old {
		return now
	}
	return now - old
}

func (s sums) plus(o sums) sums {
	return sums{s.Busy + o.Busy, s.Own + o.Own, s.Sent + o.Sent, s.Received + o.Received}
}

type timed struct {
	at           time.Time
	busy, stolen time.Duration
}

// slope is how much was in use at two moments, half a day to a day ago when there is so much to
// look back on.
type slope struct {
	A mark `json:"a"`
	B mark `json:"b"`
}

type mark struct {
	At   time.Time `json:"at"`
	Used int64     `json:"used"`
}

const (
	slopeStep    = 12 * time.Hour
	shortestPace = 5 * time.Minute // below that nobody can tell a pace
	stolenWindow = 20 * time.Second

	// What a machine that nobody uses does in a day all the same: updates, its daemon's heartbeats.
	idleWork = 30 * time.Minute
	idleSent = 1e9
)

// pace returns the mean growth a second, and over which time it was taken.
func (s *slope) pace(now time.Time, used int64) (perSecond float64, watched time.Duration) {
	if s.A.At.IsZero() {
		s.A, s.B = mark{now, used}, mark{now, used}
	}
	if now.Sub(s.B.At) >= slopeStep {
		s.A, s.B = s.B, mark{now, used}
	}
	watched = now.Sub(s.A.At)
	if watched <= 0 {
		return 0, 0
	}
	return float64(used-s.A.Used) / watched.Seconds(), watched
}

// observe follows the machines of a snapshot, and fills in what follows from that.
func (st *State) observe(s *Snapshot, set *Settings) {
	if st.Traces == nil {
		st.Traces = map[string]*trace{}
	}
	month, _ := monthOf(s.Now)
	here := map[string]bool{}
	for i := range s.Machines {
		m := &s.Machines[i]
		id := m.ID.String()
		here[id] = true
		t := st.Traces[id]
		if t == nil {
			t = &trace{Since: s.Now, From: s.Now, Idle: s.Now}
			st.Traces[id] = t
		}
		if m.Facts == nil && !m.Plan.known() {
			m.Plan = t.Plan // a machine that is down costs the same
		}
		t.Name, t.Plan = m.displayName(), set.plan(m)
		if now := s.Now.UTC().Format(monthFormat); t.Month != now {
			t.Month, t.Sent, t.Received = now, 0, 0
		}
		if m.Facts != nil {
			t.follow(m.Facts, s.Now)
		}
		m.Habits = Habits{Since: t.Since, Idle: s.Now.Sub(t.Idle), Sent: t.Sent, Received: t.Received, Stolen: t.stolen()}
		m.Habits.Store, m.Habits.Disk = t.fills(m, s.Now)
	}
	for id, t := range st.Traces {
		if !here[id] && t.Gone.IsZero() {
			t.Gone = s.Now
		}
		if !t.Gone.IsZero() && t.Gone.Before(month) {
			delete(st.Traces, id)
		}
	}
	for _, t := range st.Traces {
		if !t.Gone.IsZero() {
			s.Former = append(s.Former, Former{Name: t.Name, Plan: t.Plan, From: t.Since, Until: t.Gone})
		}
	}
	slices.SortFunc(s.Former, func(a, b Former) int { return a.Until.Compare(b.Until) })
}

// follow books what a machine's counters say now.
func (t *trace) follow(f *Facts, now time.Time) {
	if !f.Since.IsZero() && f.Since.Before(t.Since) {
		t.Since = f.Since
	}
	present, more := sums{f.Busy, f.Own, f.Sent, f.Received}, sums{}
	switch gap := f.Booted.Sub(t.Booted).Abs(); {
	case t.Booted.IsZero(): // seen for the first time: who knows when that was
	case gap > time.Minute: // started anew; by less, the kernel's boot time moves with its clock
		more = present
	default:
		more = present.since(t.Last)
	}
	t.Booted, t.Last = f.Booted, present
	t.Sent += more.Sent
	t.Received += more.Received
	t.Today = t.Today.plus(more)
	if t.Today.Busy-t.Today.Own > idleWork || t.Today.Sent > idleSent {
		t.Idle, t.From, t.Today = now, now, sums{}
	} else if now.Sub(t.From) >= day {
		t.From, t.Today = now, sums{}
	}
	if now.Sub(t.times[1].at) >= stolenWindow || f.Busy < t.times[1].busy {
		t.times = [2]timed{t.times[1], {now, f.Busy, f.Stolen}}
	}
}

// stolen returns the share of the processor time wanted in the last half minute that the host kept
// back; 0 while hardly any was.
func (t *trace) stolen() float64 {
	a, b := t.times[0], t.times[1]
	busy, stolen, wall := b.busy-a.busy, b.stolen-a.stolen, b.at.Sub(a.at)
	if a.at.IsZero() || busy < 0 || stolen <= 0 || stolen < wall/20 {
		return 0
	}
	return float64(stolen) / float64(busy+stolen)
}

// fill takes in what of a place is used and free.
func (t *trace) fill(place string, used, free int64, now time.Time) Fill {
	if t.Fills == nil {
		t.Fills = map[string]*slope{}
	}
	s := t.Fills[place]
	if s == nil {
		s = &slope{}
		t.Fills[place] = s
	}
	f := Fill{Used: used, Free: free}
	f.Pace, f.Watched = s.pace(now, used)
	return f
}

// fills reports how full the fullest store of a machine is, and the disk of its metadata.
func (t *trace) fills(m *Machine, now time.Time) (store, disk Fill) {
	for _, s := range m.Stores {
		if s.State != honeyant.StoreActive {
			continue
		}
		if f := t.fill(s.ID.String(), s.Used, max(0, s.Available), now); f.share() >= store.share() {
			store = f
		}
	}
	if f := m.Facts; f != nil {
		disk = t.fill("disk", f.DiskAll-f.DiskLow, f.DiskLow, now)
	}
	return store, disk
}
