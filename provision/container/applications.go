package container

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/fileapi"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/host/howto"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/internal/wait"
)

// An engine starts all containers at once, and never repeats a start that has failed. So one that
// binds a directory of the colony stays down after a boot. And a container keeps the mount that it
// was started with, also when that has ended. The daemon starts both kinds again.

const colonyType = "fuse.honeyant"

// besideApplications reports whether other containers can have the mount, and be seen. In
// Kubernetes, the kubelet orders and restarts them. Outside the image, nobody has granted the
// engine's socket.
func (s *Settings) besideApplications() bool {
	return s.Held && s.mount != "" && howto.Current() == howto.Compose
}

// liveMount returns what is on top at the mount point.
func (s *Settings) liveMount() (live proc.Mount, mounted bool) {
	table, _ := proc.Self.Mounts() // then there is none
	for _, m := range table {
		if m.Point == s.mount {
			live = m
		}
	}
	return live, live.Type == colonyType
}

// ReviveApplications starts containers that have missed or lost the mount, until ctx ends.
// Findings names those that remain.
func (s *Settings) ReviveApplications(ctx context.Context, log *slog.Logger) {
	_, err := os.Stat(engineSocket)
	if err != nil || !s.besideApplications() {
		return
	}
	files := fileapi.New(filepath.Join(s.place.Dir, api.SocketName), askDeadline)
	defer files.Close()
	r := reviver{
		engine: engine{socket.New(engineSocket, socket.Options{})}, log: log, tried: map[string]bool{},
		tell:     func(found []alerts.Finding) { s.stranded.Store(&found) },
		mountsOf: func(pid int) ([]proc.Mount, error) { return proc.Of(pid).Mounts() },
		stat: func(ctx context.Context, path string) error {
			_, err := files.Stat(ctx, path) // a daemon that waits for its own mount cannot exit
			return err
		},
	}
	for pause := firstPause; ; pause = wait.Next(pause, firstPause, longestPause) {
		err = s.awaitMount(ctx)
		if err != nil {
			return
		}
		if live, mounted := s.liveMount(); mounted {
			r.revive(ctx, live)
		}
		err = wait.For(ctx, pause)
		if err != nil {
			return
		}
	}
}

// reviver looks after the containers of one engine.
type reviver struct {
	engine   engine
	log      *slog.Logger
	tell     func([]alerts.Finding)
	mountsOf func(pid int) ([]proc.Mount, error)
	stat     func(ctx context.Context, path string) error // in the colony

	tried     map[string]bool // by verb, container and mount
	complaint string
}

// application is a container that binds the mount point, or a directory below or above it.
type application struct {
	inspected
	id   string
	dirs []string // that it binds of the colony, from the colony's root
}

// revive makes one round. It tells of the containers first, because a restart may take minutes.
func (r *reviver) revive(ctx context.Context, live proc.Mount) {
	all, err := r.stranded(ctx, live)
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		r.complain(err)
		return
	}
	var found []alerts.Finding
	for _, a := range all {
		found = append(found, a.finding(live.Point))
	}
	r.tell(found)
	var starts sync.WaitGroup
	defer starts.Wait()
	for i, a := range all {
		lacking, err := r.lackingDir(ctx, a)
		if lacking != "" { // the engine would make it, and the application would begin anew
			found = slices.Clone(found)
			found[i].Do = fmt.Sprintf("%s does not exist. Restore or create it, or remove the container.", filepath.Join(live.Point, lacking))
			r.tell(found)
		}
		verb := a.verb()
		attempt := verb + " " + a.id + " " + live.Device()
		again := r.tried[attempt]
		if err != nil || !a.revivable() || again && verb == "restart" { // whatever is wrong, it must not be interrupted for ever
			continue
		}
		now, err := r.engine.inspect(ctx, a.id)
		if err != nil || now.State != a.State || now.HostConfig != a.HostConfig { // its owner acted while the colony was asked
			continue
		}
		r.tried[attempt] = true
		starts.Go(func() {
			err := r.engine.do(ctx, verb, a.id)
			if err == nil {
				r.log.Info("started a container that lacked the mount", "container", a.Name)
			} else if !again {
				r.log.Warn("cannot start a container that lacks the mount", "container", a.Name, "error", err)
			}
		})
	}
}

