package supervisor

import (
	"reflect"
	"testing"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
)

func TestWhatEndsARehearsal(t *testing.T) {
	def := spec.Service{Command: []string{"python3", "app.py"}, Release: spec.Release{App: "api", Number: 1, Files: "a"}}
	next := def
	next.Release = spec.Release{App: "api", Number: 2, Files: "b"}
	base := manifest.Entry{Path: "package.json", Sum: "1"}
	same := func(next spec.Service, e manifest.Entry, name, value string) bool {
		before := needsOf(def, []manifest.Entry{base}, map[string]string{})
		return reflect.DeepEqual(before, needsOf(next, []manifest.Entry{base, e}, map[string]string{name: value}))
	}
	dir := manifest.Entry{Path: "app.py", Mode: 0o644, Sum: "2"}
	for path, want := range map[string]bool{
		"app.py": true, "static/clock.json": true, "lib/block": true, "views/vendor.html": true,
		"requirements.txt": false, "requirements/prod.txt": false, "web/package-lock.json": false, "Gemfile.lock": false,
		"node_modules/a/index.js": false, "lib/libvips.so.42": false, "app.jar": false, ".ruby-version": false,
		"start.sh": false, "bin/web.bash": false, "Procfile": false, "Procfile.prod": false, "static/mesh": true,
	} {
		if same(next, manifest.Entry{Path: path, Mode: 0o644, Sum: "2"}, "SECRET", "x") != want {
			t.Errorf("%s: the rehearsal stays: %t", path, !want)
		}
	}
	other := next
	other.Command = []string{"gunicorn", "app"}
	for what, stays := range map[string]bool{
		"a command":   same(other, dir, "SECRET", "x"),
		"a program":   same(next, manifest.Entry{Path: "api", Mode: 0o755, Sum: "2"}, "SECRET", "x"),
		"a link":      same(next, manifest.Entry{Path: "lib", Target: "/opt/lib"}, "SECRET", "x"),
		"a file":      same(next, dir, "CA_FILE", "/etc/ca.pem"),
		"a load path": same(next, dir, "PYTHONPATH", "lib:/opt/lib"),
	} {
		if stays {
			t.Errorf("the rehearsal outlasts a change of %s", what)
		}
	}
	k := &DataWatch{}
	k.record.Store(&spec.DataRecord{})
	restarted := def
	restarted.Release.Restarts++
	if k.StartNote(restarted) != k.StartNote(def) || k.StartNote(next) == k.StartNote(def) {
		t.Error("a restart must keep the note of its release, and another release must not")
	}
}
