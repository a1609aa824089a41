// An application's directory has the old release, or none, until an owner installs the new one.
// A stand-by that judged by those files could keep a broken release from being replaced.
//
// Invariant: it reads the project only after its very release has started somewhere.

package standby

import (
	"context"
	"os"
	"regexp"
	"slices"
	"time"

	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/compose"
	"github.com/honeyant/honeyant/internal/hosting/forward"
	"github.com/honeyant/honeyant/internal/hosting/release"
	"github.com/honeyant/honeyant/internal/records/registry"
)

// localHost is where programs reach the colony's services. In a container, it is the container.
var localHost = regexp.MustCompile(`\b127\.0\.0\.7\b`)

func forContainers(value string) string {
	return localHost.ReplaceAllString(value, forward.ContainerHost)
}

func (s *Service) isApp() bool { return s.Release != hosting.Release{} }

// runFile names one of the service's files for Compose.
func (s *Service) runFile(ending string) string {
	return "/run/" + hosting.Service{Path: s.Path}.Unit() + ending
}

func loadApp(ctx context.Context, s *Service, named hosting.Release) (compose.App, error) {
	colony := registry.Client{Call: s.call}
	app := compose.App{Name: named.App}
	r, err := hosting.LoadRelease(ctx, colony, named.App, named.Number)
	if err != nil {
		return app, err
	}
	if len(r.Spec.Sites) > 0 {
		app.Port = r.Spec.Port
	}
	if r.Spec.OwnVariables {
		app.Own = &compose.OwnVariables{Shared: hosting.DatabaseVariables, Translate: forContainers}
	}
	app.Env, err = hosting.ReleaseEnvironment(ctx, colony, named)
	for name, value := range app.Env {
		app.Env[name] = forContainers(value)
	}
	return app, err
}

// readApp reads a project in a directory that this machine may write to. It returns the line that
// runs it from a file in /run.
func readApp(ctx context.Context, app compose.App, dir, file string) (*compose.Line, *compose.Config, error) {
	line, err := app.Line(ctx, dir)
	if err != nil {
		return nil, nil, err
	}
	if err := line.ProvideEnvFile(); err != nil {
		return nil, nil, err
	}
	config, text, err := line.Read(ctx)
	if err != nil {
		return nil, nil, err
	}
	whole, err := line.From(file, text)
	return whole, config, err
}

// readProject also gives an application the machine's Compose, and the variables of containers.
func (l *launch) readProject(ctx context.Context) (*compose.Line, *compose.Config, error) {
	if !l.isApp() {
		config, err := l.line().Read(ctx)
		return l.line(), config, err
	}
	app, err := loadApp(ctx, &l.Service, l.Release)
	if err != nil {
		return nil, nil, err
	}
	line, config, err := readApp(ctx, app, l.Dir, l.runFile(".yaml"))
	if err != nil {
		return nil, nil, err
	}
	if err := forward.AddContainerRoute(); err != nil {
		l.Say("its containers cannot reach the colony's services: " + err.Error())
	}
	l.Args = line.Args()
	l.Program, l.UserEnv = l.Args[0], line.Env
	return line, config, nil
}

// checkApp is checkProject for an application.
func (k *DataWatch) checkApp(ctx context.Context) (verdict, error) {
	e := &k.engine
	if e.enrolled.IsZero() {
		if err := compose.CheckProgram(ctx); err != nil {
			return lacking(err.Error(), "Install Compose there"), nil
		}
		if err := k.edit(ctx, func(r *hosting.DataRecord) { hosting.IncludeWord(&r.Enrolled, k.Self.ID) }); err != nil {
			return verdict{}, err
		}
		k.dropImages(ctx, k.record.Load()) // no start here can be naming one yet
		e.enrolled = time.Now()
	}
	r := k.record.Load()
	if e.config == nil && r.Started == k.Release && k.installed() {
		app, err := loadApp(ctx, &k.Service, k.Release)
		if err != nil {
			return verdict{}, err
		}
		line, err := app.Line(ctx, k.Dir)
		if err == nil {
			e.config, _, err = line.Read(ctx)
		}
		if err != nil {
			return unreadable(k.Dir, err), nil
		}
	}
	tags := map[string]string{}
	var lost bool
	for name, key := range r.UseOf(k.Release) {
		switch {
		case name == key: // it is not built
			tags[key] = name
		case r.Last.ID == k.Self.ID && k.isLost(ctx, key, "", r.Images[key]):
			lost = true // no other machine would store it, so the start builds it
		default:
			tags[key] = ""
		}
	}
	v, err := k.checkImages(ctx, tags)
	v.tried = v.tried && !lost
	return v, err
}

func (k *DataWatch) installed() bool {
	root, err := os.OpenRoot(k.Dir)
	if err != nil {
		return false
	}
	defer root.Close()
	sum, _ := release.Installed(root) // then it is empty
	return sum == k.Release.Files
}

// appImages begins the names that an application's pinned images have in the engine.
func appImages(app string) string { return "honeyant.invalid/" + app + "/" }

// dropImages takes those names from the images that no kept release uses.
func (k *DataWatch) dropImages(ctx context.Context, r *hosting.DataRecord) {
	var kept []string
	for key := range r.Images {
		kept = append(kept, k.pinnedName(key)+":latest")
	}
	names, _ := compose.ImageNames(ctx, appImages(k.Release.App)) // the next release tries again
	for _, name := range names {
		if !slices.Contains(kept, name) {
			_ = compose.Untag(ctx, name) // as above; a container may have it
		}
	}
}
