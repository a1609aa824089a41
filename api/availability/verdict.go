// This file decides whether a site, service or application survives a machine's failure, for
// commands, alerts and the dashboard alike. A Verdict promises no more than its weakest part. Its
// texts quote no machine's report, so clients may read them.

package availability

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/shell"
)

// Verdict is the judgment of an application or a service. Others print it as it is.
type Verdict struct {
	State   State  `json:"state"`
	CanLose int    `json:"can_lose_nodes"` // 0 unless it is certain to survive a machine
	Text    string `json:"text"`           // a sentence
	Do      string `json:"do,omitempty"`   // the next step, if CanLose is 0

	// Marks says why stand-bys of a service do not count, by their names.
	Marks map[string]string `json:"standby_marks,omitempty"`

	Copies *CopySummary `json:"copies,omitempty"`
	// KeepsServing means that it survives, and nothing of it has to start elsewhere for that.
	KeepsServing bool `json:"keeps_serving,omitempty"`
}

// Unjudged stands in for the verdict of a leader that does not answer.
func Unjudged() *Verdict {
	return part{state: Unknown, why: "the leader has not checked it"}.verdict()
}

// App names the parts of an application that is live.
type App struct {
	Name     string
	Sites    []string
	Service  string // a path, or ""
	Database string // the path of its server, or ""
	Recipe   string // of that server
	Workers  []spec.WorkerStatus
	Paused   bool // a migration or a restore has stopped it
}

// AddServer returns the advice for an application whose database server was removed.
func (a *App) AddServer() string {
	return fmt.Sprintf("Add the server again, with its path in your mount: honeyant service add %s --recipe %s", shell.Word("/srv/colony"+a.Database), a.Recipe)
}

// LacksServer reports whether the server of an application's database was removed.
func (a *Assessment) LacksServer(app *App) bool {
	return app.Database != "" && !a.damaged && !slices.ContainsFunc(a.Services, func(s Service) bool { return s.Name == app.Database })
}

// Files is what the colony's files can spare.
type Files struct {
	CanLose int
	Certain bool // all copies are counted, and all machines are checked
}

// part is one thing on which a verdict depends. why is a clause, and matters only if canLose is 0.
type part struct {
	state   State
	canLose int
	why, do string
	fault   bool // why is a whole sentence, and tells of a part that fails now
}

// weakest returns the first of the parts that are worst off.
func weakest(parts ...part) part {
	return slices.MinFunc(parts, func(a, b part) int {
		return cmp.Or(Urgency(b.state)-Urgency(a.state), a.canLose-b.canLose)
	})
}

// Urgency grows with a state's need for a person.
func Urgency(s State) int { return slices.Index([]State{Served, Starting, Unknown, Down}, s) }

func (p part) verdict() *Verdict {
	v := &Verdict{State: p.state, CanLose: p.canLose, Do: cmp.Or(p.do, "See: honeyant status")}
	switch {
	case p.canLose > 0:
		v.Text, v.Do = "It survives the failure of any one machine.", ""
	case p.fault:
		v.Text = p.why
	case p.state == Served:
		v.Text = "It may not survive the failure of a machine, because " + p.why + "."
	case p.state == Down:
		v.Text = "It is down, because " + p.why + "."
	default:
		v.Text = "It is not known whether it would survive the failure of a machine, because " + p.why + "."
	}
	return v
}

// Verdict judges a service together with the files in its directory.
func (s *Service) Verdict(files Files) *Verdict {
	v := weakest(s.part("the service"), files.part()).verdict()
	v.Marks = s.marks
	s.addCopies(v, s.hasDatabase)
	return v
}

// OfApp judges an application by its sites, its service, its database and its files.
func (a *Assessment) OfApp(app App, files Files) *Verdict {
	v := a.weakestOf(app, files).verdict()
	a.Service(app.Service).addCopies(v, app.Database != "")
	return v
}

