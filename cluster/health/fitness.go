// Package health judges whether a machine that is up can do its work. Status, alerts, the map and
// the choice of a leader all go by Judge. It is pure: package daemon collects the facts.
package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/howto"
)

// Limits of the judge. Each fault is found within 15 s, the time to collect the facts included.
const (
	SilentAfter      = 3 * time.Second // three heartbeats
	HungAfter        = 4 * time.Second // for one synced write
	UnreachableAfter = 4 * time.Second // of failed connections, two at least
	BehindAfter      = 6 * time.Second // for an entry that is committed
	FreshFor         = 9 * time.Second // an older report or write proves nothing
)

// Report is what a machine says of itself when it is examined. It travels as JSON.
type Report struct {
	Disks []Disk `json:"disks,omitempty"`
	// Past says why its metadata cannot be trusted, and PastDo what to do.
	Past   string `json:"past,omitempty"`
	PastDo string `json:"past_do,omitempty"`
	// Unchecked: its stores were not compared with the metadata since it started or was away.
	Unchecked bool `json:"unchecked,omitempty"`
}

// Disk is how the test writes to one directory went.
type Disk struct {
	Path     string        `json:"path"`
	Metadata bool          `json:"metadata,omitempty"`   // else a store
	Age      time.Duration `json:"age_ns"`               // of the last write that ended
	Waiting  time.Duration `json:"waiting_ns,omitempty"` // for the write in progress
	Slowest  time.Duration `json:"slowest_ns,omitempty"` // of the recent ones
	Error    string        `json:"error,omitempty"`      // of the last one
	Full     bool          `json:"full,omitempty"`       // the metadata reserve is used up
	Tight    bool          `json:"tight,omitempty"`      // it nearly is
	Free     int64         `json:"free_bytes,omitempty"` // for the metadata; 0: unknown

	NoInodes bool   `json:"no_inodes,omitempty"` // it takes no new file for that reason
	Refusal  string `json:"refusal,omitempty"`   // why a store that has room takes no data
}

// Misses are attempts to connect that failed in a row.
type Misses struct {
	Count int
	For   time.Duration // from the start of the first to the end of the last
}

// certain reports whether the misses are more than a hiccup.
func (m Misses) certain() bool { return m.Count > 1 && m.For >= UnreachableAfter }

// Link is how another machine's connections to this one go. The leader tries all that are needed,
// and the voters try each other.
type Link struct {
	From honeyant.NodeID
	Misses
}

// Facts are all that the leader knows of one machine.
type Facts struct {
	Node    honeyant.Node
	Stores  bool               // it has some
	Missing []honeyant.StoreID // that it had, and has no more
	Pending bool               // its heartbeats lack a store that does not count as missing yet

	Heard  bool          // a heartbeat came under this leader
	Silent time.Duration // since the last one, or since this leader began
	Behind time.Duration // since it last had the whole log

	Links    []Link
	Examined bool          // it has answered under this leader
	Age      time.Duration // of that answer
	FullFor  time.Duration // since its answers first told of a full disk; 0 if the last does not
	Report   Report
}

// Fault names what is wrong with a machine. The words are those of status --json.
type Fault string

// The faults, in the order in which Judge looks for them.
const (
	None         Fault = ""
	Silent       Fault = "silent"
	Unreachable  Fault = "unreachable"
	DiskHung     Fault = "disk-hung"
	Past         Fault = "past"
	DiskFailed   Fault = "disk-failed"
	Behind       Fault = "behind"
	DiskFull     Fault = "disk-full"
	Cut          Fault = "cut"
	Unwritable   Fault = "store-unwritable"
	StoreMissing Fault = "store-missing"
)

// Verdict is what Judge finds. The zero value is a fit machine.
type Verdict struct {
	Fault Fault
	Cause string // a sentence
	Do    string // a sentence
	// Useless is for how long the machine has served nobody, though its heartbeats come. The map
	// counts that time like silence.
	Useless time.Duration
	// Stalled means that its Raft log hangs: it can neither commit nor vote.
	Stalled bool

	// Unproven means that no connection to it has worked yet, or the last ones failed.
	Unproven bool
	// NoRoom means that it could not write the metadata, whether it keeps them or not. Tight means
	// that it soon cannot.
	NoRoom, Tight bool
	// NoStore means that all its stores refuse data.
	NoStore bool
	// Free is the free space of its disk for the metadata, in bytes; 0: unknown.
	Free int64

	// Doubt says what is not known, as the end of a sentence that starts with the machine's name.
	Doubt string
}

