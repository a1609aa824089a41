// This file reports a command's kills, exits and hangs to the leader, which keeps the latest of
// each kind. A kill is reported until a leader has received it.

package failover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/human"
)

// The kinds of an End and of a Problem.
const (
	Killed = "killed" // processes got SIGKILL
	Forked = "forked" // the command went into the background
	Exits  = "exits"  // it ended or failed to start, unasked
	Hangs  = "hangs"  // it does not answer at its port

	// These are problems of a command that runs.
	Unreached = "unreached" // other machines cannot connect to its own
	Settings  = "settings"  // they would keep it from starting again
)

// StayInForeground is the advice for a command that forks.
const StayInForeground = "Keep it in the foreground: remove options such as --daemonize, --fork or -d, and the & in a start script"

// FirstBuildFailed begins the cause of an exit that is a problem at once, since each further try
// would repeat a long build.
const FirstBuildFailed = "the first build has failed"

const (
	// killShownFor is how long a kill is a problem.
	killShownFor = time.Hour
	// manyExits in a row are a problem, on whichever machines.
	manyExits = 3
	// Exits are forgotten once the command has run for steadyAfter, or has not run for idleAfter.
	// Twice the last run comes on top, up to longestRow, so that a slow circle is noticed too.
	steadyAfter = time.Minute
	idleAfter   = 10 * time.Minute
	longestRow  = time.Hour
	// hangShownAfter is how long a command may lack an answer before that is a problem.
	hangShownAfter = time.Minute
)

// End tells the scheduler of a run that has ended badly.
type End struct {
	Dir   honeyant.Ino    `json:"inode"`
	Node  honeyant.NodeID `json:"node"` // its daemon fills that in
	Epoch uint64          `json:"epoch"`
	Kind  string          `json:"kind"`
	Cause string          `json:"cause"` // a clause for people
	At    time.Time       `json:"at"`    // by the runner's clock
	Ran   time.Duration   `json:"ran_nanoseconds"`
}

// account tells the log and the scheduler what was wrong with a tenure's end. last is the report
// that followed the end, if there was one.
func (t *tenure) account(ctx context.Context, out Outcome, ran time.Duration, last answer) {
	e := End{Epoch: t.epoch, Kind: Killed, Cause: t.whyKilled(out), At: time.Now(), Ran: ran}
	if e.Cause != "" {
		t.say("the command was killed: %s", e.Cause)
		t.kill, t.toldTo = e, 0
		t.tellKill(ctx, last)
	}
	if t.hung != "" && !t.fenced {
		e.Kind, e.Cause = Hangs, t.hung+", so it was stopped"
		t.tell(ctx, e, last)
	}
	if !t.exited(out) {
		return
	}
	e.Kind, e.Cause = Exits, out.Error // which the caller prints
	if out.Forked {
		e.Kind, e.Cause = Forked, "it exited with code 0 and left processes behind"
	} else if e.Cause == "" {
		how := cmp.Or(out.Crash, fmt.Sprint("it exited with code ", out.Code))
		e.Cause = how + " after " + human.Duration(ran)
		t.say("the command has ended: %s", e.Cause)
	}
	if exits, _ := t.tell(ctx, e, last); exits >= manyExits {
		t.say("the command keeps exiting: %d times in a row; see: honeyant service ls", exits)
	}
}

// whyKilled returns "" if nothing was.
func (t *tenure) whyKilled(out Outcome) string {
	switch {
	case out.Overdue:
		return fmt.Sprintf("some of its processes did not stop within %s (--stop-timeout)", t.StopTimeout)
	case out.Killed && t.IsCopy:
		return fmt.Sprintf("the colony has not answered for %s", max(t.granted, t.Timeout)-margin)
	case out.Killed && t.lost:
		return "the machine has lost the directory"
	case out.Killed && t.granted > t.Timeout:
		return fmt.Sprintf("the colony has not confirmed the ownership for %s (honeyant patience)", t.granted-margin)
	case out.Killed:
		return fmt.Sprintf("the colony has not confirmed the ownership for %s (--timeout)", t.Timeout-margin)
	case out.Code == KilledCode && t.StopSignal != syscall.SIGKILL:
		return "another program sent SIGKILL, or the kernel did for lack of memory"
	}
	return ""
}

