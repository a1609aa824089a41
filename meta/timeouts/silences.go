package timeouts

import (
	"encoding/json"
	"slices"
	"time"
)

// SilencesName names the colony's setting that holds its Silences.
const SilencesName = "silences"

const (
	// Noticeable is the shortest silence that is recorded.
	Noticeable = 2 * time.Second
	// adviceMargin is added to a silence, since the next one may be longer.
	adviceMargin = 2 * time.Second

	day  = 24 * time.Hour
	week = 7 * day
)

// Silence is a time in which the leader did not hear a machine whose daemon lived through it.
type Silence struct {
	Node   uint32        `json:"node"`
	Length time.Duration `json:"length_ns"`
	Ended  time.Time     `json:"ended"`
}

// brief reports whether some patience would have outlasted the silence.
func (s Silence) brief() bool { return s.Length < Most }

// Silences has each day's longest brief silence, and its longest other one. So it stays small, and
// a machine that pauses all day seldom changes it.
type Silences []Silence

// ParseSilences returns those of the week before now. A damaged record is empty: it only advises.
func ParseSilences(raw []byte, now time.Time) Silences {
	var all Silences
	if json.Unmarshal(raw, &all) != nil {
		return nil
	}
	return slices.DeleteFunc(all, func(s Silence) bool {
		age := now.Sub(s.Ended)
		return age > week || age < -day // a leader's clock was far ahead
	})
}

// Add records a silence, unless its day has a longer one of its kind.
func (all *Silences) Add(s Silence) {
	rival := slices.IndexFunc(*all, func(other Silence) bool {
		return other.brief() == s.brief() && other.Ended.Truncate(day).Equal(s.Ended.Truncate(day))
	})
	switch {
	case rival < 0:
		*all = append(*all, s)
	case (*all)[rival].Length < s.Length:
		(*all)[rival] = s
	}
}

// Longest returns the zero Silence if there is none.
func (all Silences) Longest() (longest Silence) {
	for _, s := range all {
		if s.Length > longest.Length {
			longest = s
		}
	}
	return longest
}

// Advise returns a patience that outlasts all brief silences, and the longest of them. It returns 0
// if the present one does.
func (all Silences) Advise(present time.Duration) (time.Duration, Silence) {
	brief := slices.DeleteFunc(slices.Clone(all), func(s Silence) bool { return !s.brief() })
	worst := brief.Longest()
	if worst.Length <= max(present, Usual) {
		return 0, Silence{}
	}
	enough := (worst.Length + adviceMargin).Round(time.Second)
	return min(enough, Most), worst
}
