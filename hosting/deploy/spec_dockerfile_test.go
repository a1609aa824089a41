package deploy

import (
	"errors"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

const loneImage = "Dockerfile=FROM␣a;EXPOSE␣3000 "

var withSite = source.Request{Sites: php.Sites}

func TestADockerfileRunsOnlyWhatNothingElseRuns(t *testing.T) {
	for files, want := range map[string]string{
		"main.go=1":               "dockerfile",
		startsWith("node app.js"): "dockerfile",
		"index.html=1 package.json={} src/a.tsx=1": "dockerfile",
		"index.html=1":                     "--dockerfile, --public .",
		"Procfile=web:server":              "command",
		webProject:                         "compose",
		"public/index.php=1":               "--php, --dockerfile",
		"index.html=1 Procfile=web:server": "--procfile, --dockerfile",
	} {
		playUpgraded(t, func(r *rig) {
			request := withSite
			out, err := r.try(loneImage+files, request)
			var got []string
			if undecided, ok := errors.AsType[*source.Undecided](err); ok {
				for _, way := range undecided.Ways {
					got = append(got, way.Flag)
					if way.Flag == source.DockerfileFlag {
						request.Choose(way)
					}
				}
				if !r.deploy(loneImage+files, request).Release.Spec.Dockerfile {
					t.Errorf("%s: the answer does not count", files)
				}
			} else {
				r.ok(err)
				got = append(got, string(out.Release.Spec.ShownKind()))
			}
			if strings.Join(got, ", ") != want {
				t.Errorf("%s: %q, want %s", files, got, want)
			}
		})
	}
}

func TestStaticFilesBesideADockerfileStayStatic(t *testing.T) {
	const files = loneImage + "index.html=1"
	for first, public := range map[string]string{files: ".", "index.html=1": ""} {
		play(t, func(r *rig) {
			r.deploy(first, source.Request{Sites: php.Sites, Public: public})
			if kind := r.deploy(files+" a.css=1", again).Release.Spec.Kind; kind != spec.StaticApp {
				t.Errorf("after %s it is %s", first, kind)
			}
		})
	}
}

func TestNoRefusalAdvisesToPublishTheSource(t *testing.T) {
	for _, files := range []string{"main.go=1", "index.html=1 package.json={} src/a.tsx=1", loneImage + "index.html=1 index.php=1"} {
		playUpgraded(t, func(r *rig) {
			if _, err := r.try(files, withSite); err == nil || strings.Contains(err.Error(), source.StaticFlag) {
				t.Errorf("%s: %v", files, err)
			}
		})
	}
}

func TestAnApplicationKeepsItsDockerfile(t *testing.T) {
	playUpgraded(t, func(r *rig) {
		first := withSite
		first.Workers = map[string]string{"mail": "./in-the-image"}
		s := r.deploy(loneImage+"main.go=1 .env=KEY=1 .dockerignore=*.sql .gitignore=*.sql dump.sql=1", first).Release.Spec
		r.runs(1, "main.go=1 .env= dump.sql=")
		r.says("use --env-file", "!--dotenv")
		if s.Kind != spec.ComposeApp || s.Port < firstFreePort || s.PortAccess != spec.PortClosed || len(s.Workers) != 1 {
			t.Errorf("it is %+v", s)
		}
		later := r.deploy(loneImage+webProject, source.Request{Port: 80}).Release.Spec
		r.says("compose.yaml is not read")
		if !later.Dockerfile || later.Port != s.Port || later.AskedPort != 80 {
			t.Errorf("with a Compose file it is %+v", later)
		}
		r.refuses(loneImage+webProject, source.Request{UseCompose: true}, "cannot become a Compose project")
		r.refuses(webProject, again, "has no Dockerfile")
		r.refuses(loneImage, source.Request{Data: []string{"up"}}, "VOLUME")
		r.refuses(loneImage, source.Request{KeepDotEnv: new(true)}, "--env-file")
		if back := r.goesBack(RollbackTarget{}).Release.Spec; !back.Dockerfile || back.AskedPort != 0 {
			t.Errorf("after a rollback it is %+v", back)
		}
		r.refuses("Dockerfile=FROM␣a;EXPOSE␣81␣82", again, "81 and 82")
	})
}

func TestOtherApplicationsDoNotBecomeADockerfile(t *testing.T) {
	play(t, func(r *rig) { r.refuses(loneImage, withSite, "upgrade") })
	playUpgraded(t, func(r *rig) {
		r.deploy(webProject, withSite)
		r.refuses(loneImage, again, "has no compose.yaml")
		r.refuses(loneImage+webProject, source.Request{UseDockerfile: true}, "another --name")
	})
}

func TestAnImageThatNobodyWaitsForDoesNotGoLive(t *testing.T) {
	playUpgraded(t, func(r *rig) {
		r.deploy(loneImage+"main.go=1", withSite)
		r.Builder.IsAbandoned = func() bool { return true }
		r.refuses(loneImage+"main.go=2", again, "nothing was changed: the build was cut off")
		r.runs(1, "main.go=1")
	})
}
