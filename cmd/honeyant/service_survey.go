//go:build linux && !desk

// Three sources know of a service: the registry has its definition, the board its runners, and each
// machine what it lacks. A service that is defined is listed even if nothing runs it.

package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/availability"
	"github.com/honeyant/honeyant/internal/hosting/failover"
	"github.com/honeyant/honeyant/internal/records/registry"
)

// stateStopped is that of a defined service that the board does not know.
const stateStopped = "stopped"

type serviceSurvey struct {
	mount    string // to which the board's paths lead
	board    []admin.ServiceStatus
	defined  []hosting.Service
	machines []hosting.Machine
	status   admin.Status // once askVerdicts has asked
}

// listedService is a service in the output of `service ls` and `service add`.
type listedService struct {
	admin.ServiceStatus
	Address string          `json:"address,omitempty"`
	Port    int             `json:"port,omitempty"`
	Recipe  string          `json:"recipe,omitempty"`
	Command []string        `json:"command,omitempty"`
	Unit    string          `json:"unit,omitempty"`
	Unable  []unableMachine `json:"unable,omitempty"`

	LocalData []unableMachine `json:"local_data,omitempty"`
	Faults    []unableMachine `json:"faults,omitempty"`

	def *hosting.Service // nil for one of `honeyant run`
}

// unableMachine is one reason why a machine does not stand by.
type unableMachine struct {
	Machine string `json:"machine"`
	hosting.Problem

	unwilling bool // its root does not allow services, which may be on purpose
}

// surveyServices asks all three.
func surveyServices(ctx context.Context, call daemonCall, mount string) (*serviceSurvey, error) {
	v, err := surveyLeader(ctx, call, mount)
	if err != nil {
		return v, err
	}
	return v, v.askMachines(ctx, call)
}

// askMachines takes seconds if one has just failed.
func (v *serviceSurvey) askMachines(ctx context.Context, call daemonCall) error {
	return call(ctx, "hosting.machines", nil, &v.machines)
}

// askVerdicts may take as long. After an error there is no verdict, and so no promise.
func (v *serviceSurvey) askVerdicts(ctx context.Context, call daemonCall) {
	_ = call(ctx, "status", nil, &v.status)
}

// verdictOf returns nil if the leader has not judged that run of the service.
func (v *serviceSurvey) verdictOf(s *admin.ServiceStatus) *availability.Verdict {
	for _, judged := range v.status.Services {
		if v.mount+judged.Path == s.Path && judged.Node == s.Node {
			return judged.Verdict
		}
	}
	return nil
}

// boardRun has what the board says of the stand-bys, by their names.
func boardRun(s *admin.ServiceStatus) *availability.Run {
	run := &availability.Run{Untried: s.Untried, Memory: s.Memory, Free: s.FreeMemory, Failed: map[string]string{}}
	run.Name = s.Path
	for _, f := range s.Failed {
		run.Failed[f.Machine] = f.Cause
	}
	return run
}

// surveyLeader returns what the board knows even if the rest fails.
func surveyLeader(ctx context.Context, call daemonCall, mount string) (*serviceSurvey, error) {
	v := &serviceSurvey{mount: mount}
	if err := call(ctx, "service.ls", nil, &v.board); err != nil {
		return nil, err
	}
	mounts, err := mountPoints(ctx, call)
	if err != nil {
		return v, err
	}
	if len(mounts) > 0 {
		v.mount = cmp.Or(mount, mounts[0])
	}
	for i, s := range v.board { // the daemon may have chosen another mount
		for _, m := range mounts {
			if path, within := strings.CutPrefix(s.Path, m+"/"); within {
				v.board[i].Path = v.mount + "/" + path
			}
		}
	}
	v.defined, err = registry.ListJSON[hosting.Service](ctx, registry.Client{Call: call}, registry.Services)
	return v, err
}

