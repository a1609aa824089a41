package compose

import (
	"fmt"
	"os"
	"testing"

	"go.yaml.in/yaml/v3"
)

func TestALoneDockerfileGetsItsVariablesAndItsPort(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/Dockerfile", []byte("FROM nginx\nARG TITLE\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	env := map[string]string{"TITLE": "1e3", "KEY": "a$b", "PYTHONPATH": "lib", "COMPOSE_FILE": "x", "PORT": "1"}
	line := func(asked int) *AppLine {
		l, err := App{Name: "shop", Env: env, Port: 10300, AskedPort: asked, Dockerfile: true}.line(dir, []string{"docker-compose"})
		if err != nil || len(l.Env) > 0 {
			t.Fatalf("%v, or Compose gets variables", err)
		}
		return l
	}
	for _, c := range []struct {
		asked   int
		exposed map[string]struct{}
		want    int
	}{{0, nil, 10300}, {0, map[string]struct{}{"80/tcp": {}}, 80}, {81, map[string]struct{}{"80/tcp": {}}, 81}} {
		l, image := line(c.asked), &Image{}
		image.Config.ExposedPorts = c.exposed
		if _, err := l.adapt([]byte(loneProject)); err != nil {
			t.Fatal(err)
		}
		text, err := l.ForImage(image)
		var file struct {
			Services map[string]struct {
				Build       struct{ Args map[string]any }
				Environment map[string]any
				Ports       []string
			}
		}
		if err != nil || yaml.Unmarshal(text, &file) != nil {
			t.Fatalf("%v:\n%s", err, text)
		}
		want := fmt.Sprintf("{{map[TITLE:1e3]} map[COMPOSE_FILE:x KEY:a$$b PORT:%d PYTHONPATH:lib TITLE:1e3] [127.0.0.1:10300:%[1]d]}", c.want)
		if got := fmt.Sprint(file.Services[LoneService]); got != want {
			t.Errorf("got %s\nwant %s", got, want)
		}
	}
	first := line(0).argumentSum()
	env["KEY"] = "other"
	same := line(0).argumentSum()
	env["TITLE"] = "other"
	if other := line(0).argumentSum(); same != first || other == first {
		t.Errorf("the sums are %q, %q with another variable, and %q with another argument", first, same, other)
	}
}
