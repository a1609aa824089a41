// This file decides whether a .env belongs to the release. If it is left out, the command says so.

package deploy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/parse/dotenv"
)

// chooseDotEnv decides whether the .env is a file of the release.
func (a *Application) chooseDotEnv(s *spec.AppSpec, r *source.Request) error {
	if err := chooseLoose(a, s, r); err != nil {
		return err
	}
	if s.Kind == spec.ComposeApp && a.Current == nil && !s.AllVariables && !s.Dockerfile {
		// An --env-file replaces the .env, as with Compose's own. A target must ask for it.
		s.DotEnv = r.Env == nil && !r.Settings.IsSecond()
	}
	if r.KeepDotEnv != nil {
		s.DotEnv = *r.KeepDotEnv
	}
	c := r.Checkout
	switch {
	case !s.DotEnv:
	case s.Kind == spec.StaticApp:
		return refusal("static files have no environment; leave --dotenv out. A build gets the variables of --env-file")
	case s.Kind == spec.PHPApp && s.Private == source.Publish && (s.Public == "" || s.Public == "."):
		return refusal("with --private publish, the site's directory is no place for secrets; add --private hide, or --dotenv=false")
	case r.KeepDotEnv != nil && a.excluded.Match(source.EnvFile, false):
		return refusal("--dotenv asks for the .env, but --exclude or %s leaves it out; remove one of the two", manifest.IgnoreFile)
	case a.excluded.Match(source.EnvFile, false):
	case c.DotEnvError != "":
		return refusal("%s", c.DotEnvError)
	case c.HasDotEnv:
		a.dotEnv = append([]byte{}, c.DotEnv...) // an empty one is there too
	}
	return nil
}

// tellOfDotEnv names what the application will not see of the directory's .env.
func (v *variables) tellOfDotEnv(r *source.Request, env map[string]string) {
	c := r.Checkout
	if !c.HasDotEnv || v.excludesDotEnv {
		return
	}
	file, _ := c.DotEnvVariables() // the other way of reading it follows
	var hidden, byFlags, missing []string
	for name, value := range dotenv.Skim(c.DotEnv, nil) {
		own, set := env[name]
		switch {
		case set && (own == value || file != nil && own == file[name]):
		case set:
			hidden = append(hidden, name)
		case v.hasDatabase && slices.Contains(spec.DatabaseVariables, name), name == portVariable && v.clashesWithPort(value):
			byFlags = append(byFlags, name)
		default:
			missing = append(missing, name)
		}
	}
	slices.Sort(hidden)
	slices.Sort(byFlags)
	slices.Sort(missing)
	switch {
	case v.spec.DotEnv && len(hidden) > 0:
		v.notice("The colony's own %s wins over that in .env. To use the file's: honeyant app env %s --unset %s",
			spec.Listed(hidden), v.app.Name, strings.Join(hidden, ","))
	case v.spec.DotEnv || v.spec.Kind == spec.StaticApp && !v.spec.HasBuild() || len(hidden)+len(missing) == 0:
	case r.Env != nil:
		v.notice("Left out: .env. The variables come from --env-file.")
	case len(hidden) == 0 && v.spec.Kind == spec.StaticApp:
		v.notice("Left out: .env, so the build does not get its %s. To add its variables, use --env-file.", someOf(missing))
	case len(hidden) == 0 && v.spec.Dockerfile:
		v.notice("Left out: .env, so the container does not get its %s. To add its variables, use --env-file.", someOf(missing))
	case len(hidden) == 0:
		v.notice("Left out: .env, so the application does not get its %s. To add its variables, use --env-file. To deploy the file itself, add --dotenv.", someOf(missing))
	case len(missing) == 0:
		v.notice("Left out: .env. The application keeps its own %s.", someOf(hidden))
	default: // --env-file would replace its own values by a laptop's
		v.notice("Left out: .env. The application keeps its own %s, and does not get the file's %s. To add a variable: honeyant app env %s --set %s",
			someOf(hidden), someOf(missing), v.app.Name, missing[0])
	}
	if v.spec.DotEnv && len(byFlags) > 0 {
		v.notice("The %s of --db or --port wins over that in .env.", spec.Listed(byFlags))
	}
}

func someOf(names []string) string {
	if more := len(names) - shownGroups; more > 1 {
		names = append(names[:shownGroups:shownGroups], fmt.Sprint(more, " more"))
	}
	return spec.Listed(names)
}
