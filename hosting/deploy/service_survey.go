// Three sources know of a service: the registry has its definition, the board its runners, and each
// machine what it lacks. A service that is defined is listed even if nothing runs it.

package deploy

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/failover"
)

// Stopped is that of a defined service that the board does not know.
const Stopped = "stopped"

// ServiceOverview is what the board, the registry and the machines say of all services.
type ServiceOverview struct {
	Mount    string // to which the board's paths lead
	board    []api.ServiceStatus
	Defined  []spec.Service
	Machines []spec.Machine
	Status   api.Status // once AskVerdicts has asked
}

// ListedService is a service in the output of `service ls` and `service add`.
type ListedService struct {
	api.ServiceStatus
	Address string          `json:"address,omitempty"`
	Port    int             `json:"port,omitempty"`
	Recipe  string          `json:"recipe,omitempty"`
	Command []string        `json:"command,omitempty"`
	Unit    string          `json:"unit,omitempty"`
	Unable  []UnableMachine `json:"unable,omitempty"`

	LocalData []UnableMachine `json:"local_data,omitempty"`
	Faults    []UnableMachine `json:"faults,omitempty"`

	Definition *spec.Service `json:"-"` // nil for one of `honeyant run`
}

// UnableMachine is one reason why a machine does not stand by.
type UnableMachine struct {
	Machine string `json:"machine"`
	spec.Problem

	Unwilling bool `json:"-"` // its root does not allow services, which may be on purpose
}

// SurveyServices asks all three.
func SurveyServices(ctx context.Context, call controller.Call, mount string) (*ServiceOverview, error) {
	v, err := SurveyLeader(ctx, call, mount)
	if err != nil {
		return v, err
	}
	return v, v.AskMachines(ctx, call)
}

// AskMachines takes seconds if one has just failed.
func (v *ServiceOverview) AskMachines(ctx context.Context, call controller.Call) error {
	return spec.HostingMachinesMethod.Query(ctx, call, &v.Machines)
}

// AskVerdicts may take as long. After an error there is no verdict, and so no promise.
func (v *ServiceOverview) AskVerdicts(ctx context.Context, call controller.Call) {
	_ = api.StatusMethod.Query(ctx, call, &v.Status)
}

// VerdictOf returns nil if the leader has not judged that run of the service.
func (v *ServiceOverview) VerdictOf(s *api.ServiceStatus) *availability.Verdict {
	for _, judged := range v.Status.Services {
		if v.Mount+judged.Path == s.Path && (judged.Copies != nil) == (s.Copies != nil) && (s.Copies != nil || judged.Node == s.Node) {
			return judged.Verdict
		}
	}
	return nil
}

// BoardRun has what the board says of the stand-bys, by their names.
func BoardRun(s *api.ServiceStatus) *availability.Run {
	run := &availability.Run{Untried: s.Untried, Memory: s.Memory, Free: s.FreeMemory, Failed: map[string]string{}}
	run.Name = s.Path
	for _, f := range s.Failed {
		run.Failed[f.Machine] = f.Cause
	}
	return run
}

// SurveyLeader returns what the board knows even if the rest fails.
func SurveyLeader(ctx context.Context, call controller.Call, mount string) (*ServiceOverview, error) {
	v := &ServiceOverview{Mount: mount}
	if err := api.ServiceLsMethod.Query(ctx, call, &v.board); err != nil {
		return nil, err
	}
	var here api.MountsStatus
	err := api.MountsMethod.Query(ctx, call, &here)
	if err != nil {
		return v, err
	}
	if len(here.Mounted) > 0 {
		v.Mount = cmp.Or(mount, here.Mounted[0])
	}
	for i, s := range v.board { // the daemon may have chosen another mount
		for _, m := range here.Mounted {
			if path, within := strings.CutPrefix(s.Path, m+"/"); within {
				v.board[i].Path = v.Mount + "/" + path
			}
		}
	}
	v.Defined, err = registry.ListJSON[spec.Service](ctx, registry.Client{Call: call}, registry.Services)
	return v, err
}

