package daemon

import (
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster/health"
)

// While the log grows, fit machines are examined every few seconds. A new connection to each would
// cost the leader several times its other traffic. So it asks them over the connections that it
// has, and each makes the new connection to the next one in a ring. That only saves exams: a
// machine that has not answered a tick later, or was not reached, gets the usual one at once.

// ringOf returns the machines that can vouch for each other.
func ringOf(all []health.Facts, troubled bool) (ring []*health.Facts) {
	for i := 1; i < len(all); i++ {
		f := &all[i]
		if f.Needed() && f.Examined && !f.Node.BehindNAT() && !away(f) && !suspect(f) && (!troubled || f.Node.Role == honeyant.RoleNone) {
			ring = append(ring, f)
		}
	}
	if len(ring) < 2 {
		return nil
	}
	return ring
}

// askRing starts one round. The caller holds mu.
func (e *examiner) askRing(ring []*health.Facts, all []health.Facts) {
	began := time.Now()
	for i, f := range ring {
		id, voters := f.Node.ID, partners(f, all)
		connect := voters
		if next := ring[(i+1)%len(ring)].Node.ID; !slices.Contains(voters, next) {
			connect = append(slices.Clip(voters), next)
		}
		r := e.record(id)
		r.round = began
		e.work.Go(func() {
			answer, err := askExam(e.ctx, e.control, id, examCall{Connect: connect})
			if err != nil {
				return
			}
			e.mu.Lock()
			defer e.mu.Unlock()
			r.take(&answer, voters, began)
			for n, other := range connect[:min(len(connect), len(answer.Reached))] {
				if answer.Reached[n] && began.After(e.record(other).vouched) {
					e.record(other).vouched = began
				}
			}
			e.wakeUp()
		})
	}
}

// unvouched reports whether the last round of the ring has left the machine in doubt.
func (r *examHistory) unvouched() bool {
	return r.asked.Before(r.round) && time.Since(r.round) >= examTick-examSlack && (r.answered.Before(r.round) || r.vouched.Before(r.round))
}
