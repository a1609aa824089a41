package deploy

import (
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

const webProject = `compose.yaml={"services":{"web":{"image":"nginx","ports":["8080:80"]}}}`

func startsWith(line string) string {
	return `package.json={"scripts":{"start":"` + strings.ReplaceAll(line, " ", `\u0020`) + `"}}`
}

func TestAFirstDeployWithTwoSignsNeedsAFlag(t *testing.T) {
	kinds := map[string]spec.AppKind{source.ComposeFlag: spec.ComposeApp, source.PHPFlag: spec.PHPApp, source.StaticFlag: spec.StaticApp}
	for files, want := range map[string]string{
		"index.html=1 Procfile=web:server":                 "--procfile|--public .",
		"index.html=1 server.js=1":                         "-- node server.js|--public .",
		"index.html=1 " + startsWith("node app.js"):        "-- node app.js|--public .",
		"index.html=1 " + startsWith("tsc && node app.js"): "-- npm start|--public .",
		"index.html=1 index.php=1":                         "--php|--public .",
		"Procfile=web:server " + webProject:                "--procfile|--compose",
		"public/index.php=1 " + webProject:                 "--compose|--php",
	} {
		for i, flag := range strings.Split(want, "|") {
			play(t, func(r *rig) {
				request := source.Request{Sites: php.Sites}
				_, err := r.try(files, request)
				undecided, ok := errors.AsType[*source.Undecided](err)
				if !ok || len(undecided.Ways) != 2 || undecided.Ways[i].Flag != flag || !strings.Contains(err.Error(), flag) {
					t.Fatalf("%s: want %s, got %v", files, want, err)
				}
				request.Choose(undecided.Ways[i])
				kind, named := kinds[flag]
				if !named {
					kind = spec.CommandApp
				}
				if got := r.deploy(files, request).Release.Spec.Kind; got != kind || !r.deploy(files, again).Repeated {
					t.Errorf("%s with %s: it is %s, or the next deploy differs", files, flag, got)
				}
			})
		}
	}
}

func TestOneSignNeedsNoFlag(t *testing.T) {
	for files, want := range map[string]spec.AppKind{
		"index.html=1 " + startsWith("npx http-server ."):  spec.StaticApp,
		"Procfile=web:server " + startsWith("node app.js"): spec.CommandApp,
		webProject: spec.ComposeApp,
	} {
		play(t, func(r *rig) {
			if got := r.deploy(files, source.Request{Sites: php.Sites}).Release.Spec.Kind; got != want {
				t.Errorf("%s is %s", files, got)
			}
		})
	}
}

func TestStaticFilesBecomeTheProgramThatTheyAre(t *testing.T) {
	play(t, func(r *rig) {
		const program = "index.html=1 Procfile=web:server"
		r.deploy("index.html=1 old.css=1", source.Request{Sites: php.Sites, Options: spec.SiteOptions{SPA: true, Login: []string{"anna"}}})
		r.deploy(program+" old.css=1", again)
		r.says("honeyant app rm shop, and deploy with --procfile")
		r.refuses(program, source.Request{UseProcfile: true}, "honeyant app rm shop")
		a, err := r.Open(r.Context(), "shop")
		r.ok(err)
		r.Changes.Warn = func(string) {} // the rig has no gateway that confirms it
		r.ok(Remove(r.Context(), a))
		a.Close()

		r.deploy(program, source.Request{UseProcfile: true})
		r.hasProcesses("command[server] map[]")
		r.runs(3, "index.html=1 old.css=")
		live := r.live()
		if len(live.Sites) != 1 || live.Sites[0].Root != "" || len(live.Sites[0].Login) != 1 {
			t.Errorf("its sites: %+v", live.Sites)
		}
		for _, name := range []string{"", "/index.html"} {
			info, err := os.Stat(r.Mount + "/apps/shop" + name)
			r.ok(err)
			if uid := info.Sys().(*syscall.Stat_t).Uid; uid == 0 || uid != live.Service.UID {
				t.Errorf("%q belongs to %d", name, uid)
			}
		}
		if _, err := r.rollback(RollbackTarget{To: 2}); err == nil || !strings.Contains(err.Error(), "was static files") {
			t.Errorf("a rollback to static files: %v", err)
		}
	})
}