// All returns the services by path. The board may still know a directory that was replaced.
func (v *ServiceOverview) All() []ListedService {
	all := []ListedService{}
	for _, def := range v.Defined {
		all = append(all, v.Service(def.Path))
	}
	for _, s := range v.board {
		if !slices.ContainsFunc(v.Defined, func(def spec.Service) bool { return v.Mount+def.Path == s.Path }) {
			s.Verdict = v.VerdictOf(&s)
			all = append(all, ListedService{ServiceStatus: s})
		}
	}
	slices.SortStableFunc(all, func(a, b ListedService) int { return cmp.Compare(a.Path, b.Path) })
	return all
}

// Service describes the directory at a path from the volume's root.
func (v *ServiceOverview) Service(path string) ListedService {
	s := ListedService{ServiceStatus: api.ServiceStatus{Path: v.Mount + path, State: Stopped, Standby: []string{}}}
	i := slices.IndexFunc(v.Defined, func(def spec.Service) bool { return def.Path == path })
	if i >= 0 && v.Defined[i].Release.InCopies() {
		s.Copies = &spec.Copies{Live: v.Defined[i].Release} // unless the board knows more
	}
	for _, found := range v.board {
		otherKind := i >= 0 && (found.Copies != nil) != v.Defined[i].Release.InCopies()
		if found.Path == s.Path && !otherKind && len(s.Standby) == 0 && (s.Node == "" || s.State == "silent") {
			s.ServiceStatus = found
		}
	}
	s.Verdict = v.VerdictOf(&s.ServiceStatus)
	if i < 0 {
		return s
	}
	s.Definition = &v.Defined[i]
	s.Address, s.Port, s.Recipe, s.Command, s.Unit = s.Definition.LocalAddress(), s.Definition.Port, s.Definition.Recipe, s.Definition.Command, s.Definition.Unit()
	for _, m := range v.Machines {
		r := ReportOf(m, path)
		for _, p := range r.LocalData {
			s.LocalData = append(s.LocalData, UnableMachine{Machine: m.Name, Problem: p})
		}
		for _, p := range r.Faults {
			if s.runsOn(m.Name) {
				s.Faults = append(s.Faults, UnableMachine{Machine: m.Name, Problem: p})
			}
		}
		lacks := r.Lacks
		if slices.Contains(s.Standby, m.Name) {
			lacks = slices.Concat(lacks, r.Doubts)
		}
		switch {
		case !m.Report.Allowed.Services:
			lacks = []spec.Problem{{Text: "services are not allowed there", Do: "Run there: honeyant node allow services"}}
		case !m.Heard && !slices.Contains(s.Standby, m.Name):
			lacks = []spec.Problem{{Text: "no answer comes from there", Do: "See: honeyant status"}}
		}
		for _, lack := range lacks {
			s.Unable = append(s.Unable, UnableMachine{m.Name, lack, !m.Report.Allowed.Services})
		}
	}
	return s
}

// runsOn reports whether a machine's report is about what serves there now.
func (s *ListedService) runsOn(machine string) bool {
	if c := s.Copies; c != nil {
		return c.Served == c.Live && slices.Contains(c.Serving(), machine)
	}
	return machine == s.Name && s.State != failover.Stopping
}

// ForwardingFaults returns what keeps connections from the services.
func (v *ServiceOverview) ForwardingFaults() (all []string) {
	for _, m := range v.Machines {
		for _, text := range m.Report.Forwarding {
			all = append(all, m.Name+": "+text)
		}
	}
	return all
}

// ReportOf returns what a machine says of a service.
func ReportOf(m spec.Machine, path string) spec.ServiceReport {
	for _, r := range m.Report.Services {
		if r.Path == path {
			return r
		}
	}
	return spec.ServiceReport{}
}

// Runners names the machines that run it or stand by.
func (s *ListedService) Runners() []string {
	if s.Name == "" {
		return s.Standby
	}
	return append([]string{s.Name}, s.Standby...)
}