// all returns the services by path. The board may still know a directory that was replaced.
func (v *serviceSurvey) all() []listedService {
	all := []listedService{}
	for _, def := range v.defined {
		all = append(all, v.service(def.Path))
	}
	for _, s := range v.board {
		if !slices.ContainsFunc(v.defined, func(def hosting.Service) bool { return v.mount+def.Path == s.Path }) {
			s.Verdict = v.verdictOf(&s)
			all = append(all, listedService{ServiceStatus: s})
		}
	}
	slices.SortStableFunc(all, func(a, b listedService) int { return cmp.Compare(a.Path, b.Path) })
	return all
}

// service describes the directory at a path from the volume's root.
func (v *serviceSurvey) service(path string) listedService {
	s := listedService{ServiceStatus: admin.ServiceStatus{Path: v.mount + path, State: stateStopped, Standby: []string{}}}
	for _, found := range v.board {
		if found.Path == s.Path && len(s.Standby) == 0 && (s.Node == "" || s.State == "silent") {
			s.ServiceStatus = found
		}
	}
	s.Verdict = v.verdictOf(&s.ServiceStatus)
	i := slices.IndexFunc(v.defined, func(def hosting.Service) bool { return def.Path == path })
	if i < 0 {
		return s
	}
	s.def = &v.defined[i]
	s.Address, s.Port, s.Recipe, s.Command, s.Unit = s.def.LocalAddress(), s.def.Port, s.def.Recipe, s.def.Command, s.def.Unit()
	for _, m := range v.machines {
		r := reportOf(m, path)
		for _, p := range r.LocalData {
			s.LocalData = append(s.LocalData, unableMachine{Machine: m.Name, Problem: p})
		}
		for _, p := range r.Faults {
			if m.Name == s.Name && s.State != failover.Stopping {
				s.Faults = append(s.Faults, unableMachine{Machine: m.Name, Problem: p})
			}
		}
		lacks := r.Lacks
		if slices.Contains(s.Standby, m.Name) {
			lacks = slices.Concat(lacks, r.Doubts)
		}
		switch {
		case !m.Report.Allowed.Services:
			lacks = []hosting.Problem{{Text: "services are not allowed there", Do: "Run there: honeyant node allow services"}}
		case !m.Heard && !slices.Contains(s.Standby, m.Name):
			lacks = []hosting.Problem{{Text: "no answer comes from there", Do: "See: honeyant status"}}
		}
		for _, lack := range lacks {
			s.Unable = append(s.Unable, unableMachine{m.Name, lack, !m.Report.Allowed.Services})
		}
	}
	return s
}

// forwardingFaults returns what keeps connections from the services.
func (v *serviceSurvey) forwardingFaults() (all []string) {
	for _, m := range v.machines {
		for _, text := range m.Report.Forwarding {
			all = append(all, m.Name+": "+text)
		}
	}
	return all
}

func reportOf(m hosting.Machine, path string) hosting.ServiceReport {
	for _, r := range m.Report.Services {
		if r.Path == path {
			return r
		}
	}
	return hosting.ServiceReport{}
}

// runners names the machines that run it or stand by.
func (s *listedService) runners() []string {
	if s.Name == "" {
		return s.Standby
	}
	return append([]string{s.Name}, s.Standby...)
}

// showUnable names the machines with the same lack together. about follows "cannot run".
func showUnable(w io.Writer, about string, all []unableMachine) {
	for i, first := range all {
		same := func(u unableMachine) bool { return u.Problem == first.Problem }
		if slices.ContainsFunc(all[:i], same) {
			continue
		}
		var names []string
		for _, u := range all {
			if same(u) {
				names = append(names, u.Machine)
			}
		}
		fmt.Fprintln(w)
		command.PrintText(w, command.Paint(w, command.Warn, "! "), fmt.Sprintf("%s cannot run %s: %s.", enumerate(names, "and"), about, first.Text))
		fmt.Fprintln(w, " ", command.Clean(first.Do)) // a command must stay on one line
	}
}

// enumerate returns a list such as "a, b or c".
func enumerate(names []string, last string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:len(names)-1], ", ") + " " + last + " " + names[len(names)-1]
}