func (a *Assessment) weakestOf(app App, files Files) part {
	if a.LacksServer(&app) {
		return part{state: Down, why: "the server of its database was removed", do: app.AddServer()}
	}
	var parts []part
	if app.Paused {
		parts = append(parts, part{state: Starting, why: "a migration or a restore has paused it"})
	}
	var callers []*Machine // from which the next part is reached: first the gateways
	for _, name := range app.Sites {
		i := slices.IndexFunc(a.Sites, func(s Site) bool { return s.Name == name && !s.Local })
		if i < 0 {
			parts = append(parts, part{state: Unknown, why: "the colony has no site " + name})
			continue
		}
		parts = append(parts, a.Sites[i].part())
		for _, g := range a.Sites[i].Gateways {
			callers = append(callers, g.Machine)
		}
	}
	if app.Service != "" {
		s := a.Service(app.Service)
		parts = append(parts, s.partFor("its service", callers))
		callers = s.runners
	}
	if app.Database != "" {
		// It comes first, since a site that fails with its database is not the cause.
		parts = slices.Insert(parts, 0, a.Service(app.Database).partFor("its database", callers))
	}
	parts = append(a.workerParts(&app), parts...)
	if a.damaged {
		parts = append(parts, part{state: Served, why: "a definition cannot be read"})
	}
	return weakest(append(parts, files.part())...)
}

// Service returns the service with a path. One that the colony does not have is Unknown.
func (a *Assessment) Service(path string) *Service {
	i := slices.IndexFunc(a.Services, func(s Service) bool { return s.Name == path })
	if i < 0 {
		return &Service{State: Unknown}
	}
	return &a.Services[i]
}

func (f Files) part() part {
	if !f.Certain {
		return part{state: Served, why: "the colony has not checked all its copies and machines yet"}
	}
	return part{state: Served, canLose: f.CanLose, why: "the colony's files have no machine to spare"}
}

func (s *Site) part() part {
	p := part{state: s.State, canLose: s.CanLose}
	switch {
	case s.State == Served:
		p.why = "visitors of " + s.Name + " reach fewer than two fit gateways"
	case s.State == Down:
		p.why = "no gateway serves " + s.Name + " to its visitors"
	case s.Points == ToNowhere, s.Points == ToElsewhere:
		p.why = "the name " + s.Name + " points " + s.Points
	default:
		p.why = "no gateway has been seen to serve " + s.Name + " yet"
	}
	return p
}

// part calls the service by a name such as "its database".
func (s *Service) part(name string) part {
	if s.Copies != nil {
		return s.copiesPart()
	}
	p := part{state: s.State, canLose: s.CanLose}
	switch {
	case s.State == Down:
		p.why = name + " does not work"
	case s.State == Starting:
		p.why = name + " is starting"
	case s.State == Unknown:
		p.why = name + " has not been seen to work"
	case s.Migrates:
		p.canLose, p.why = 0, "a migration runs"
	case len(s.Faults) > 0:
		p.why = "a part of " + name + " fails"
	case len(s.LocalData) > 0:
		p.why = name + " may have data outside the colony"
	case s.Flawed:
		p.why = "the settings of " + name + " would keep it from starting again"
	case len(s.Standby) == 0:
		p.why = "no other machine stands by for " + name
	case s.Cramped:
		p.why = name + " may not fit into the memory of another machine"
	case len(s.Spares) > 0:
		p.why = "the machine that runs " + name + " is not fit"
	case len(s.Untried) > 0:
		p.why = "no other machine has shown that it can run " + name
		p.do = "To try the other machines, which restarts " + name + ": " + s.Rehearsal()
	default:
		p.why = "no machine that stands by is able to run " + name
	}
	return p
}

// partFor adds whether the machines that need the service can connect to it.
func (s *Service) partFor(name string, callers []*Machine) part {
	parts := []part{s.part(name)}
	for _, m := range callers {
		switch {
		case names(s.Unreached, m):
			parts = append(parts, part{state: Served, why: fmt.Sprintf("%s is cut off from %s", m, name)})
		case s.cutOff(m):
			parts = append(parts, part{state: Served, why: fmt.Sprintf("%s may not forward connections to %s", m, name)})
		}
	}
	return weakest(parts...)
}

// Rehearsal returns the command that tries the service on its stand-bys.
func (r *Run) Rehearsal() string { return "honeyant service rehearse " + shell.Word(r.Name) }
