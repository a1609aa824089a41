package gateway_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
)

// One machine makes a link and saves its file, and the gateways of the two others serve it.
func TestLinksOfAColony(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a colony")
	}
	need(t, "curl")
	c := localcluster.Start(t, localcluster.Options{Namespaces: true, MountFlags: []string{"--once"}})
	maker, gateways := member{c.Machines[0], t}, []member{{c.Machines[1], t}, {c.Machines[2], t}}
	t.Setenv("PATH", filepath.Dir(program)+":"+os.Getenv("PATH"))
	for _, g := range gateways {
		g.serve()
	}
	dir := maker.Mount + "/files"
	maker.says(0, "served by n2 and n3", "site", "add", "http://127.0.0.1:8080", "--dav", dir, "--user", "anna")
	save := func(content string) {
		check(t, os.WriteFile(dir+"/temp", []byte(content), 0o644))
		check(t, os.Rename(dir+"/temp", dir+"/note"))
	}
	share := func(args ...string) string {
		r, err := maker.Call(localcluster.CallLimit, append([]string{"share", "add"}, args...)...)
		if err != nil || r.Code != 0 {
			t.Fatal(r, err)
		}
		return strings.TrimSpace(r.Out)
	}
	allGet := func(url, want string) {
		t.Helper()
		for _, g := range gateways {
			g.gets(url, want)
		}
	}
	save("first")
	file, folder, annas := share(dir+"/note"), share(dir), share(dir, "--user", "anna")
	allGet(file, "first 200")
	for _, content := range []string{"second", "third"} {
		save(content)
		allGet(file, content+" 200")
	}
	check(t, os.Remove(dir+"/note"))
	save("another")
	allGet(file, " 404")
	maker.says(0, "another file has the name", "share", "ls")

	allGet(annas+"note", "another 200")
	maker.OK("user", "folder", "anna", dir+"/anna")
	for _, g := range gateways {
		c.Until(time.Minute, "the end of her right", func() bool { return strings.HasSuffix(g.get(annas+"note"), " 404") })
	}
	allGet(folder+"note", "another 200")

	maker.write("/files/anna/diary", "/files/trip/note", "/files/www/in/a.html")
	trip, inbox := share(dir+"/trip"), share(dir+"/www/in", "--collect")
	allGet(folder+"anna/diary", " 404")
	allGet(share(dir+"/anna")+"diary", "diary 200")
	allGet(trip+"note", " 200")
	check(t, os.Rename(dir+"/trip", dir+"/anna/trip"))
	allGet(trip+"note", " 404")
	allGet(inbox+"?drive=link", " 200")
	maker.OK("site", "add", ":8081", "--root", dir+"/www")
	allGet(inbox+"?drive=link", " 404")
	maker.says(0, "a site publishes its folder", "share", "ls")
	maker.says(2, "--collect --expose", "share", "add", dir+"/www/in", "--collect")
	allGet(share(dir+"/www/in", "--collect", "--expose")+"?drive=link", " 200")

	maker.says(0, "Revoked", "share", "rm", folder)
	allGet(folder+"note", " 404")

	for _, m := range c.Machines {
		daemon, err := os.ReadFile(m.Log)
		check(t, err)
		gateway, _ := os.ReadFile(m.Log + ".gateway") // the maker has none
		for _, url := range []string{file, folder, annas} {
			if token := strings.Split(url, "/")[5]; strings.Contains(string(daemon)+string(gateway), token) {
				t.Errorf("a log of %s has a token", m.Name)
			}
		}
	}
}
