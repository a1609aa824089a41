// This file decides whether a failed migration may be undone automatically: only if nobody but the
// release can have written since the snapshot. Whatever cannot be found out prevents the undo, and
// the first such reason is kept.

package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/feature"
)

func (m *migration) doubt(why string) { m.Doubt = cmp.Or(m.Doubt, fmt.Sprintf("%.600s", why)) }

// waysIn returns how others can write past the gate: while the migration runs, and after it.
func waysIn(a *Application, next *spec.ReleaseRecord) (open, reachable string) {
	if len(a.Ports.Open) > 0 {
		open = "the port " + a.Ports.Open[0] + " was open to others"
	}
	switch s := next.Spec; {
	case len(s.Sites) == 0:
		reachable = "the release has run, and has no site whose gate would hold its work back"
	case s.Opening().Has(s.Port):
		reachable = fmt.Sprintf("its port %d was open to other machines", s.Port)
	case len(s.OpenPorts) > 0:
		reachable = fmt.Sprintf("its port %s was open to other machines", s.OpenPorts[0])
	case s.Kind == spec.CommandApp && s.PortAccess == "" && a.Level < feature.NamedPorts: // a runner of 0.8.0 leaves it open
		reachable = fmt.Sprintf("its port %d was open to other machines", s.Port)
	}
	return open, reachable
}

// unwalled names a machine that leaves a command's port open. Only a running service tells of that,
// so it must be asked before the pause.
func unwalled(machines []spec.Machine, s *spec.AppSpec) string {
	isOpen := func(r spec.ServiceReport) bool { return r.Unwalled != "" }
	for _, m := range machines {
		if s.Kind == spec.CommandApp && slices.ContainsFunc(m.Report.Services, isOpen) {
			return fmt.Sprintf("%s cannot close its port %d", m.Label(), s.Port)
		}
	}
	return ""
}

// inquire takes steps until one has a doubt. A failure that will not pass is a doubt too: another
// site's damaged record must not keep this application stopped.
func (m *migration) inquire(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if m.Doubt != "" {
			break
		}
		err := step(ctx)
		if errors.Is(err, honeyant.Corrupt) || errors.Is(err, honeyant.NotExist) {
			m.doubt("the colony cannot tell who else may have written: " + honeyant.Plain(err))
		} else if err != nil {
			return err
		}
	}
	return nil
}

// noteStart follows the pause.
func (m *migration) noteStart(ctx context.Context) error {
	return m.inquire(ctx, m.noteAbsent, m.noteWriters(spec.DatabaseSnapshot(m.plan.App, m.plan.Number)))
}

// noteWriters looks for those who go on while the application is stopped. snapshot names that
// of the database, if it follows.
func (m *migration) noteWriters(snapshot string) func(context.Context) error {
	users := func(ctx context.Context, db *spec.AppDatabase) error {
		m.noteDatabaseUsers(ctx, db, snapshot)
		return nil
	}
	return func(ctx context.Context) error {
		return m.inquire(ctx, m.noteSessions, m.withDatabase(users), m.noteNeighbours, m.noteExports)
	}
}

// noteAbsent finds a machine that the pause has not waited for. When that one returns, its gate
// and its shells are open for a moment. A machine that fails later has closed them.
func (m *migration) noteAbsent(ctx context.Context) error {
	if !m.wasLive() {
		return nil
	}
	var machines []spec.Machine
	if err := spec.HostingMachinesMethod.Query(ctx, m.Call, &machines); err != nil {
		return err
	}
	for _, one := range machines {
		allowed, gate := one.Report.Allowed, one.Report.Gate(m.plan.App)
		absent := !one.Up && (allowed.Sites || allowed.Services)
		closed := gate.Release.Paused && gate.State == spec.GateClosed
		if absent || allowed.Sites && len(m.plan.Pause.Hold) > 0 && !closed {
			m.doubt(one.Label() + " was out of touch when the application stopped, and may have gone on serving it")
		}
	}
	return nil
}

func (m *migration) noteSessions(ctx context.Context) error {
	machines, err := m.machines.Sessions(ctx, m.plan.App)
	switch {
	case err != nil:
		m.doubt("an `app exec` may have been open: " + honeyant.Plain(err))
	case len(machines) > 0:
		m.doubt("an `app exec` was open on " + spec.Listed(machines))
	}
	return nil
}

func (m *migration) noteDatabaseUsers(ctx context.Context, db *spec.AppDatabase, snapshot string) {
	isWhole, err := m.machines.CheckAlone(ctx, db, snapshot)
	if err != nil {
		m.doubt("its database may have another user: " + honeyant.Plain(err))
	}
	m.isWhole = isWhole
}

// judge decides whether the data go back.
func (m *migration) judge(ctx context.Context) error {
	started := m.Failure == ""
	if m.procedure.Change.State != spec.TakenBack || started && !m.wasLive() { // a first release stays as it is
		return nil
	}
	m.doubt(m.plan.Open)
	if started {
		m.doubt(m.plan.Reachable)
		if err := m.inquire(ctx, m.noteVisitors, m.noteCallers); err != nil {
			return err
		}
	}
	if err := m.inquire(ctx, m.noteRunning, m.noteLocalData, m.noteWriters("")); err != nil {
		return err
	}
	m.Undone = m.Doubt == ""
	return nil
}

// noteVisitors also waits for the pause that has followed a failed release.
func (m *migration) noteVisitors(ctx context.Context) error {
	if !m.procedure.Change.Unvisited {
		m.doubt("visitors may have reached the release")
	}
	if m.Doubt != "" {
		return nil
	}
	if err := m.pause(ctx); err != nil {
		m.doubt("it has not stopped: " + honeyant.Plain(err))
	}
	return ctx.Err()
}

// noteRunning makes sure that the pause holds.
func (m *migration) noteRunning(ctx context.Context) error {
	all, err := spec.ListLiveApps(ctx, m.registry())
	live := all[m.plan.App]
	if live.Service != nil || slices.ContainsFunc(live.Sites, func(s spec.Site) bool { return !s.Release.Paused }) {
		m.doubt("the application has run again")
	}
	return err
}

// noteLocalData finds what no snapshot has. The rest would not match it afterwards.
func (m *migration) noteLocalData(ctx context.Context) error {
	r, err := spec.LoadData(ctx, m.registry(), m.plan.Service.Path)
	if err == nil && len(r.Local) > 0 {
		m.doubt("some lie on a machine's own disk, where no snapshot has them: " + spec.NameItems(r.Local))
	}
	return err
}
