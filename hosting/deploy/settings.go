// This file weighs the settings that come from a file. They come with each deploy and from each
// checkout, so they never count as the consent that a typed flag gives.

package deploy

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/shell"
)

// Settings returns those of an application, and the variables by which a secret is known.
func (c *Colony) Settings(ctx context.Context, name string) (source.Section, map[string]string, error) {
	if _, err := spec.LoadApp(ctx, c.registry(), name); err != nil {
		return nil, nil, err
	}
	a := &Application{Colony: c, App: spec.App{Name: name}}
	if err := a.load(ctx); err != nil {
		return nil, nil, err
	}
	if a.Current == nil {
		return nil, nil, refusal("%s has no release yet; deploy it first", a.App.Name)
	}
	env := a.App.Database.Variables()
	maps.Copy(env, a.Current.Env)
	return settingsOf(a, a.App, a.present()), env, nil
}

// settingsOf leaves out a port that the colony has chosen, since a copy needs another.
func settingsOf(a *Application, app spec.App, s spec.AppSpec) source.Section {
	if len(s.Sites) > 0 && s.Port >= firstFreePort && s.Port < firstFreePort+freePorts {
		s.Port = 0
	}
	return source.SettingsOf(app, s, a.Mount)
}

// weighSettings refuses another target's application. It takes from the request what the file only
// repeats: a typed --dotenv or --include replaces another checkout's files, and --shared-tmp
// restarts the programs.
func weighSettings(a *Application, r *source.Request) error {
	file := r.Settings
	if file == nil || a.Current == nil {
		return nil
	}
	if file.Gives("dotenv") && r.KeepDotEnv != nil && *r.KeepDotEnv == a.Current.Spec.DotEnv {
		r.KeepDotEnv = nil
	}
	if file.Gives("shared-tmp") && r.SharedTmp != nil && *r.SharedTmp == a.App.SharedTmp {
		r.SharedTmp = nil
	}
	news := func(key string, items, known []string, prefix string) []string {
		return slices.DeleteFunc(slices.Clone(items), func(item string) bool { return file.Lists(key, item) && slices.Contains(known, prefix+item) })
	}
	r.Include = news("include", r.Include, a.App.Exclude, "!")
	r.Exclude = news("exclude", r.Exclude, a.App.Exclude, "")
	r.Data = news("data", r.Data, a.App.Roles.Data, "")
	return checkTarget(a, r)
}

func checkTarget(a *Application, r *source.Request) error {
	if !a.IsLive() && a.App.Worked == 0 { // its first deploy has failed, perhaps for a mistyped host name
		return nil
	}
	file, sites := r.Settings, a.present().Sites
	for _, name := range slices.Sorted(maps.Keys(file.OtherSites)) {
		if spec.FindSite(sites, name) >= 0 {
			return refusal("nothing was changed. %s has the host name %s, which %s gives to %s. Check the name and the colony of %s, or first run: honeyant site rm %[2]s",
				a.App.Name, name, source.SettingsFile, source.TargetText(file.OtherSites[name]), source.TargetText(file.Target))
		}
	}
	isNamed := func(name string) bool { return spec.FindSite(sites, name) >= 0 }
	switch {
	case len(sites) == 0 || slices.ContainsFunc(r.Sites, isNamed):
	case file.Target != "":
		return refusal("nothing was changed. %s has none of the host names of the target %s, so it may be another application. If it is the right one, add %s to the target's site",
			a.App.Name, file.Target, sites[0])
	case file.Gives("name") && len(r.Sites) > 0: // the file may be a copy of another project's
		return refusal("nothing was changed. %s names the application %s, which has other host names, such as %s. To give it one more, add --name %[2]s. For a second application, choose another name",
			source.SettingsFile, a.App.Name, sites[0])
	}
	return nil
}

// noticeRemembered names the settings that stay although the file lacks them. It shows only names
// and paths, since any other text may hold a secret, and the output of a CI job may be public.
func noticeRemembered(a *Application, next *spec.ReleaseRecord, r *source.Request) {
	if r.Settings == nil || a.Current == nil {
		return
	}
	app := a.App
	app.Roles, app.Exclude = a.roles, a.exclusions
	if r.SharedTmp != nil {
		app.SharedTmp = *r.SharedTmp
	}
	var flags []string
	for _, s := range r.Settings.Lacks(settingsOf(a, app, next.Spec)) {
		switch {
		case goesWithoutSaying(s, &next.Spec):
		case s.Key == "worker", s.Key == "header":
			for _, item := range s.Values {
				name, _, _ := strings.Cut(strings.Replace(item, "=", ":", 1), ":")
				flags = append(flags, s.Key+" "+name)
			}
		case s.IsPlain():
			for _, value := range s.Values {
				flags = append(flags, s.Key+" "+shell.Word(value))
			}
		default:
			flags = append(flags, s.Key)
		}
	}
	if len(flags) > 0 {
		a.notice("%s keeps these settings, which %s lacks: %s. To add or remove them, see: honeyant help repository#deleting-a-line",
			a.App.Name, source.SettingsFile, strings.Join(flags, ", "))
	}
}

// goesWithoutSaying reports whether a first deploy finds a setting by itself.
func goesWithoutSaying(s source.Setting, app *spec.AppSpec) bool {
	switch s.Key {
	case "name", "compose", "dockerfile", "procfile":
		return true
	case "dotenv":
		return app.Kind == spec.ComposeApp
	case "public":
		return app.Kind == spec.PHPApp && app.Public == "public"
	}
	return false
}
