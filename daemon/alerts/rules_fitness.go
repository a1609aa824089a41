package alerts

import (
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster/health"
)

// faultTitles follow a machine's name.
var faultTitles = map[health.Fault]string{
	health.Unreachable:  "cannot be reached",
	health.DiskHung:     "has a disk that hangs",
	health.Past:         "cannot trust its metadata",
	health.DiskFailed:   "cannot write to its disk",
	health.DiskFull:     "has no room for the metadata",
	health.Cut:          "cannot be reached from all machines",
	health.Behind:       "lags behind",
	health.Unwritable:   "cannot write to its store",
	health.StoreMissing: "has lost a store",
}

// sick reports whether the machine runs, but cannot do its work.
func (m *Machine) sick() bool { return m.Verdict.Unfit() && m.Verdict.Fault != health.Silent }

// anyStoreTakes reports whether a near machine is up and has a store that does not refuse data.
func (v *view) anyStoreTakes() bool {
	return slices.ContainsFunc(v.Machines, func(m Machine) bool {
		takes := slices.ContainsFunc(m.Stores, func(s honeyant.Store) bool { return s.Takes() })
		return takes && m.State == honeyant.NodeUp && !m.Far && !m.Verdict.NoStore
	})
}

// unfit is about a machine that runs, but has a fault.
func (v *view) unfit(m *Machine) {
	key, fault := "unfit/"+m.ID.String(), m.Verdict.Fault
	switch {
	case fault == health.None, fault == health.Silent && !v.standing(key):
		return
	case fault == health.Silent:
		v.add(Finding{Key: key, Drop: true}) // away takes over
		return
	}
	f := Finding{Key: key, Level: Warning, Hold: 10 * time.Second, Repeat: day, Effect: Weaker, Over: m.displayName() + " is fit again.",
		Title: m.displayName() + " " + faultTitles[fault] + ".", Cause: m.Verdict.Cause, Do: m.Verdict.Do}
	switch {
	case v.Outage != nil && v.Outage.Missed <= 0 && fault != health.DiskFull, m.Leads && m.Verdict.Stalled:
		f.Level, f.Effect = Critical, Stopped
	case fault == health.StoreMissing:
		f.Hold = 0
		if v.Chunks.Known && v.Chunks.Short+v.Chunks.Lost == 0 {
			f.Effect = None
		}
	case m.Leads && fault == health.DiskFull, m.Verdict.NoStore && !v.anyStoreTakes():
		f.Level, f.Effect = Critical, Full
	}
	if m.Leads && m.sick() && fault != health.Unwritable {
		f.Cause += " It leads the colony until a fit voter can take over."
	}
	v.add(f)
}
