// This file raises alerts for services that run nowhere or have no stand-by. A service that is
// starting, moving or recovering raises none here.

package alerts

import (
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/parse"
)

func (v *hostingView) runners() {
	var stopped, alone []Finding
	for i := range v.served.Services {
		s := &v.served.Services[i]
		switch {
		case s.Copies != nil && (!s.Present || s.Troubled):
			stopped = append(stopped, v.noCopy(s))
		case s.Copies != nil: // see servingCopies
		case !s.Present && !s.Troubled:
			stopped = append(stopped, v.noRunner(s))
		case !s.Present, len(v.colony.Machines) < 2:
		case len(s.Standby) == 0:
			alone = append(alone, v.noStandby(s))
		case len(s.Lacking) > 0 && !v.standing(availability.StandbyAlert+"/"+parse.Clean(s.Name)):
			f := v.noStandby(s)
			f.Level, f.Shown, f.Hold = Notice, true, 0
			f.Title = fmt.Sprintf("%s cannot run the service in %s.", s.Lacking[0].Machine, parse.Clean(s.Name))
			alone = append(alone, f)
		}
	}
	v.addSome(availability.RunnerAlert, "service", stopped)
	v.addSome(availability.StandbyAlert, "service", alone)
}

// faults is about services that run while one of their parts does not.
func (v *hostingView) faults() {
	var all []Finding
	for i := range v.served.Services {
		s := &v.served.Services[i]
		if len(s.Faults) == 0 {
			continue
		}
		path := parse.Clean(s.Name)
		f := Finding{Key: availability.FaultAlert + "/" + path, Level: Warning, Effect: Failing, Hold: hostingHold, Repeat: day,
			Title: "A part of the service in " + path + " fails.", Over: "All parts of the service in " + path + " work again."}
		f.Cause, f.Do = quote(s.Faults)
		all = append(all, f)
	}
	v.addSome(availability.FaultAlert, "service", all)
}

func (v *hostingView) noRunner(s *availability.Service) Finding {
	path := parse.Clean(s.Name)
	f := Finding{Key: availability.RunnerAlert + "/" + path, Level: Critical, Hold: hostingHold, Repeat: day,
		Title: "The service in " + path + " does not run.", Over: "The service in " + path + " runs again."}
	f.Cause, f.Do = v.obstacles(s)
	switch {
	case len(s.Standby) > 0:
		f.Cause, f.Do = "Machines stand by, but none has taken over.", "See which ones, and read the log of its unit there: honeyant service ls"
	case s.Unit == "":
		f.Cause = strings.TrimSpace("Its runner has ended without releasing the directory, and no other stands by. " + f.Cause)
		f.Do = "Start the same honeyant run on a machine. If it is not wanted any more: honeyant owner take --force DIR && honeyant owner release DIR"
	}
	v.nameUsers(&f, s)
	v.failsIf(&f, s.State == availability.Down)
	return f
}

func (v *hostingView) noStandby(s *availability.Service) Finding {
	path := parse.Clean(s.Name)
	f := Finding{Key: availability.StandbyAlert + "/" + path, Level: Warning, Hold: hostingHold, Repeat: day,
		Title: "No machine stands by for the service in " + path + ".", Over: "A machine stands by for the service in " + path + "."}
	f.Cause, f.Do = v.obstacles(s)
	f.atOnce = v.colony.Settled && s.State == availability.Served
	if s.Unit == "" {
		f.Cause, f.Do = "It stops if its machine fails.", "Start the same honeyant run on one more machine."
	}
	v.nameUsers(&f, s)
	return f
}

// obstacles says why the machines without a runner have none, and gives the likeliest step.
func (v *hostingView) obstacles(s *availability.Service) (cause, do string) {
	for _, l := range s.Lacking {
		for _, p := range l.Problems {
			if p.IsMissingDirectory() { // all else follows from that
				return onMachine(l.Machine, sentence(p.Text)), onMachine(l.Machine, p.Do)
			}
		}
	}
	causes := sayOnce(s.Lacking, func(p spec.Problem) string { return sentence(p.Text) })
	steps := sayOnce(s.Lacking, func(p spec.Problem) string { return strings.TrimSuffix(p.Do, ".") })
	var down, silent, denying []string
	for i := range v.colony.Machines {
		m := &v.colony.Machines[i]
		meant := s.Unit != "" && m.Report.Allowed.Services
		switch {
		case m.ID == s.Owner && s.Present, slices.Contains(s.Standby, m.ID), hasCopy(s, m), s.Lacks(m):
		case !m.Up && (meant || m.ID == s.Owner):
			down = append(down, m.String())
		case meant:
			silent = append(silent, m.String())
		case m.Up && s.Unit != "":
			denying = append(denying, m.String())
		}
	}
	if len(silent) > 0 {
		causes = append(causes, fmt.Sprintf("Its unit does not report on %s.", some(silent)))
		steps = append(steps, fmt.Sprintf("Read its log on %s: %s", silent[0], s.Log()))
	}
	if len(down) > 0 {
		causes = append(causes, fmt.Sprintf("%s %s down.", some(down), plural(uint64(len(down)), "is", "are")))
	}
	if len(denying) > 0 && len(steps) == 0 {
		causes = append(causes, fmt.Sprintf("%s %s not allow services.", some(denying), plural(uint64(len(denying)), "does", "do")))
		steps = append(steps, "On a machine that may run it: honeyant node allow services")
	}
	if len(steps) == 0 {
		steps = append(steps, "Start a machine that is down, or add one: honeyant up --allow services USER@HOST")
	}
	return strings.Join(causes, " "), strings.Join(steps, ". ")
}

// sayOnce returns the first texts of the machines' problems, each with all machines that have it.
func sayOnce(lacking []availability.UnmetRequirement, say func(spec.Problem) string) (texts []string) {
	machines := map[string][]string{}
	for i, l := range lacking {
		for _, p := range l.Problems {
			text := strings.TrimPrefix(say(p), "Run there: ")
			if text != "" && machines[text] == nil && i < mostNamed {
				texts = append(texts, text)
			}
			if name := l.Machine.String(); !slices.Contains(machines[text], name) {
				machines[text] = append(machines[text], name)
			}
		}
	}
	for i, text := range texts {
		texts[i] = "On " + some(machines[text]) + ": " + parse.Clean(text)
	}
	return texts
}

func (v *hostingView) serviceUnfound(kind, path string) (keep, drop bool) {
	i := slices.IndexFunc(v.served.Services, func(s availability.Service) bool { return parse.Clean(s.Name) == path })
	if i < 0 {
		return !v.colony.Settled, true
	}
	s := &v.served.Services[i]
	if kind == availability.RunnerAlert || kind == availability.FaultAlert {
		return s.State == availability.Starting || kind == availability.FaultAlert && s.Tally.Changing, s.State != availability.Served
	}
	if s.Copies != nil { // the alert is from before it had copies
		return false, true
	}
	if kind == availability.SpareAlert {
		return s.State == availability.Starting || s.State == availability.Unknown, s.CanLose == 0
	}
	return len(s.Standby) == 0 && s.State != availability.Down && len(v.colony.Machines) > 1, len(s.Standby) == 0
}
