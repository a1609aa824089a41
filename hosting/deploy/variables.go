// This file merges variables from flags, the colony's record and the application's .env. If two
// differ, the command says which wins, or refuses before anything stops.

package deploy

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/parse/dotenv"
)

const portVariable = "PORT"

// variables judges those of an application's next release.
type variables struct {
	app     spec.App
	current *spec.ReleaseRecord // nil before the first
	spec    *spec.AppSpec       // of the next
	notice  func(format string, args ...any)

	isLive, hasDatabase, excludesDotEnv bool
}

// variables takes the recipe that a deploy asks for, or "".
func (a *Application) variables(spec *spec.AppSpec, database string) *variables {
	return &variables{
		app: a.App, current: a.Current, spec: spec, notice: a.notice, isLive: a.IsLive(),
		hasDatabase: database != "" || a.App.Database != nil, excludesDotEnv: a.excluded.Match(source.EnvFile, false),
	}
}

// choose returns those that the colony is to keep for the next release.
func (v *variables) choose(r *source.Request) (map[string]string, error) {
	env := map[string]string{}
	if v.current != nil {
		maps.Copy(env, v.current.Env)
	}
	given, err := v.given(r, len(env) == 0)
	if err != nil {
		return nil, err
	}
	var overruled []string
	for name, value := range given {
		old, isOwn := env[name]
		switch {
		case v.hasDatabase && !isOwn && slices.Contains(spec.DatabaseVariables, name):
			overruled = append(overruled, name)
		case name == portVariable && v.clashesWithPort(value) && old != value:
			v.notice("The file's PORT is not taken, because --port %d decides where the application listens.", v.spec.Port)
		default:
			env[name] = value
		}
	}
	if len(overruled) > 0 {
		slices.Sort(overruled)
		v.notice("The file's %s is not taken, because --db provides that. To use your own value: honeyant app env %s --set %s",
			spec.Listed(overruled), v.app.Name, overruled[0])
	}
	if v.app.Database != nil { // else UseDatabase does
		dotenv.Complete(env, v.app.Database.Variables())
	}
	v.tellOfDotEnv(r, env)
	return env, v.check(env)
}

// given returns those of --env-file. With --all-variables, the .env stands in while there are none.
func (v *variables) given(r *source.Request, hasNone bool) (map[string]string, error) {
	isSecond := r.Settings.IsSecond() || v.app.CopyOf != "" // the .env may be production's
	if r.Env != nil || v.spec.Kind != spec.ComposeApp || !v.spec.AllVariables || v.spec.DotEnv || !hasNone || isSecond {
		return r.Env, nil
	}
	env, err := r.Checkout.DotEnvVariables()
	if err != nil {
		return nil, refusal("%w", err)
	}
	return env, nil
}

func (v *variables) clashesWithPort(value string) bool {
	return v.spec.Kind == spec.CommandApp && v.spec.Port != 0 && value != strconv.Itoa(v.spec.Port)
}

// check judges those of the next release.
func (v *variables) check(env map[string]string) error {
	if awaited := dotenv.Awaited(env); len(awaited) > 0 && !v.hasDatabase {
		return refusal("%s names a variable of the database, but %s has none; deploy it with --db", awaited[0], v.app.Name)
	}
	if port, set := env[portVariable]; set && v.clashesWithPort(port) {
		if v.current == nil || v.current.Env[portVariable] != port || v.current.Spec.Port != v.spec.Port && v.isLive {
			return refusal("the variable PORT differs from --port %d, so visitors would not reach the application. "+
				"Give PORT that value, or leave it out. If PORT is already set for the application: honeyant app env %s --unset PORT", v.spec.Port, v.app.Name)
		}
		v.notice("Your variable PORT wins over --port %d in the application's environment. To remove it: honeyant app env %s --unset PORT", v.spec.Port, v.app.Name)
	}
	if port, set := env[portVariable]; set && v.spec.Dockerfile && v.spec.Port != 0 && port != strconv.Itoa(v.spec.AskedPort) {
		v.notice("Your variable PORT does not count, because --port or the image decides where the container listens. To remove it: honeyant app env %s --unset PORT", v.app.Name)
	}
	own := slices.DeleteFunc(slices.Clone(spec.DatabaseVariables), func(name string) bool {
		_, set := env[name]
		return !set
	})
	if v.hasDatabase && len(own) > 0 {
		v.notice("Your own %s wins over that of --db. To use the colony's database: honeyant app env %s --unset %s",
			spec.Listed(own), v.app.Name, strings.Join(own, ","))
	}
	return nil
}
