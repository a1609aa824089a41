// This file starts the scheduler of jobs and workers. Only a real daemon does, since it runs its
// own program as the runner.

package daemon

import (
	"cmp"
	"path/filepath"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/hosting/agent"
)

func (n builder) scheduleJobs() {
	if !n.options.Daemon || n.options.Quiet {
		return
	}
	self := n.identity.Self()
	dir, _ := filepath.Abs(n.path) // the daemon has opened it
	launcher := &agent.JobLauncher{Colony: n.commands.Registry(), NodeDir: dir, Self: self,
		Mount: agent.Mounts{Preferred: n.mounts.Preferred, Mounted: func() []string { return n.mounts.List().Mounted }}.Follow(),
		Machine: func() string {
			one, _ := n.Map().Node(self) // then it has no name
			return cmp.Or(one.Name, self.String())
		}}
	if systemd := agent.OwnSystemd(); systemd != nil {
		launcher.Program = systemd.Program
	}
	scheduler := &agent.Scheduler{Colony: n.commands.Registry(), Self: self, Consent: n.hosting.Allowed, Changed: n.commands.RegistryNotice,
		Launch: launcher.Launch, Log: n.log}
	workers := &agent.Workers{Scheduler: *scheduler}
	workers.Colony = registry.Client{Call: api.NewClient(n.path).Call}
	n.start(scheduler.Run)
	n.start(workers.Run)
}
