// This file completes the deploy of a lone Dockerfile, which runs as a Compose project of one
// service. An application never changes between the two, since its volumes would seem to be empty.

package deploy

import (
	"cmp"
	"context"
	"slices"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

// offerDockerfile gives a first deploy without a flag that of its Dockerfile, or has it ask.
func offerDockerfile(before *spec.AppSpec, r *source.Request) error {
	if before.Kind != "" || namedKind(r) != "" || r.Public != "" {
		return nil
	}
	ways := r.DockerfileWays()
	if len(ways) > 1 {
		return refusal("%w", &source.Undecided{Source: r.Source, Ways: ways})
	}
	r.UseDockerfile = len(ways) == 1
	return nil
}

// shownKindOf is namedKind for people.
func shownKindOf(r *source.Request) spec.AppKind {
	if r.UseDockerfile {
		return spec.DockerfileApp
	}
	return namedKind(r)
}

// readDockerfile notes whether the next release runs by that file. If so, offered keeps only those
// files of the whole request that the build may see.
func readDockerfile(a *Application, before *spec.AppSpec, offered, whole *source.Request) error {
	if before.Kind == "" {
		before.Dockerfile = offered.UseDockerfile
	} else if named := shownKindOf(offered); named != "" && named != before.ShownKind() && (before.Dockerfile || offered.UseDockerfile) {
		return refusal("the application is %s, and cannot become %s; deploy it under another --name", kindNames[before.ShownKind()], kindNames[named])
	}
	if !before.Dockerfile {
		return nil
	}
	if err := cmp.Or(a.needLevel(feature.Dockerfiles, "a Dockerfile without a Compose file"), checkDockerfileRequest(offered)); err != nil {
		return err
	}
	seen := *whole
	files, err := whole.BuildContext()
	if err != nil {
		return refusal("%w", err)
	}
	seen.Manifest = files
	if err := a.choosePaths(&seen); err != nil {
		return err
	}
	offered.Manifest = &manifest.Manifest{Entries: a.offered}
	tellOfUnread(a, offered.Manifest)
	return nil
}

func checkDockerfileRequest(r *source.Request) error {
	switch {
	case !has(r.Manifest, source.Dockerfile) || r.Checkout.Dockerfile == nil:
		return refusal("%s has no Dockerfile, or the deploy leaves it out", r.Source)
	case len(r.Data) > 0:
		return refusal("a container does not see the application's directory. Leave --data out, and name the path in the Dockerfile, as in: VOLUME /app/%s", r.Data[0])
	case isOn(r.KeepDotEnv):
		return refusal("the .env stays out of the image. Give the container its variables with --env-file")
	case isOn(r.AllVariables), isOn(r.InPlace), r.MigrateIn != "":
		return refusal("--all-variables, --in-place and --migrate-in are for a Compose file")
	case isOn(r.OpenPort):
		return refusal("a Dockerfile's container has one port, which stays closed. To open ports, publish them in a Compose file")
	}
	if err := source.CheckComposeSize(source.Dockerfile, r.Checkout.Dockerfile); err != nil {
		return refusal("%w", err)
	}
	return nil
}

// tellOfUnread names a file that would say how to run the directory, when it first comes.
func tellOfUnread(a *Application, m *manifest.Manifest) {
	at := slices.IndexFunc(m.Entries, func(e manifest.Entry) bool { return source.IsComposeFile(e.Path) || e.Path == source.Procfile })
	if at >= 0 && !livePaths(a)[m.Entries[at].Path] {
		a.notice("%s is not read, because %s runs by its Dockerfile.", m.Entries[at].Path, a.App.Name)
	}
}

// findImagePort takes a free port of the machines, since many images expose the same. It refuses a
// Dockerfile that leaves the container's port in doubt.
func findImagePort(ctx context.Context, a *Application, next *spec.ReleaseRecord, r *source.Request) (err error) {
	s := &next.Spec
	if s.Port == 0 && (len(s.Sites) > 0 || s.AskedPort != 0) {
		s.Port, err = ports{a}.free(ctx)
	}
	if err != nil || s.Port == 0 || s.AskedPort != 0 || r.Checkout.Dockerfile == nil {
		return err
	}
	port, err := source.SkimDockerfile(r.Checkout.Dockerfile, next.Env, 0).Port(nil)
	if err != nil {
		return refusal("%w", err)
	}
	if port == 0 && a.App.Worked == 0 {
		a.notice("The container must listen at 0.0.0.0, on the port in the variable PORT. If it uses a fixed port that its image does not expose, add --port.")
	}
	return nil
}
