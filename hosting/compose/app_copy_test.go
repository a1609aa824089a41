package compose

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
)

func TestACopyHasItsOwnProjectAndPort(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/Dockerfile", []byte("FROM postgres:17 AS base\nFROM base\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	app := App{Name: "shop", Port: 10300, Dockerfile: true, Copy: spec.Release{App: "shop", Number: 7, Copies: 1}, CopyPort: 61001}
	l, err := app.line(dir, []string{"docker-compose"})
	if err != nil {
		t.Fatal(err)
	}
	text, err := l.adapt([]byte(loneProject))
	for _, want := range []string{"127.0.0.1:61001:10300", "honeyant-shop_default", "external: true"} {
		if err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%v, or no %s in:\n%s", err, want, text)
		}
	}
	line, err := l.From("/srv/shop", dir+"/run", text)
	if err != nil || !strings.Contains(strings.Join(line.Args(), " "), "-p honeyant-shop_7_0 --project-directory /srv/shop ") {
		t.Error(line.Args(), err)
	}
	if !IsServerImage(l.BaseImage()) {
		t.Errorf("its base is %s", l.BaseImage())
	}
}

func TestCopiesAreToldApart(t *testing.T) {
	var all []Container
	for name, state := range map[string]string{
		"honeyant-shop": "exited", "honeyant-shop_5_0": "exited", "honeyant-shop_6_0": "running", "honeyant-shop_7_0": "exited",
		"honeyant-shop_7_1": "created", "honeyant-shop-two": "exited", "by-hand": "exited",
	} {
		all = append(all, Container{ID: name, State: state, Labels: map[string]string{nameLabel: name, dirLabel: "/srv/shop"}})
	}
	serveEngine(t, func(w http.ResponseWriter, _ *http.Request) { json.NewEncoder(w).Encode(all) })
	p, own := Of("/srv/shop", strings.Fields("docker compose -p honeyant-shop up")), spec.Release{App: "shop", Number: 7, Copies: 1}
	if found, err := p.OfCopy(own).Containers(t.Context()); err != nil || len(found) != 1 || found[0].ID != "honeyant-shop_7_0" {
		t.Errorf("its guard would kill %v: %v", found, err)
	}
	retired, err := p.Retired(t.Context(), own)
	var names []string
	for _, p := range retired {
		names = append(names, p.Only)
	}
	slices.Sort(names)
	if got := fmt.Sprint(names, err); got != "[honeyant-shop honeyant-shop_5_0] <nil>" {
		t.Error(got)
	}
}
