package container

import (
	"context"
	"errors"
	"log/slog"
	"net"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/bootstrap"
)

// Pod is a container of the DaemonSet, whose Secret says which colony it belongs to.
type Pod struct {
	bootstrap.Daemon
	// Stop ends a daemon that turns out to be in another colony, or needs other settings.
	Stop func(why error)
}

// Enter founds or joins the Secret's colony.
func (p *Pod) Enter(ctx context.Context, s *Settings, log *slog.Logger) error {
	if s.join.Address != "" {
		var f faults
		f.add("join", "the DaemonSet forms a colony of its own; remove this setting")
		return f.err()
	}
	c, err := s.config()
	if err != nil {
		return err
	}
	_, port, _ := net.SplitHostPort(c.Listen) // config has checked it
	p.Restore = s.restore
	found := func(ctx context.Context) error { return Enter(ctx, s, log) }
	if err := p.Daemon.Enter(ctx, port, found, s.Join); err != nil {
		return err
	}
	return p.Attend(ctx)
}

// Attend refuses a directory of another colony than the Secret's. If it is a member's, it keeps
// a token in the Secret until ctx ends.
func (p *Pod) Attend(ctx context.Context) error {
	id, err := identity(p.Dir, keyFileHere())
	if err != nil && !errors.Is(err, honeyant.NotExist) {
		p.Log.Warn("this daemon cannot look after the Secret", "error", honeyant.Plain(err))
	}
	if err != nil || id.Founding() {
		return nil
	}
	m := bootstrap.Member{Daemon: &p.Daemon, Pin: id.Pin(), Call: api.NewClient(p.Dir).Call}
	if err := m.Check(ctx); err != nil {
		return err
	}
	go func() {
		if err := m.Keep(ctx); err != nil {
			p.Stop(err)
		}
	}()
	return nil
}
