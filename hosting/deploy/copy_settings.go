// This file keeps a settings file's top level, which describes the original, from giving a copy
// what no target would inherit.

package deploy

import (
	"slices"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

// spareCopy takes those settings from the request of a deploy that names a copy with --name. The
// sender withholds them only if the file has the name or the site of another application.
func spareCopy(a *Application, r *source.Request) {
	file := r.Settings
	if a.App.CopyOf == "" || file == nil || file.Target != "" || !file.Typed.Has("name") {
		return
	}
	var keys []string
	isOwn := func(name string) bool { return spec.FindSite(a.present().Sites, name) >= 0 }
	if file.Gives("site") && !slices.ContainsFunc(r.Sites, isOwn) {
		r.Sites, keys = nil, append(keys, "site")
	}
	if file.Gives("open-port") && !isOff(r.OpenPort) {
		r.OpenPort, r.OpenPorts, keys = nil, nil, append(keys, "open-port")
	}
	if file.FromFile.Has("include") {
		r.Include = slices.DeleteFunc(slices.Clone(r.Include), func(item string) bool { return file.Lists("include", item) })
		keys = append(keys, "include")
	}
	if file.Gives("dotenv") && !isOff(r.KeepDotEnv) {
		r.KeepDotEnv, keys = nil, append(keys, "dotenv")
	}
	if len(keys) > 0 {
		a.notice("%s is a copy of %s, so it does not get the %s of %s. To give it its own, see: honeyant help repository#targets",
			a.App.Name, a.App.CopyOf, spec.Listed(keys), source.SettingsFile)
	}
}
