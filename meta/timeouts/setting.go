package timeouts

import (
	"encoding/json"
	"fmt"
	"time"
)

// SettingName names the colony's Setting.
const SettingName = "patience"

const (
	// Usual is the silence after which a machine loses its locks without the setting.
	Usual = 4 * time.Second
	// Least is the lowest value other than off.
	Least = 5 * time.Second
	// Most is the highest. With Headroom it makes the 25 s in which a recalled lease must be back.
	Most = 15 * time.Second
	// Headroom is what a call needs besides the patience: an election before, or an upload after.
	Headroom = 10 * time.Second
	// serviceExtra lets a runner reach the leader again after the silence.
	serviceExtra = 2 * time.Second
	// SettleAfter outlasts any time that a service was granted under an earlier value.
	SettleAfter = 30 * time.Second
)

// Setting is the colony's patience. The zero value is off.
type Setting struct {
	Wait time.Duration `json:"wait_ns"`
	// Earlier is a higher value on which a running service may still rely.
	Earlier time.Duration `json:"earlier_ns,omitempty"`
	// Changes makes each version differ from all earlier ones, for a compare-and-swap.
	Changes uint64 `json:"changes"`
}

// Check says why a value cannot be set. 0 is off.
func Check(wait time.Duration) error {
	if wait != 0 && (wait < Least || wait > Most) {
		return fmt.Errorf("a patience of %s is out of range: use %s to %s, or off", wait, Least, Most)
	}
	return nil
}

// Fits reports whether a machine's call_deadline outlasts a patience. 0: off, or not known.
func Fits(wait, callDeadline time.Duration) bool {
	return wait == 0 || callDeadline == 0 || wait+Headroom <= callDeadline
}

// Parse reads a stored Setting. A damaged one is off, and may have had any value.
func Parse(raw []byte) Setting {
	var s Setting
	if len(raw) == 0 {
		return s
	}
	if json.Unmarshal(raw, &s) != nil || Check(s.Wait) != nil || Check(s.Earlier) != nil {
		return Setting{Earlier: Most}
	}
	return s
}

// Encode returns the form that Parse reads.
func (s Setting) Encode() []byte {
	raw, _ := json.Marshal(s) // numbers always encode
	return raw
}

// With returns the setting after a change of its value.
func (s Setting) With(wait time.Duration) Setting {
	if wait == s.Wait {
		return s
	}
	next := Setting{Wait: wait, Changes: s.Changes + 1}
	if before := max(s.Wait, s.Earlier); before > wait {
		next.Earlier = before
	}
	return next
}

// ServiceGrant is the timeout that a runner may use if its own is shorter.
func (s Setting) ServiceGrant() time.Duration { return forService(s.Wait) }

// ServiceWait is the longest ServiceGrant that may still be in use.
func (s Setting) ServiceWait() time.Duration { return forService(max(s.Wait, s.Earlier)) }

func forService(wait time.Duration) time.Duration {
	if wait == 0 {
		return 0
	}
	return wait + serviceExtra
}
