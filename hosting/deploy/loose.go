// This file chooses the settings that loosen isolation: --in-place, --all-variables and
// --shared-tmp. A project stops being read in place only if it loses no file.

package deploy

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

func isOn(flag *bool) bool  { return flag != nil && *flag }
func isOff(flag *bool) bool { return flag != nil && !*flag }

// chooseLoose applies --shared-tmp, --all-variables and --in-place. The last implies the second.
func chooseLoose(a *Application, s *spec.AppSpec, r *source.Request) error {
	if err := chooseRootJobs(a, s, r); err != nil {
		return err
	}
	switch {
	case r.SharedTmp != nil && s.Kind == spec.ComposeApp:
		return refusal("containers have their own /tmp; leave --shared-tmp out")
	case s.Kind != spec.ComposeApp && (r.AllVariables != nil || r.InPlace != nil):
		return refusal("--all-variables and --in-place are for a Compose project")
	case isOn(r.InPlace) && (isOff(r.AllVariables) || isOn(r.KeepDotEnv)):
		return refusal("with --in-place, each container gets all variables, and no .env is deployed; give only one of these flags")
	case r.SharedTmp != nil || r.AllVariables != nil || r.InPlace != nil:
		if err := a.needLevel(feature.Conversion, "each of --shared-tmp, --all-variables and --in-place"); err != nil {
			return err
		}
	}
	if s.Kind != spec.ComposeApp {
		return nil
	}
	wasInPlace := s.InPlace
	if isOn(r.KeepDotEnv) && !s.DotEnv || isOff(r.AllVariables) {
		s.AllVariables, s.InPlace = false, false
	}
	if r.InPlace != nil {
		s.InPlace = *r.InPlace
	}
	s.InPlace = s.InPlace && !isOn(r.KeepDotEnv)
	s.AllVariables = s.AllVariables || isOn(r.AllVariables)
	fitLoose(s, a.Level)
	if wasInPlace && !s.InPlace {
		return checkAddedByHand(a, r)
	}
	return nil
}

// fitLoose makes the two settings such that a colony of that level can store them.
func fitLoose(s *spec.AppSpec, level uint32) {
	s.InPlace = s.InPlace || s.AllVariables && level < feature.Conversion
	s.AllVariables = s.AllVariables || s.InPlace
	s.DotEnv = s.DotEnv && !s.InPlace
}

// returnLoose is for a rollback. The earlier files may name none of the variables that they need.
func returnLoose(a *Application, s *spec.AppSpec, target *spec.ReleaseRecord) {
	if target.Spec.AllVariables && !s.AllVariables {
		a.Say("Each container gets all variables again, as in that release. To end that, deploy with --all-variables=false.")
	}
	s.DotEnv, s.AllVariables = target.Spec.DotEnv, target.Spec.AllVariables
	s.InPlace = s.InPlace && target.Spec.InPlace
	fitLoose(s, a.Level)
}

func checkAddedByHand(a *Application, r *source.Request) error {
	var added []string
	if name := source.FindOverride(a.Dir()); name != "" && !has(r.Manifest, name) {
		added = append(added, name)
	}
	if hasOwnEnvFile(a.Dir()) && !(isOn(r.KeepDotEnv) && r.Checkout.HasDotEnv) {
		added = append(added, source.EnvFile)
	}
	if len(added) == 0 {
		return nil
	}
	return refusal("Compose would read only what you deploy, so it would miss %s in %s. Copy each such file into your project, and add --dotenv for a .env. Or remove the file from the colony",
		spec.Listed(added), a.Dir())
}

// hasOwnEnvFile reports whether somebody other than Honeyant has put a .env into a directory.
func hasOwnEnvFile(dir string) bool {
	name := filepath.Join(dir, source.EnvFile)
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() {
		return false
	}
	text, err := os.ReadFile(name)
	return err != nil || len(text) > 0 && !strings.HasPrefix(string(text), source.EnvFileHead)
}

// NeedsItsDirectory says why the live project would lose something if Compose read its release, or
// returns "". It changes nothing.
func NeedsItsDirectory(ctx context.Context, a *Application) (string, error) {
	data, err := spec.LoadData(ctx, a.registry(), spec.AppDir(a.App.Name))
	if err != nil {
		return "", err
	}
	if items := data.InLayers(); len(items) > 0 {
		return "a new release could lose the data outside its volumes: " + spec.NameItems(items), nil
	}
	tree, err := a.tree()
	if err != nil {
		return "", err
	}
	defer tree.Close()
	m, err := tree.Store.Manifest(a.Current.Files)
	if err != nil {
		return "", err
	}
	inputs, err := composeInputs(a.Dir(), a.Current.Env, m)
	if err != nil {
		return err.Error(), nil
	}
	inputs = slices.DeleteFunc(inputs, func(name string) bool { return isAsDeployed(tree, m, name) })
	if hasOwnEnvFile(a.Dir()) {
		inputs = append(inputs, source.EnvFile)
	}
	if len(inputs) > 0 {
		return "its release lacks what was put or edited there: " + someOf(inputs), nil
	}
	return "", nil
}

// composeInputs returns the files in a directory that Compose may read, except for the .env.
func composeInputs(dir string, env map[string]string, m *manifest.Manifest) ([]string, error) {
	names, err := source.ComposeFiles(dir, env)
	if err != nil {
		return nil, err
	}
	project, err := source.SkimCompose(dir, env)
	if err != nil {
		return nil, err
	}
	names = append(names, project.EnvFiles()...)
	for _, e := range m.Entries {
		if source.ComposeMayRead(e) && (project.Partial || source.IsOverride(e.Path)) {
			names = append(names, e.Path)
		}
	}
	for i := range names {
		names[i] = path.Clean(names[i])
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == source.EnvFile }), nil
}

func isAsDeployed(tree *release.Tree, m *manifest.Manifest, name string) bool {
	e, isDeployed := m.Find(name)
	info, err := tree.Dir.Lstat(name)
	if err != nil || !isDeployed {
		return !isDeployed && os.IsNotExist(err)
	}
	if !info.Mode().IsRegular() || info.Size() != e.Size {
		return false
	}
	present, unread := tree.Dir.ReadFile(name)
	deployed, err := tree.Store.ReadFile(e.Sum)
	return unread == nil && err == nil && bytes.Equal(present, deployed)
}

// ReadFromRelease tries a release that differs from the live one only in that Compose reads it from
// the store. It returns why the project stays in its directory, or "".
func ReadFromRelease(ctx context.Context, a *Application) (string, error) {
	why, err := NeedsItsDirectory(ctx, a)
	if why != "" || err != nil {
		return why, err
	}
	next := &spec.ReleaseRecord{Note: "flags", Files: a.Current.Files, Spec: a.present(), Env: a.Current.Env}
	next.Spec.InPlace = false
	out, err := a.Try(ctx, next, controller.Request{})
	switch {
	case err == nil && controller.Works(out.Change):
		return "", nil
	case err == nil:
		return "it has failed otherwise: " + controller.Explain(out.Change), nil
	case out.Change.ID != "" || ctx.Err() != nil || errors.Is(err, honeyant.Unavailable):
		return "", err
	}
	return honeyant.Plain(err), nil
}
