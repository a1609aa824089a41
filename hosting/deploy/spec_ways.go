// This file infers from a directory's files how it runs. A first deploy does so only if they fit
// exactly one way.

package deploy

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/hosting/supervisor"
)

// namedKind returns the kind that a request's flags name, or "".
func namedKind(r *source.Request) spec.AppKind {
	switch {
	case len(r.Command) > 0, r.UseProcfile:
		return spec.CommandApp
	case r.PHP:
		return spec.PHPApp
	case r.UseCompose, r.UseDockerfile:
		return spec.ComposeApp
	}
	return ""
}

// chooseWay gives a first deploy the flag of its only sign. It lets stopped static files begin anew
// as the kind that the request names.
func chooseWay(a *Application, before *spec.AppSpec, r *source.Request) error {
	if err := offerDockerfile(before, r); err != nil {
		return err
	}
	named := shownKindOf(r)
	switch {
	case before.Kind == spec.StaticApp && named != "" && a.IsLive():
		// Its sites would publish the program's files if the new release were taken back.
		return refusal("%s runs as static files. To make it %s, first run `honeyant app rm %[1]s`, and then this command again. Its host names and its login stay",
			a.App.Name, kindNames[named])
	case before.Kind == spec.StaticApp && named != "":
		*before = spec.AppSpec{Sites: before.Sites, Internal: before.Internal, Options: before.Options, Checks: before.Checks}
		before.Options.SPA, before.Options.CleanURLs, before.Options.NotFound = false, false, ""
		a.Current, a.wasStatic = nil, true
		return nil
	case named != "" || r.Public != "":
		return nil
	}
	ways := slices.DeleteFunc(r.Ways(), func(w source.Way) bool { return w.Flag == source.StaticFlag && source.NeedsBuild(r.Manifest) })
	switch {
	case before.Kind == "" && len(ways) > 1:
		return refusal("%w", &source.Undecided{Source: r.Source, Ways: ways})
	case before.Kind == "":
		isProgram := len(ways) == 0 || ways[0].Flag == source.ProcfileFlag || ways[0].Command != nil
		r.UseProcfile = isProgram && has(r.Manifest, source.Procfile) // a faulty one is then explained
	case isGuess(before) && len(ways) > 1:
		a.notice("The directory has %s, but %s is static files. To run it as %s: honeyant app rm %[2]s, and deploy with %[4]s. If visitors may download all of its files, add --public .",
			ways[0].Sign, a.App.Name, ways[0].Runs, ways[0].Flag)
	}
	return nil
}

// giveFiles gives the files that were static to the user that is to run them. It may be repeated.
func giveFiles(ctx context.Context, dir string, uid uint32) error {
	top, err := supervisor.OpenDirectory(dir, true)
	if err != nil {
		return err
	}
	defer top.Close()
	gift, err := controller.NewGift(top, uid)
	if err != nil {
		return err
	}
	return gift.Give(ctx)
}
