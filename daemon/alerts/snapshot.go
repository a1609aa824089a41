package alerts

import (
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/cluster/health"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/limit"
)

// Snapshot is the colony at one moment, as far as the rules are concerned.
type Snapshot struct {
	Now       time.Time
	Machines  []Machine // those that were removed are not among them
	Chunks    Chunks
	Waiting   []WaitingFile
	Mapped    []MappedFile
	Services  []ServiceProblem
	Patience  Patience
	Voters    Voters
	Replicas  Replicas
	Weakest   Path
	Backup    Backup
	Drill     Drill
	Room      FreeSpace
	Losses    []Recorded
	Buckets   []Bucket
	Far       []Far
	Paused    []string // background jobs
	Defects   []Defect
	Trees     []Tree
	Limits    []limit.Use
	Kept      string // why a scheduled snapshot cannot be made; empty: all are
	Nights    Nights
	Outage    *Outage // nobody leads: then only the Machines that are unfit are known
	HeldLevel int     // the format level in force, if newer ones are held back
	Rates     advice.Rates
	Former    []Former // filled in by State.observe

	Hosting availability.Colony // without the machines' reports, which are in their Facts
	Trials  []spec.Change       // the latest changes of sites and services
	Jobs    []spec.JobStatus    // of applications

	Damaged map[honeyant.StoreID]uint64 // copies found damaged since a scrub last cleared the store
}

// Machine is one of the colony's machines.
type Machine struct {
	ID     honeyant.NodeID
	Name   string
	State  honeyant.NodeState
	Silent time.Duration // it is not down yet, and was to say something by now
	Spared time.Duration // until what it holds is copied elsewhere, if it is down
	Stores []honeyant.Store
	Facts  *Facts // nil: it has not told them
	Latest *Facts // newer ones, for status; may be nil
	Plan   Plan   // as recognised; Settings.Plans goes before it
	Habits Habits // filled in by State.observe

	Verdict health.Verdict
	Leads   bool
	Far     bool // it holds only far copies
	Laptop  bool // it only mounts, and may be off
	NoVote  bool // it may not keep the metadata
	Locked  bool // it is not up, because it waits for its disk key
}

// displayName returns how messages name a machine.
func (m *Machine) displayName() string { return human.Machine(m.ID.String(), m.Name) }

// Plan is what a machine costs.
type Plan struct {
	Name     string       `json:"plan,omitempty"` // of the price table; empty if only the price was given
	Monthly  advice.Money `json:"monthly"`
	Traffic  int64        `json:"traffic_bytes,omitempty"`           // that may leave it in a month at that price; 0: unknown
	Incoming bool         `json:"traffic_counts_incoming,omitempty"` // and what it receives counts, too
}

func (p Plan) known() bool { return p.Monthly.Currency != "" }

// PlanOf returns what an offer of the price table costs.
func PlanOf(o advice.Offer) Plan {
	return Plan{Name: o.Name(), Monthly: o.Monthly, Traffic: int64(o.TrafficTB * 1e12), Incoming: o.TrafficIn}
}

// Former is a machine that was removed this month, and has cost something until then.
type Former struct {
	Name        string
	Plan        Plan
	From, Until time.Time
}

// Chunks reports how the chunks are copied.
type Chunks struct {
	Known bool // they were counted under this leader
	Short uint64
	Lost  uint64 // no machine that is up has a copy
	ETA   time.Duration
	Stuck string // why copies cannot be made

	Pending uint64 // copies to be made
}

// FreeSpace is what is left for new files that have no policy of their own.
type FreeSpace struct {
	Known         bool
	Capacity      int64 // as df tells it: each file counted once
	Available     int64
	Trash         int64 // bytes of deleted files
	Open          int   // machines that take new files
	Needed        int   // how many of them the policy needs
	Roomy, Copies int   // machines that have room for one more chunk; copies that a file gets
	Uneven        bool  // only some have room left, and soon fewer than Copies
	Reserved      bool  // services have a reserve besides Available
}

// Tree is a directory with a policy of its own, or all other files.
type Tree struct {
	Path    string
	Files   string // what is in it, in words
	Full    bool   // though the others are not
	Open    int    // machines that take its new files, if they have room
	Needed  int    // how many of them its policy needs
	Warning string // what is less than people may expect of its copies; a sentence
	Short   bool   // a person asked for more
}

// Voters reports how the metadata are kept.
type Voters struct {
	MayLose int    // how many of those who keep them may die now
	Alone   string // for a colony of two: why they are on one machine only; a sentence
	Mirror  string // for a colony of two: what the second machine has; a sentence
}

// Backup reports how the backups of the metadata stand.
type Backup struct {
	Alarm string    // that most files are gone, or that no backup fits; in sentences
	Made  time.Time // the newest; zero: none
	Late  string    // why none was made for too long
}

// Habits are what follows from watching a machine for a while.
type Habits struct {
	Since    time.Time // the machine is there at least since
	Idle     time.Duration
	Sent     int64 // bytes this month
	Received int64
	Stolen   float64 // share of the processor time wanted of late that the host kept back
	Store    Fill    // of its stores the fullest
	Disk     Fill    // where its metadata are, with all that is there
}

// Fill is how full a place is, and how fast it fills. Sizes are in bytes.
type Fill struct {
	Used, Free int64
	Pace       float64       // bytes a second
	Watched    time.Duration // over which the pace was taken
}

func (f Fill) share() float64 {
	if f.Used+f.Free <= 0 {
		return 0
	}
	return float64(f.Used) / float64(f.Used+f.Free)
}

// full returns when nothing is left at the present pace; ok is false if it does not fill.
func (f Fill) full(now time.Time) (at time.Time, ok bool) {
	const horizon = 365 * 24 * 3600 // seconds: beyond a year nobody can tell
	if f.Pace <= 0 || f.Watched < shortestPace {
		return time.Time{}, false
	}
	left := float64(f.Free) / f.Pace
	if left > horizon {
		return time.Time{}, false
	}
	return now.Add(time.Duration(left * float64(time.Second))), true
}

// Nights is the state of the nightly snapshots.
type Nights struct {
	Left    int
	GaveWay time.Time // when one was last removed early or not made, for lack of space
}