// Unfit reports whether the colony cannot count on the machine. After the loss of a store it can:
// the copies that were there are counted one by one.
func (v Verdict) Unfit() bool { return v.Fault != None && v.Fault != StoreMissing }

// Word returns "fit", "doubt" or "unfit".
func (v Verdict) Word() string {
	switch {
	case v.Fault != None:
		return "unfit"
	case v.Doubt != "":
		return "doubt"
	}
	return "fit"
}

// Needed reports whether others depend on the machine. One that only mounts may be unreachable.
func (f *Facts) Needed() bool { return f.Stores || f.Node.Role != honeyant.RoleNone }

// Judge judges one machine.
func Judge(f Facts) Verdict {
	if f.Silent >= SilentAfter || !f.Heard && !f.Examined && f.Node.State != honeyant.NodeUp {
		return Verdict{Fault: Silent, Cause: "It sends no heartbeats.", Unproven: f.Needed() && !f.Examined}
	}
	if !f.Needed() {
		return Verdict{}
	}
	v := f.fault()
	v.Unproven = !f.Examined || f.bestLink().Count > 0
	for _, d := range f.Report.Disks {
		v.NoRoom, v.Tight = v.NoRoom || d.Full || d.Error != "", v.Tight || d.Tight
		v.Free = max(v.Free, d.Free)
	}
	_, refuses := f.disk(func(d Disk) bool { return d.Refusal != "" })
	_, takes := f.disk(func(d Disk) bool { return !d.Metadata && d.Refusal == "" })
	v.NoStore = refuses && !takes
	if !v.Unfit() {
		v.Doubt = f.doubt()
	}
	return v
}

// fault returns the worst fault but silence.
func (f *Facts) fault() Verdict {
	if best := f.bestLink(); best.certain() && f.Node.BehindNAT() {
		return Verdict{Fault: Unreachable, Useless: best.For, Cause: "It runs behind NAT, but does not call back when other machines ask for a connection.",
			Do: "Check that its router lets it open new connections to their ports. If it does, check the MTU: large packets may get lost."}
	} else if best.certain() {
		return Verdict{Fault: Unreachable, Useless: best.For,
			Cause: fmt.Sprintf("It runs, but other machines cannot connect to it at %s.", f.Node.Address),
			Do: "Open that port in the firewalls of the machine and the provider. If it is open, check the MTU: large packets may get lost. " +
				`A machine behind NAT needs --advertise nat: set advertise = "nat" in its honeyant.toml and restart its daemon.`}
	}
	if d, ok := f.disk(func(d Disk) bool { return d.Waiting >= HungAfter }); ok {
		_, stalled := f.disk(func(d Disk) bool { return d.Metadata && d.Waiting >= HungAfter/2 })
		return Verdict{Fault: DiskHung, Useless: d.Waiting, Stalled: stalled,
			Cause: fmt.Sprintf("Its disk has not finished a write to %s for %s.", d.Path, d.Waiting.Round(time.Second)),
			Do:    "Check the disk with dmesg and in the provider's console. The machine returns by itself when the disk answers."}
	}
	if f.Report.Past != "" {
		return Verdict{Fault: Past, Cause: f.Report.Past, Do: f.Report.PastDo}
	}
	if d, ok := f.disk(func(d Disk) bool { return d.Error != "" }); ok {
		return Verdict{Fault: DiskFailed, Cause: fmt.Sprintf("It cannot write to %s: %s.", d.Path, d.Error),
			Do: "Check the disk with dmesg. Repair or replace it, and restart the machine."}
	}
	if f.Node.Role == honeyant.RoleVoter && f.Behind >= BehindAfter {
		return Verdict{Fault: Behind, Cause: fmt.Sprintf("Its copy of the metadata has been behind for %s.", f.Behind.Round(time.Second)),
			Do: "It catches up by itself. If this persists, check its log: " + howto.Log(f.Node.Name)}
	}
	if d, ok := f.disk(func(d Disk) bool { return d.Full && d.NoInodes }); ok {
		return Verdict{Fault: DiskFull, Cause: fmt.Sprintf("The disk with its metadata, %s, has no free inodes.", d.Path), Do: howto.FreeInodes}
	}
	if d, ok := f.disk(func(d Disk) bool { return d.Full }); ok {
		return Verdict{Fault: DiskFull, Cause: fmt.Sprintf("The disk with its metadata, %s, is full.", d.Path),
			Do: "Delete other files on that disk, or make it larger."}
	}
	if i := slices.IndexFunc(f.Links, Link.certain); i >= 0 {
		at := "at " + f.Node.Address
		if f.Node.BehindNAT() {
			at = "behind its NAT"
		}
		return Verdict{Fault: Cut, Cause: fmt.Sprintf("%s cannot connect to it %s, though another machine can.", f.Links[i].From, at),
			Do: "Check the firewalls, the route and the MTU between the two."}
	}
	if d, ok := f.disk(func(d Disk) bool { return d.Refusal != "" }); ok {
		return unwritable(d)
	}
	if len(f.Missing) > 0 {
		ids := strings.Trim(fmt.Sprint(f.Missing), "[]")
		return Verdict{Fault: StoreMissing, Cause: fmt.Sprintf("It no longer has store %s: the directory was emptied or replaced, or its disk is not mounted.", ids),
			Do: fmt.Sprintf("If the disk still exists, mount it and restart honeyant there. If it is gone for good: honeyant store rm %s", f.Missing[0])}
	}
	return Verdict{}
}

