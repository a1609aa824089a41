// To take data back loses what others have written since the snapshot. So that happens by itself
// only if nobody but the release can have written.
//
// Invariant: what cannot be found out is a doubt, and the first doubt stays.

package rollout

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/hosting"
)

func (m *migration) doubt(why string) { m.Doubt = cmp.Or(m.Doubt, fmt.Sprintf("%.600s", why)) }

// waysIn returns how others can write past the gate: while the migration runs, and after it.
func waysIn(a *Application, next *hosting.ReleaseRecord) (open, reachable string) {
	if len(a.Exposed) > 0 {
		open = "the port " + a.Exposed[0] + " was open to others"
	}
	switch s := next.Spec; {
	case len(s.Sites) == 0:
		reachable = "the release has run, and has no site whose gate would hold its work back"
	case s.PortAccess == hosting.PortOpened, s.Kind == hosting.CommandApp && s.PortAccess != hosting.PortClosed:
		reachable = fmt.Sprintf("its port %d was open to other machines", s.Port)
	}
	return open, reachable
}

// noteWriters looks for those who go on while the application is stopped.
func (m *migration) noteWriters(ctx context.Context) error {
	if m.Doubt != "" {
		return nil
	}
	machines, err := m.machines.Sessions(ctx, m.plan.App)
	switch {
	case err != nil:
		m.doubt("an `app exec` may have been open: " + honeyant.Plain(err))
	case len(machines) > 0:
		m.doubt("an `app exec` was open on " + hosting.Listed(machines))
	}
	return m.withDatabase(func(ctx context.Context, db *hosting.AppDatabase) error {
		if err := m.machines.CheckAlone(ctx, db); err != nil {
			m.doubt("its database may have another user: " + honeyant.Plain(err))
		}
		return nil
	})(ctx)
}

// judge decides whether the data go back.
func (m *migration) judge(ctx context.Context) error {
	started := m.Failure == ""
	if m.procedure.Change.State != hosting.TakenBack || started && !m.wasLive() { // a first release stays as it is
		return nil
	}
	m.doubt(m.plan.Open)
	if started {
		m.doubt(m.plan.Reachable)
		if err := m.noteVisitors(ctx); err != nil {
			return err
		}
	}
	if err := cmp.Or(m.noteRunning(ctx), m.noteLocalData(ctx), m.noteWriters(ctx), m.withDatabase(m.noteSharers)(ctx)); err != nil {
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
	all, err := hosting.ListLiveApps(ctx, m.registry())
	live := all[m.plan.App]
	if live.Service != nil || slices.ContainsFunc(live.Sites, func(s hosting.Site) bool { return !s.Release.Paused }) {
		m.doubt("the application has run again")
	}
	return err
}

// noteLocalData finds what no snapshot has. The rest would not match it afterwards.
func (m *migration) noteLocalData(ctx context.Context) error {
	r, err := hosting.LoadData(ctx, m.registry(), m.plan.Service.Path)
	if err == nil && len(r.Local) > 0 {
		m.doubt("some lie on a machine's own disk, where no snapshot has them: " + hosting.NameItems(r.Local))
	}
	return err
}

// noteSharers finds another application that has been given the database's password.
func (m *migration) noteSharers(ctx context.Context, db *hosting.AppDatabase) error {
	all, err := hosting.ListLiveApps(ctx, m.registry())
	delete(all, m.plan.App)
	for name, live := range all {
		r, err := hosting.LoadRelease(ctx, m.registry(), name, live.Release.Number)
		if err != nil {
			m.doubt("its database may have another user: " + honeyant.Plain(err))
		}
		for _, value := range r.Env {
			if strings.Contains(value, db.Password) {
				m.doubt("the application " + name + " uses its database too")
			}
		}
	}
	return err
}
