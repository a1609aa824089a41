package alerts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/internal/host/howto"
	"github.com/honeyant/honeyant/internal/human"
)

// Outage is what a machine knows while nobody leads the colony.
type Outage struct {
	Silent  []string  // machines that do not answer
	Keepers []string  // those of them that keep the metadata
	Locked  []string  // those of Silent that wait for their disk key
	Earlier []string  // the others of Silent that were down while there was a leader
	Missed  int       // so many of Keepers must come back; 0: enough are there
	Blocked bool      // even with all of them, too few voters could trust their metadata
	Heirs   []string  // machines that answer and have the metadata, so they can be promoted
	Relays  []string  // all of Silent that are not behind NAT, if the others cannot be asked without them
	Since   time.Time // a leader was heard last; zero: not since this daemon began
	Reason  string    // why nobody leads, as far as it is known
}

const anyStore = "a machine with a store"

// outage says whom the colony misses, and what to do.
func (v *view) outage() {
	o := v.Outage
	f := Finding{Key: "outage", Level: Critical, Effect: Stopped, Since: o.Since}
	defer func() { v.add(f) }()
	if o.Blocked {
		f.Title = "The colony cannot elect a leader."
		f.Cause = "Too few voters can trust their metadata."
		f.Do = "No machine that answers has the metadata. Only if there is no other, run " + howto.Restore(anyStore)
		if len(o.Heirs) > 0 {
			f.Do = fmt.Sprintf("To go on with the metadata of %s, run %s", o.Heirs[0], howto.Promote(o.Heirs[0]))
		}
		return
	}
	if o.Missed <= 0 {
		f.Title = "The colony has no leader at the moment."
		f.Cause = "Enough machines are up to elect one within seconds."
		f.Do = "Wait a moment. If this persists, run honeyant doctor on each machine to check the connections."
		if o.Reason != "" {
			f.Cause += " (" + o.Reason + ")"
		}
		return
	}
	since := ""
	if !o.Since.IsZero() {
		since = " since " + clock(o.Since, v.Now)
	}
	f.Title = fmt.Sprintf("%s %s not answer%s.", and(o.Silent), plural(uint64(len(o.Silent)), "does", "do"), since)
	back := and(o.Keepers) + " " + plural(uint64(len(o.Keepers)), "is", "are")
	if o.Missed < len(o.Keepers) {
		back = fmt.Sprintf("%d of %s %s", o.Missed, and(o.Keepers), plural(uint64(o.Missed), "is", "are"))
	}
	f.Cause = fmt.Sprintf("The colony needs more than half of the machines that keep its metadata. It resumes automatically as soon as %s back.", back)
	if len(o.Earlier) > 0 && since != "" {
		f.Cause += fmt.Sprintf(" %s %s down before that time.", and(o.Earlier), plural(uint64(len(o.Earlier)), "was", "were"))
	}
	start := "Start " + strings.Join(o.Keepers, " or ")
	if o.Missed > 1 {
		start = "Start " + and(o.Keepers)
	}
	f.Do = start + ", using the provider's console if needed. If the machine is on, " + howto.Revive(cmp.Or(o.Keepers...))
	if len(o.Heirs) > 0 {
		f.Do += fmt.Sprintf(". Only if %s gone for good, run %s", plural(uint64(len(o.Keepers)), "it is", "they are"), howto.Promote(o.Heirs[0]))
	} else {
		f.Do += ". No remaining machine has the metadata. Only if the others are gone for good, run " + howto.Restore(anyStore)
	}
	o.withoutRelays(&f, since)
	o.lockedOut(&f)
}

// withoutRelays rewrites the finding of an outage in which machines behind NAT may well be running.
// A promotion would then lose changes for nothing.
func (o *Outage) withoutRelays(f *Finding, since string) {
	if len(o.Relays) == 0 {
		return
	}
	hidden := slices.DeleteFunc(slices.Clone(o.Silent), func(name string) bool { return slices.Contains(o.Relays, name) })
	f.Title = fmt.Sprintf("%s %s not answer%s.", and(o.Relays), plural(uint64(len(o.Relays)), "does", "do"), since)
	f.Cause = fmt.Sprintf("This machine is behind NAT, and cannot reach %s without a relay. The colony resumes automatically as soon as enough machines reach each other.", and(hidden))
	f.Do = fmt.Sprintf("Start %s, using the provider's console if needed. If no relay will come back, forward a port to another machine: honeyant help nat", strings.Join(o.Relays, " or "))
}

// pastOutage reports an outage once it is over, since there may have been no Survivor. It shows
// as a state that no leader saved in time.
func (st *State) pastOutage(now time.Time) []Message {
	const slack = time.Minute // for an election, and for clocks that differ
	due := st.Saved.Add(saveEvery)
	if st.Saved.IsZero() || now.Sub(due) < slack {
		return nil
	}
	return []Message{{At: now, Event: Begins, Key: "outage/past", Level: Notice, Since: due,
		Title: fmt.Sprintf("The colony is back after at least %s without checks.", human.About(now.Sub(due))),
		Cause: "Too few of its machines were up to elect a leader, or the alerts job was paused.",
		Do:    "To be told even when all machines are down, use an outside monitor: honeyant alerts set ping=URL"}}
}
