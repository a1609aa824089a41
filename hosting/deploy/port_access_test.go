package deploy

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

var served = source.Request{Sites: php.Sites, Command: []string{"node"}}

func (r *rig) hasAccess(want spec.PortAccess) {
	r.Helper()
	if got := r.live().Service.PortAccess; got != want {
		r.Errorf("the port is %q, want %q", got, want)
	}
}

func TestANewPortIsClosedUntilAPersonOpensIt(t *testing.T) {
	play(t, func(r *rig) {
		r.refuses("index.php=1", source.Request{Sites: php.Sites, PHP: true, OpenPort: new(true)}, "--open-port and --allow-from are for")
		r.deploy("api=1", served)
		r.hasAccess(spec.PortClosed)
		r.deploy("api=2", source.Request{OpenPort: new(true)})
		r.deploy("api=3", again)
		r.hasAccess(spec.PortOpened)
		r.deploy("api=3", source.Request{OpenPort: new(false)})
		_, err := r.rollback(RollbackTarget{To: 2})
		r.ok(err)
		r.hasAccess(spec.PortClosed)
	})
}

func (r *rig) hasFlags(want string) {
	r.Helper()
	if got := strings.Join(r.live().Service.AccessFlags("/mnt"), " "); got != want {
		r.Errorf("the service has %q, want %q", got, want)
	}
}

func TestNamedPortsAndCallersStayUntilTheyAreNamedAgain(t *testing.T) {
	play(t, func(r *rig) {
		r.Level = feature.NamedPorts - 1
		r.deploy("api=1", served)
		named := source.Request{OpenPort: new(true), OpenPorts: spec.PortList{"465", "25"}, AllowFrom: []string{"blog", r.Mount + "/wiki/"}}
		r.refuses("api=1", named, "format level")
		r.refuses("api=1", source.Request{AllowFrom: []string{"all"}}, "format level")
		r.Level = feature.NamedPorts
		r.refuses("api=1", source.Request{AllowFrom: []string{"../blog"}}, "name an application")
		r.deploy("api=2", named)
		r.deploy("api=3", again)
		r.hasFlags("--open-port=25,465 --allow-from /mnt/wiki,blog")
		r.deploy("api=4", source.Request{OpenPort: new(false), AllowFrom: []string{""}})
		_, err := r.rollback(RollbackTarget{To: 3})
		r.ok(err)
		r.hasFlags("")
	})
}

func TestTheUpgradesCallersStayUntilALoginComes(t *testing.T) {
	play(t, func(r *rig) {
		r.Level = feature.NamedPorts
		r.deploy("api=1", served)
		a, err := r.Open(r.Context(), "shop")
		r.ok(err)
		_, err = RestartWithCallers(r.Context(), a, []string{spec.AllCallers})
		a.Close()
		r.ok(err)
		r.runs(1, "api=1")
		r.deploy("api=2", again)
		r.hasFlags("--allow-from all")
		r.deploy("api=2", source.Request{Options: spec.SiteOptions{Login: []string{"anna"}}, Named: spec.Named{"login"}})
		r.hasFlags("")
	})
}

func TestOnlyANamedPortLeadsPastALogin(t *testing.T) {
	play(t, func(r *rig) {
		login := source.Request{Options: spec.SiteOptions{Login: []string{"anna"}}, Named: spec.Named{"login"}}
		bare := source.Request{OpenPort: new(true)}
		r.Level = feature.NamedPorts
		r.deploy("api=1", served)
		r.deploy("api=2", bare)
		r.refuses("api=2", login, "skip its login")
		r.Level = feature.NamedPorts - 1
		r.deploy("api=2", login)
		r.Level = feature.NamedPorts
		r.deploy("api=3", bare)
		r.hasFlags("--open-port")
		r.deploy("api=3", source.Request{OpenPort: new(true), OpenPorts: spec.PortList{"25"}})
		r.refuses("api=3", bare, "skip its login")
		_, err := r.rollback(RollbackTarget{})
		r.ok(err)
		r.hasFlags("--open-port=25")
	})
}

func TestAMistypedPortIsRefused(t *testing.T) {
	a := &Application{Colony: &Colony{Call: registrytest.New().Call}, App: spec.App{Name: "shop"}}
	project := map[string][]byte{"compose.yaml": []byte(`services: {mail: {ports: ["2525:25", "8080:8080", "7000-7002:7000-7002"]}}`)}
	for port, refused := range map[string]bool{"2552": true, "25": true, "7001": true, "2525": false, "8080": false, "6000-7002": false} {
		named := spec.PortList{port}
		next := &spec.ReleaseRecord{Spec: spec.AppSpec{Kind: spec.ComposeApp, Sites: php.Sites, OpenPorts: named}}
		err := a.findPort(t.Context(), next, &source.Request{Manifest: &manifest.Manifest{}, Compose: project, OpenPorts: named})
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "2525 and 7000-7002. To open one: --open-port=PORT") {
			t.Errorf("%s: %v", port, err)
		}
		if err := a.findPort(t.Context(), next, &source.Request{Manifest: &manifest.Manifest{}, Compose: project}); err != nil {
			t.Errorf("a remembered %s: %v", port, err)
		}
	}
}

func TestOneLineNamesTheClosedPorts(t *testing.T) {
	project, err := source.ParseCompose([]byte(`services: {mail: {ports: ["25:25", "465:465", "53:53/udp", "5432", "127.0.0.1:1:1", "7000-7002:7000-7002"]}}`), nil)
	if err != nil {
		t.Fatal(err)
	}
	got := surveyProject(project, project.Entries(), spec.Opening{Ports: spec.PortList{"25"}}).ClosedLine()
	if got != "Closed to other machines: 53, 465, 5432 and 7000-7002. To open one: --open-port=25,PORT" {
		t.Error(got)
	}
}

func TestTheColonyChoosesAFreePortOnce(t *testing.T) {
	play(t, func(r *rig) {
		first := r.deploy("api=1", served).Release.Spec.Port
		if second := r.deploy("api=2", served).Release.Spec.Port; first < firstFreePort || second != first {
			t.Errorf("the ports are %d and %d", first, second)
		}
		twin := &Application{Colony: &r.Colony, App: spec.App{Name: "shop"}}
		if port, err := (ports{twin}).free(r.Context()); err != nil || port == first {
			t.Errorf("%d is chosen again: %v", port, err)
		}
	})
}

func TestAProjectTakesNoOtherServicesPort(t *testing.T) {
	a := &Application{Colony: &Colony{Call: registrytest.New().Call}, App: spec.App{Name: "shop"}}
	for path, text := range map[string]string{"/db": `{"path": "/db", "port": 5432}`, "/apps/shop": `{"port": 81, "release": {"app": "shop"}}`} {
		if err := a.registry().Put(t.Context(), spec.ServiceKey(path), []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	for ports, refused := range map[string]bool{`"5432:5432"`: true, `"127.0.0.1:5432:1"`: true, `"5433:5432", "5432", "5432:5432/udp", "81:80"`: false} {
		project := map[string][]byte{"compose.yaml": []byte("services: {db: {ports: [" + ports + "]}}")}
		next := &spec.ReleaseRecord{Spec: spec.AppSpec{Kind: spec.ComposeApp}}
		err := a.findPort(t.Context(), next, &source.Request{Manifest: &manifest.Manifest{}, Compose: project})
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "the service /db") {
			t.Errorf("%s: %v", ports, err)
		}
	}
}
