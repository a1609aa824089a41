package gateway_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// member is a machine of a real colony, with its gateway.
type member struct {
	*localcluster.Machine
	t *testing.T
}

// home is where a container has it, so that `site import` finds the keys.
func (m member) home() string { return m.Dir + "/gateway" }

func (m member) serve() *os.Process {
	m.OK("node", "allow", "sites")
	return m.launch()
}

func (m member) launch() *os.Process {
	cmd := m.Command(m.t.Context(), program, "run", "--config", m.home()+"/Caddyfile", "--colony", m.Dir, "--control", m.home())
	cmd.Env = append(os.Environ(), "XDG_DATA_HOME="+m.home(), "XDG_CONFIG_HOME="+m.home())
	m.Spawn(cmd, m.Log+".gateway")
	return cmd.Process
}

// get returns the body, and the status after it.
func (m member) get(args ...string) string {
	out, _ := m.Command(m.t.Context(), "curl", append(args, "-s", "--noproxy", "*", "-m", "20", "-w", " %{http_code}")...).Output()
	return string(out)
}

func (m member) gets(url, want string) {
	m.t.Helper()
	if got := m.get(url); !strings.HasSuffix(got, want) {
		m.t.Errorf("%s on %s: %q, want %q", url, m.Name, got, want)
	}
}

func (m member) says(code int, want string, args ...string) {
	m.t.Helper()
	r, err := m.Call(localcluster.CallLimit, args...)
	text := r.Out + r.Errs
	m.t.Logf("$ honeyant %s\n%s", strings.Join(args, " "), text)
	if err != nil || r.Code != code || !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
		m.t.Errorf("exit code %d (%v), want %d and %q", r.Code, err, code, want)
	}
}

func TestSitesOfAColony(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a colony")
	}
	need(t, "curl")
	c := localcluster.Start(t, localcluster.Options{Namespaces: true, MountFlags: []string{"--once"}})
	a, b, late := member{c.Machines[0], t}, member{c.Machines[1], t}, member{c.Machines[2], t}
	t.Setenv("PATH", filepath.Dir(program)+":"+os.Getenv("PATH"))
	t.Setenv("HONEYANT_GATEWAY_DIR", b.home())
	www, secret := a.Mount+"/www", t.TempDir()
	check(t, os.Mkdir(www, 0o755))
	check(t, os.WriteFile(www+"/index.html", []byte("honey"), 0o644))
	check(t, os.WriteFile(secret+"/index.html", []byte("secret"), 0o644))
	const url = "http://127.0.0.1:8080/"

	a.says(2, "node allow sites", "site", "add", ":8080", "--root", www)
	a.serve()
	b.serve()
	a.says(2, "is not in the colony", "site", "add", ":8080", "--root", secret)
	late.says(0, "served by n1 and n2", "site", "add", ":8080", "--root", late.Mount+"/www", "--expose", "symlinks")
	a.gets(url, "honey 200")
	b.gets(url, "honey 200")
	late.serve()
	c.Until(time.Minute, "a gateway that comes later", func() bool { return late.get(url) == "honey 200" })
	a.says(0, "there already", "site", "add", ":8080", "--root", www, "--expose", "symlinks")
	a.says(2, "--replace", "site", "add", ":8080", "--root", a.Mount)

	// One gateway refuses, because it has the name for itself.
	own := []string{"gateway", "add", "--config", b.home() + "/Caddyfile", "--root", b.Mount + "/www", "--site"}
	gatewayOfB := func(args ...string) (string, error) {
		out, err := b.Command(t.Context(), b.Program, args...).CombinedOutput()
		return string(out), err
	}
	if out, err := gatewayOfB(append(own, ":8080")...); err == nil || !strings.Contains(out, "site of the colony") {
		t.Errorf("a machine has taken the name of a colony's site: %s", out)
	}
	if out, err := gatewayOfB(append(own, ":8081")...); err != nil {
		t.Fatal(out)
	}
	a.says(2, "Nothing was changed", "site", "add", ":8081", ":8082", "--dav", a.Mount+"/files", "--anonymous", "write")
	a.gets("http://127.0.0.1:8082/", " 000")
	if _, err := os.Stat(a.Mount + "/files"); err == nil {
		t.Error("a refused drive has left its directory")
	}
	a.says(0, "n2 also serves :8081", "site", "ls")
	check(t, os.Mkdir(b.Mount+"/drive", 0o755))
	check(t, os.WriteFile(b.Mount+"/drive/note", []byte("hers"), 0o644))
	logins := b.home() + "/logins"
	check(t, users.Set(logins, "anna", "twelve-letters"))
	for _, flags := range [][]string{{"localhost:8443", "--internal", "--dav", b.Mount + "/drive", "--users", logins}, {":8083", "--root", secret}} {
		if out, err := gatewayOfB(append([]string{"gateway", "add", "--config", b.home() + "/Caddyfile", "--site"}, flags...)...); err != nil {
			t.Fatal(out)
		}
	}
	// Clients trust the authority that the machine has made.
	drive := []string{"https://anna:twelve-letters@localhost:8443/note", "--cacert", b.home() + "/caddy/pki/authorities/local/root.crt"}
	c.Until(time.Minute, "the machine's drive", func() bool { return b.get(drive...) == "hers 200" })
	b.says(0, ":8083 stays on this machine", "site", "import", "--config", b.home()+"/Caddyfile")
	for _, m := range []member{a, b, late} {
		m.gets("http://127.0.0.1:8081/", "honey 200")
		if got := m.get(drive...); got != "hers 200" {
			t.Errorf("the imported drive on %s: %q", m.Name, got)
		}
	}
	a.says(0, "Created", "site", "add", ":8082", "--dav", a.Mount+"/files", "--anonymous", "write")

	// What a client of the colony can do to the volume.
	check(t, os.Symlink(secret+"/index.html", www+"/link"))
	b.gets(url+"link", " 404")
	for _, dir := range []string{www, a.Mount + "/files"} {
		check(t, os.Rename(dir, dir+".old"))
		check(t, os.Symlink(secret, dir))
	}
	for _, at := range []string{url, "http://127.0.0.1:8082/index.html"} {
		if got := b.get(at); strings.Contains(got, "secret") || strings.HasSuffix(got, " 200") || strings.HasSuffix(got, " 000") {
			t.Errorf("%s leads out of the colony: %q", at, got)
		}
	}
	check(t, os.Remove(www))
	check(t, os.Symlink("www.old", www))
	b.gets(url, "honey 200")

	a.says(2, "did you mean :8080", "site", "rm", ":80800")
	a.says(0, "Removed :8080 and :8082", "site", "rm", ":8080", ":8082")
	b.gets(url, " 000")
	b.says(0, ":8081 --root "+b.Mount+"/www 3 of 3", "site", "ls")
}