// tell sends an end to the scheduler that gave an answer, and reports whether it has arrived.
func (r *Runner) tell(ctx context.Context, e End, a answer) (exits int, arrived bool) {
	if a.err != nil || a.Board == 0 {
		return 0, false
	}
	ctx, cancel := context.WithTimeout(ctx, r.Timeout/2)
	defer cancel()
	exits, err := r.Colony.Ended(ctx, e)
	return exits, err == nil
}

// tellKill tells each scheduler once. A kill often comes with a cut or a change of leader. Exits
// need no such care, since they matter only if they repeat.
func (r *Runner) tellKill(ctx context.Context, a answer) {
	if a.Board == r.toldTo || time.Since(r.kill.At) > killShownFor {
		return
	}
	if _, arrived := r.tell(ctx, r.kill, a); arrived {
		r.toldTo = a.Board
	}
}

// Problem is the latest of some ends of one kind.
type Problem struct {
	End
	Count int
	Nodes []honeyant.NodeID // of them all
	Do    string            // the next step, if the runner has named one

	heard time.Time
}

// history is what the scheduler remembers of a service's ends.
type history struct {
	kill, exits, hang Problem
	flaw              Problem   // in its settings
	unanswered        time.Time // since when the command runs and does not answer
}

// noteAnswer follows the reports. A command that hangs stays a problem through its restart.
func (s *service) noteAnswer() {
	switch {
	case !s.runs() || s.serves() || !s.current(s.owner.Node):
		s.unanswered = time.Time{}
	case s.unanswered.IsZero():
		s.unanswered = time.Now()
	case time.Since(s.unanswered) >= hangShownAfter:
		cause := "it does not answer at " + Address(s.runners[s.owner.Node].Port)
		s.hang = s.ownersProblem(Hangs, cause, s.unanswered)
	}
}

func single(e End) Problem {
	return Problem{End: e, Count: 1, Nodes: []honeyant.NodeID{e.Node}, heard: time.Now()}
}

// Ended notes an end, and returns how often the command has exited in a row.
func (b *Scheduler) Ended(e End) (exits int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.services[e.Dir]
	switch {
	case s == nil: // the leader has changed since the runner's report
		return 0
	case s.removed, e.Kind != Killed && !s.current(e.Node):
		return 0
	case e.Kind == Hangs:
		s.hang = single(e)
	case e.Kind != Killed:
		nodes := slices.Compact(slices.Sorted(slices.Values(append([]honeyant.NodeID{e.Node}, s.exits.Nodes...))))
		s.exits = Problem{End: e, Count: s.exits.Count + 1, Nodes: nodes, heard: time.Now()}
		if e.Ran < steadyAfter {
			s.noteFailure(e)
		}
	case e.Epoch >= s.kill.Epoch:
		s.kill = single(e)
	}
	over := e.Kind == Exits || e.Kind == Forked || e.Kind == Hangs && s.run.mute
	if over && e.Epoch == s.owner.Epoch && s.runners[e.Node].placed() && !s.leaving {
		s.placeAgain()
	}
	return s.exits.Count
}

// expire forgets the ends that no longer matter.
func (s *service) expire() {
	if time.Since(s.kill.heard) > killShownFor {
		s.kill = Problem{}
	}
	if well := time.Since(s.hang.heard); well > steadyAfter && s.serves() || well > idleAfter {
		s.hang = Problem{}
	}
	calm, enough := time.Since(s.exits.heard), idleAfter
	if s.runs() {
		calm, enough = min(calm, time.Since(s.learned), time.Since(s.run.began)), steadyAfter
	}
	if calm > min(enough+2*s.exits.Ran, longestRow) {
		s.exits = Problem{}
	}
}

// problems lists the worse one first.
func (s *service) problems() (all []Problem) {
	if s.expire(); s.exits.Kind == Forked || s.exits.Count >= manyExits || strings.HasPrefix(s.exits.Cause, FirstBuildFailed) {
		all = append(all, s.exits)
	}
	if s.hang.Count > 0 {
		all = append(all, s.hang)
	}
	if s.ownerUnreachedFor(unreachedShownAfter) {
		all = append(all, s.ownersProblem(Unreached, "", s.board.unreached[s.owner.Node]))
	}
	if s.flaw.Count > 0 {
		all = append(all, s.flaw)
	}
	if s.kill.Count > 0 {
		all = append(all, s.kill)
	}
	return all
}
