package handlers

// Only a machine itself knows which of its processes are fenced. It looks anew for each answer, so
// that status names no process that has ended.

import (
	"context"
	"path"
	"strings"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// shownFenced bounds the size of a machine's facts.
const shownFenced = 200

// addFenced adds the fenced and the warned processes to this machine's facts. v may be nil.
func (lo *losses) addFenced(ctx context.Context, v *vfs.Volume, f *alerts.Facts) {
	addWarned(v, f)
	all := vfs.FencedProcesses(v)
	if len(all) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, pathsDeadline)
	defer cancel()
	var list []alerts.FencedProcess
	for _, p := range all[:min(len(all), shownFenced)] {
		one := alerts.FencedProcess{PID: p.ID, Command: p.Command, Unit: unitOfProcess(p.ID)}
		if p.File != 0 {
			one.Path = lo.pathOf(ctx, p.File, p.Dir, p.Name)
		}
		list = append(list, one)
	}
	f.Fenced = &list
}

func addWarned(v *vfs.Volume, f *alerts.Facts) {
	all := vfs.WarnedProcesses(v)
	if len(all) == 0 {
		return
	}
	var list []alerts.WarnedProcess
	for _, p := range all[:min(len(all), shownFenced)] {
		one := alerts.WarnedProcess{PID: p.ID, Command: p.Command, Failed: p.Failed}
		if !p.Failed { // otherwise the ID may be another process's by now
			one.Unit = unitOfProcess(p.ID)
		}
		list = append(list, one)
	}
	f.Warned = &list
}

// unitOfProcess returns the service of systemd that runs a process, or "".
func unitOfProcess(id uint32) string {
	for _, group := range proc.Of(id).Cgroups() {
		if strings.HasSuffix(group.Path, ".service") {
			return path.Base(group.Path)
		}
	}
	return ""
}

func showFenced(s *api.Status, m *alerts.Machine) {
	for _, p := range m.Fenced() {
		s.Fenced = append(s.Fenced, api.FencedProcess{Node: m.ID.String(), PID: p.PID, Command: p.Command, Unit: p.Unit, Path: p.Path})
	}
}
