package convert

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
)

func TestTheListNamesEachPortThatCloses(t *testing.T) {
	c := bareColony(t)
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	put := func(key string, value any) {
		text, _ := json.Marshal(value)
		check(c.Registry().Put(t.Context(), key, text))
	}
	const project = `services: {web: {ports: ["8080:80"]}, smtp: {ports: ["25:25", "465:465", "127.0.0.1:1:1"]}}`
	for _, dir := range []string{"/apps/mail", "/post"} {
		check(os.MkdirAll(c.Mount+dir, 0o700))
		check(os.WriteFile(c.Mount+dir+"/compose.yaml", []byte(project), 0o600))
	}
	up, mail := []string{"docker", "compose", "up"}, spec.Release{App: "mail", Number: 1}
	put(spec.ReleaseKey("mail", 1), spec.ReleaseRecord{App: "mail", Spec: spec.AppSpec{Kind: spec.ComposeApp, Port: 8080, Sites: []string{"mail.test"}}})
	for _, s := range []spec.Service{
		{Path: "/apps/mail", Port: 8080, Command: up, Release: mail, PortAccess: spec.PortClosed},
		{Path: "/post", Command: up},
		{Path: "/wiki", Port: 3000, Command: []string{"wiki"}},
		{Path: "/game", Port: 25565, Command: []string{"game"}, PortAccess: spec.PortOpened},
		{Path: "/db", Port: 5432, Recipe: "postgres"},
		{Path: "/cron", Command: []string{"cron"}},
	} {
		put(spec.ServiceKey(s.Path), s)
	}
	for _, s := range []spec.Site{
		{Name: "mail.test", Follow: "/apps/mail:8080", SiteOptions: spec.SiteOptions{Login: []string{"anna"}}},
		{Name: "wiki.test", To: []string{"http://10.0.0.1:3000"}},
	} {
		put(s.Key(), s)
	}
	items, err := findPorts(t.Context(), c)
	check(err)
	var got []string
	for _, item := range items {
		got = append(got, strings.ReplaceAll(item.Text+"\n"+item.Keep, c.Mount, "~"))
	}
	const want = `The application mail closes to other machines at 25 and 465, and refuses each application that calls it, which could skip the login or denial of its site.
honeyant deploy DIR --name mail --open-port=25,465
honeyant deploy DIR --name mail --allow-from APP
The service ~/post closes to other machines at 25, 465 and 8080.
honeyant service add ~/post --open-port=25,465,8080
The service ~/wiki closes to other machines at 3000. If wiki.test leads to it, give that site --follow ~/wiki instead of --to.
honeyant service add ~/wiki --open-port=3000`
	if text := strings.Join(got, "\n"); text != want {
		t.Errorf("the list is\n%s", text)
	}
	for dir, want := range map[string]string{"/apps/mail": "", "/post": "all", "/wiki": "all"} {
		if _, callers, err := nextCallers(t.Context(), c, dir); err != nil || strings.Join(callers, " ") != want {
			t.Errorf("%s gets the callers %v: %v", dir, callers, err)
		}
	}
}