func unwritable(d Disk) Verdict {
	if d.NoInodes {
		return Verdict{Fault: Unwritable, Cause: fmt.Sprintf("The disk of its store %s has no free inodes.", d.Path), Do: howto.FreeInodes}
	}
	return Verdict{Fault: Unwritable, Cause: fmt.Sprintf("Its store %s has room, but the disk refuses writes: %s.", d.Path, d.Refusal),
		Do: "Check that disk's quotas and free space, and the directory's permissions. The store is used again as soon as it takes data."}
}

// doubt says what keeps the machine from being known as fit.
func (f *Facts) doubt() string {
	_, unproven := f.disk(func(d Disk) bool { return d.Age+f.Age >= FreshFor })
	switch {
	case !f.Heard:
		return "has not reported to the new leader yet"
	case !f.Examined || f.Age >= FreshFor:
		return "has not answered the leader's check yet"
	case f.Missed():
		return "has just missed a connection"
	case f.Pending:
		return "has not reported all its stores yet"
	case unproven:
		return "has not finished a test write yet"
	case f.Report.Unchecked:
		return "has just started or returned, and its stores are being checked"
	}
	return ""
}

// Excuse drops the links from a machine that nobody reaches to those that somebody does: the fault
// is at its end.
func Excuse(all []Facts) {
	hidden := map[honeyant.NodeID]bool{}
	for i := range all {
		hidden[all[i].Node.ID] = all[i].bestLink().Count > 0
	}
	for i := range all {
		if f := &all[i]; !hidden[f.Node.ID] {
			f.Links = slices.DeleteFunc(f.Links, func(l Link) bool { return hidden[l.From] })
		}
	}
}

// Missed reports whether the last attempt of some machine to connect to this one failed.
func (f *Facts) Missed() bool {
	return slices.ContainsFunc(f.Links, func(l Link) bool { return l.Count > 0 })
}

// bestLink returns the misses of the machine that fares best: one that gets through proves that
// the port is open.
func (f *Facts) bestLink() Misses {
	if len(f.Links) == 0 {
		return Misses{}
	}
	return slices.MinFunc(f.Links, func(a, b Link) int { return cmp.Compare(a.For, b.For) }).Misses
}

// disk finds a disk that matters. That of the metadata does not on a machine that keeps none.
func (f *Facts) disk(match func(Disk) bool) (Disk, bool) {
	i := slices.IndexFunc(f.Report.Disks, func(d Disk) bool { return (!d.Metadata || f.Node.Role != honeyant.RoleNone) && match(d) })
	if i < 0 {
		return Disk{}, false
	}
	return f.Report.Disks[i], true
}
