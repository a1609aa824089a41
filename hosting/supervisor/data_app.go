// This file reads an application's project on a stand-by, but only after that release has started
// somewhere. Judging by older files could keep a broken release from being replaced.

package supervisor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/forward"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/host/firewall"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// localHost is where programs reach the colony's services. In a container, it is the container.
var localHost = lazyregexp.New(`\b127\.0\.0\.7\b`)

func forContainers(value string) string {
	return localHost.ReplaceAllString(value, firewall.ContainerHost)
}

func (s *Service) isApp() bool { return s.Release != spec.Release{} }

// runFile names one of the service's files for Compose.
func (s *Service) runFile(ending string) string {
	return "/run/" + spec.Service{Path: s.Path}.Unit() + copySuffix(s) + ending
}

// copySuffix keeps the files of two copies on one machine apart.
func copySuffix(s *Service) string {
	return strings.TrimPrefix(compose.NameOf(s.Release), source.ComposeName(s.Release.App))
}

func loadApp(ctx context.Context, s *Service, named spec.Release) (compose.App, error) {
	colony := registry.Client{Call: s.call}
	app := compose.App{Name: named.App}
	r, err := spec.LoadRelease(ctx, colony, named.App, named.Number)
	if err != nil {
		return app, err
	}
	app.Opening = r.Spec.Opening()
	if len(r.Spec.Sites) > 0 || r.Spec.Dockerfile {
		app.Port = r.Spec.Port
	}
	app.Dockerfile, app.AskedPort = r.Spec.Dockerfile, r.Spec.AskedPort
	app.Shared, app.Translate = spec.DatabaseVariables, forContainers
	app.AllVariables, app.InPlace = r.Spec.AllVariables, r.Spec.InPlace
	app.Env, err = isolation.Provide(ctx, colony, named)
	for name, value := range app.Env {
		app.Env[name] = forContainers(value)
	}
	return app, err
}

// The two readers of a project may run at once, so each has its own outline.
const starting, checking = "start", "check"

// storedProject is an application's project, as Compose has read it.
type storedProject struct {
	line   *compose.AppLine
	config *compose.Config
	text   []byte
	files  *manifest.Manifest // nil if it is read in place
}

// readApp reads the project of the service's release. reader is starting or checking.
func readApp(ctx context.Context, s *Service, app compose.App, reader string) (storedProject, error) {
	if app.InPlace {
		return readDirectory(ctx, s.Dir, app, reader == starting)
	}
	return readRelease(ctx, s, app, reader)
}

// readDirectory also takes files that no release has.
func readDirectory(ctx context.Context, dir string, app compose.App, mayWrite bool) (p storedProject, err error) {
	p.line, err = app.Line(ctx, dir)
	if err == nil && mayWrite {
		err = p.line.ProvideEnvFileInPlace()
	}
	if err != nil {
		return p, err
	}
	p.config, p.text, err = p.line.Read(ctx, "")
	return p, err
}

// readRelease has Compose read an outline of the release, whose files are links into the store. In
// the application's directory, a container could have changed them.
func readRelease(ctx context.Context, s *Service, app compose.App, reader string) (p storedProject, err error) {
	p.files, err = manifestOf(ctx, s)
	if err != nil {
		return p, err
	}
	root := fmt.Sprintf("/run/honeyant-release-%s.%s", s.Release.App+copySuffix(s), reader)
	defer os.RemoveAll(root) // else the next one does
	if err := outline(s, root, p.files); err != nil {
		return p, err
	}
	p.line, err = app.Line(ctx, root+s.Dir)
	if err != nil {
		return p, err
	}
	p.config, p.text, err = p.line.Read(ctx, root)
	return p, err
}

func manifestOf(ctx context.Context, s *Service) (*manifest.Manifest, error) {
	tree, err := openTree(ctx, s, 0)
	if err != nil {
		return nil, err
	}
	defer tree.Close()
	return tree.Store.Manifest(s.Release.Files)
}

// outline has the directory's whole path below root, so that ../other keeps its meaning.
func outline(s *Service, root string, files *manifest.Manifest) error {
	if err := errors.Join(os.RemoveAll(root), os.MkdirAll(root+s.Dir, 0o700)); err != nil {
		return err
	}
	dir, err := os.OpenRoot(root + s.Dir)
	if err != nil {
		return err
	}
	defer dir.Close()
	return release.Outline(dir, strings.TrimSuffix(s.Dir, s.Path)+spec.StoreDir(s.Release.App), files.Entries)
}

// readProject also gives an application the machine's Compose, and the variables of containers.
func (l *launch) readProject(ctx context.Context) (*compose.Line, *compose.Config, error) {
	if !l.isApp() {
		open, err := l.published(ctx, l.Opening)
		if err != nil {
			return nil, nil, err
		}
		line, config, err := l.line().Closed(ctx, open)
		if err == nil {
			l.Args = line.Args()
		}
		return line, config, err
	}
	app, err := loadApp(ctx, &l.Service, l.Release)
	if err != nil {
		return nil, nil, err
	}
	app.Opening, err = l.published(ctx, app.Opening)
	if err != nil {
		return nil, nil, err
	}
	app.Logs, err = ownProject(&l.Service).Logs(ctx)
	if err == nil && l.Release.InCopies() {
		app.Copy, app.CopyPort = l.Release, l.Port
		err = compose.ProvideNetwork(ctx, app.Name)
	}
	if err != nil {
		return nil, nil, err
	}
	p, err := readApp(ctx, &l.Service, app, starting)
	if err != nil {
		return nil, nil, err
	}
	line, err := p.line.From(l.Dir, l.runFile(""), p.text)
	if err != nil {
		return nil, nil, err
	}
	if err := forward.AddContainerRoute(); err != nil {
		l.Say("its containers cannot reach the colony's services: " + err.Error())
	}
	l.Args = line.Args()
	l.Program, l.UserEnv = l.Args[0], line.Env
	l.files = p.files
	if app.Dockerfile {
		l.lone = p.line
	}
	return line, p.config, nil
}

// checkApp is checkProject for an application.
func (k *DataWatch) checkApp(ctx context.Context) (checkResult, error) {
	e := &k.engine
	if e.enrolled.IsZero() {
		if err := compose.CheckProgram(ctx); err != nil {
			return lacking(err.Error(), "Install Compose there"), nil
		}
		if err := k.edit(ctx, func(r *spec.DataRecord) { spec.IncludeWord(&r.Enrolled, k.Self.ID) }); err != nil {
			return checkResult{}, err
		}
		k.dropImages(ctx, k.record.Load()) // no start here can be naming one yet
		e.enrolled = time.Now()
	}
	r := k.record.Load()
	if e.config == nil && r.Started == k.Release {
		var err error
		e.config, err = k.readStarted(ctx)
		if errors.Is(err, honeyant.Unavailable) {
			return checkResult{}, err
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

// readStarted returns nil while a project that is read in place has the files of another release.
func (k *DataWatch) readStarted(ctx context.Context) (*compose.Config, error) {
	app, err := loadApp(ctx, &k.Service, k.Release)
	if err != nil || app.InPlace && !k.installed() {
		return nil, err
	}
	p, err := readApp(ctx, &k.Service, app, checking)
	return p.config, err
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
func (k *DataWatch) dropImages(ctx context.Context, r *spec.DataRecord) {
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