// complain replaces what is known of the containers, since that may no longer hold.
func (r *reviver) complain(err error) {
	f := alerts.Finding{Key: "engine", Level: alerts.Warning, Shown: true,
		Title: "The daemon cannot look for containers that lack the mount.", Cause: "Asking the engine has failed: " + err.Error() + ".",
		Do: "If this lasts, check the volume " + engineSocket + ", and run: docker compose restart honeyant"}
	r.tell([]alerts.Finding{f})
	if f.Cause != r.complaint {
		r.log.Warn(f.Text())
	}
	r.complaint = f.Cause
}

// stranded lists the containers that run without the live mount, or have failed to start for lack
// of it.
func (r *reviver) stranded(ctx context.Context, live proc.Mount) (all []application, _ error) {
	list, err := r.engine.list(ctx)
	if err != nil {
		return nil, err
	}
	for _, one := range list {
		dirs, above := one.binds(live.Point)
		if len(dirs) == 0 && !above {
			continue
		}
		c, err := r.engine.inspect(ctx, one.ID)
		if err != nil { // it was removed, or is busy
			continue
		}
		c.Name = strings.TrimPrefix(c.Name, "/")
		a := application{c, one.ID, dirs}
		switch a.State.Status {
		case "created", "exited":
			if len(dirs) > 0 && mentions(a.State.Error, live.Point) {
				all = append(all, a)
			}
		case "running", "paused":
			table, _ := r.mountsOf(a.State.Pid) // it has just ended
			if a.cutOff(table, live) {
				all = append(all, a)
			}
		}
	}
	return all, nil
}

// mentions reports whether text has the path dir, or one below it.
func mentions(text, dir string) bool {
	return regexp.MustCompile(`(^|[^\w./-])` + regexp.QuoteMeta(dir) + `($|[^\w.-])`).MatchString(text)
}

// binds returns the directories that c binds of the colony at point, and whether one is above.
func (c listed) binds(point string) (dirs []string, above bool) {
	for _, m := range c.Mounts {
		source := strings.TrimSuffix(filepath.Clean(m.Source), "/") + "/"
		dir, below := strings.CutPrefix(source, point+"/")
		switch {
		case m.Type != "bind":
		case below:
			dirs = append(dirs, filepath.Join("/", dir))
		case strings.HasPrefix(point, source):
			above = true
		}
	}
	return dirs, above
}

// cutOff reports whether the container's mounts have, in place of the live one, another of the
// colony or the bare directory below it.
func (a application) cutOff(table []proc.Mount, live proc.Mount) bool {
	if slices.ContainsFunc(table, func(m proc.Mount) bool { return m.Device() == live.Device() }) {
		return false
	}
	return slices.ContainsFunc(table, func(m proc.Mount) bool {
		return m.Type == colonyType || slices.ContainsFunc(a.dirs, func(dir string) bool {
			return strings.HasSuffix(m.Root, filepath.Join("/", filepath.Base(live.Point), dir))
		})
	})
}

// revivable reports whether the container's owner has asked for restarts. One that only binds a
// directory above the mount may have no use for the colony.
func (a application) revivable() bool {
	policy := a.HostConfig.RestartPolicy.Name
	return policy != "" && policy != "no" && len(a.dirs) > 0 && a.State.Status != "paused"
}

func (a application) verb() string {
	if a.State.Pid != 0 {
		return "restart"
	}
	return "start"
}

// lackingDir returns an error unless the colony has all of the container's directories. It names
// one that does not exist.
func (r *reviver) lackingDir(ctx context.Context, a application) (string, error) {
	for _, dir := range a.dirs {
		err := r.stat(ctx, dir)
		if errors.Is(err, honeyant.NotExist) {
			return dir, err
		}
		if err != nil {
			return "", err
		}
	}
	return "", nil
}

func (a application) finding(point string) alerts.Finding {
	f := alerts.Finding{Key: "container/" + a.Name, Level: alerts.Warning, Shown: true, Do: fmt.Sprintf("Run: docker %s %s", a.verb(), a.Name)}
	if a.State.Pid == 0 {
		f.Effect, f.Title = alerts.Failing, fmt.Sprintf("The container %s could not start without %s.", a.Name, point)
		f.Cause = "The engine said: " + a.State.Error + "."
		return f
	}
	f.Effect, f.Title = alerts.Unmounted, fmt.Sprintf("The container %s is cut off from %s.", a.Name, point)
	f.Cause = "It was started before the present mount."
	return f
}
