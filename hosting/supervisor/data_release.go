// This file installs a release before its command starts. The command gets the whole release that
// its definition names, or does not start.

package supervisor

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/internal/private"
)

// prepareRelease installs the files, and adds the environment. A plain service has neither.
func (l *launch) prepareRelease(ctx context.Context) error {
	if l.Release == (spec.Release{}) {
		return nil
	}
	if err := l.addEnvironment(ctx); err != nil {
		return err
	}
	if l.Release.InCopies() { // its runner has installed it
		l.Say(spec.StartLine(l.Release))
		return nil
	}
	if err := l.install(ctx); err != nil {
		return fmt.Errorf("cannot install release %d: %w", l.Release.Number, err)
	}
	l.Say(spec.StartLine(l.Release))
	return nil
}

func (l *launch) addEnvironment(ctx context.Context) error {
	env, err := isolation.Provide(ctx, registry.Client{Call: l.call}, l.Release)
	if err != nil {
		return err
	}
	if err := l.addPrograms(ctx, env); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(env)) {
		l.UserEnv = append(l.UserEnv, name+"="+env[name])
	}
	return nil
}

func (l *launch) install(ctx context.Context) error {
	if err := l.Release.Check(); err != nil {
		return err
	}
	tree, err := openTree(ctx, &l.Service, l.uid())
	if err != nil {
		return err
	}
	defer tree.Close()
	if err := private.MakeDir(tree.Dir); err != nil {
		l.Say("it has no directory for private files: " + err.Error())
	}
	kept, err := tree.Install(ctx, l.Release.Files)
	for _, name := range kept {
		l.Say(fmt.Sprintf("%s stays as the application has written it", name))
	}
	return err
}

func (l *launch) enterSandbox(ctx context.Context) error {
	if !l.isApp() {
		return nil
	}
	app, err := spec.LoadApp(ctx, registry.Client{Call: l.call}, l.Release.App)
	if err != nil {
		return err
	}
	return isolation.Of(&app, strings.TrimSuffix(l.Dir, l.Path)).Enter()
}

func (l *launch) uid() uint32 {
	if l.User == nil {
		return 0
	}
	return l.User.Uid
}

// openTree opens the application's directory. New files go to uid.
func openTree(ctx context.Context, s *Service, uid uint32) (*release.Tree, error) {
	app, err := spec.LoadApp(ctx, registry.Client{Call: s.call}, s.Release.App)
	if err != nil {
		return nil, err
	}
	tree, err := release.Open(strings.TrimSuffix(s.Dir, s.Path), s.Release.App, uid)
	if err != nil {
		return nil, err
	}
	tree.Roles = app.Roles
	return tree, nil
}
