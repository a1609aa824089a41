package gateway_test

import (
	"io/fs"
	"os"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/provision/localcluster"
)

func (m member) write(names ...string) {
	m.t.Helper()
	for _, name := range names {
		check(m.t, os.MkdirAll(path.Dir(m.Mount+name), 0o755))
		check(m.t, os.WriteFile(m.Mount+name, []byte(name), 0o644))
	}
}

// turn replaces a symlink as a user would.
func (m member) turn(link, target string, user int) {
	m.t.Helper()
	link = m.Mount + link
	check(m.t, os.Symlink(target, link+".new"))
	check(m.t, os.Lchown(link+".new", user, user))
	check(m.t, os.Rename(link+".new", link))
}

func TestSitesOfAColonyServeOnlyTheirOwn(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a colony")
	}
	need(t, "curl")
	c := localcluster.Start(t, localcluster.Options{Namespaces: true, MountFlags: []string{"--once"}})
	m, other := member{c.Machines[0], t}, member{c.Machines[1], t}
	m.serve()
	const above, app, user = "http://127.0.0.1:8080", "http://127.0.0.1:8082/f", 4711
	m.write("/f", "/files/f", "/cache/f", "/backups/f", "/app/v1/f", "/app/v2/f", "/old/.service/f", "/shop/f", "/shop/public/f")
	check(t, os.Chown(m.Mount+"/shop", user, user))
	check(t, os.Chown(m.Mount+"/shop/public", user, user))
	m.turn("/app/current", "v1", user)
	m.OK("site", "add", ":8081", "--dav", m.Mount+"/files")
	m.OK("site", "add", ":8082", "--root", m.Mount+"/app/current", "--publish", ".")
	m.says(0, ":8080 hides "+m.Mount+"/files", "site", "add", ":8080", "--root", m.Mount, "--publish", ".")
	m.gets(above+"/f", "/f 200")
	m.gets(above+"/files/f", " 404")
	m.gets(above+"/old/.service/f", " 404")

	r := registry.Client{Call: api.NewClient(m.Dir).Call}
	for _, later := range [][3]string{
		{"/cache/f", spec.ServiceKey("/cache"), `{"path":"/cache","command":["true"],"port":6379}`},
		{"/shop/f", spec.SiteKey(":8083"), `{"name":":8083","php":"/shop/public"}`},
	} {
		m.gets(above+later[0], " 200")
		check(t, r.Put(t.Context(), later[1], []byte(later[2])))
		c.Until(time.Minute, "the hiding of "+later[0], func() bool { return strings.HasSuffix(m.get(above+later[0]), " 404") })
	}
	for _, target := range []string{"../files", "../cache", "../backups", "../shop"} {
		other.turn("/app/current", target, user)
		m.gets(app, " 503")
	}
	other.turn("/app/current", "v2", user)
	m.gets(app, "/app/v2/f 200")

	m.OK("site", "add", ":8085", "--dav", m.Mount+"/gone")
	m.write("/gone/f")
	m.OK("site", "rm", ":8083", ":8085")
	check(t, os.Rename(m.Mount+"/gone", m.Mount+"/moved"))
	m.gets(above+"/shop/public/f", " 404")
	m.gets(above+"/moved/f", " 404")
	m.says(2, "--expose others", "site", "add", ":8085", "--root", m.Mount+"/moved")
	m.OK("site", "add", ":8080", "--root", m.Mount, "--expose", "others", "--replace")
	m.gets(above+"/moved/f", "/gone/f 200")
	m.gets(above+"/files/f", "/files/f 200")
	m.gets(above+"/old/.service/f", " 404")

	m.keepsUsersApart(accounts.Store{Registry: r})
	m.leavesNoKey(other)
}

func (m member) keepsUsersApart(store accounts.Store) {
	const password = "twelve-letters"
	url := func(user, rest string) string { return "http://" + user + ":" + password + "@127.0.0.1" + rest }
	until := func(want string, args ...string) {
		m.t.Helper()
		m.Colony.Until(time.Minute, args[0]+" to give "+want, func() bool { return strings.Contains(m.get(args...), want) })
	}
	m.write("/yard/f")
	m.OK("user", "add", "anna", "--no-password")
	check(m.t, store.SetPassword(m.t.Context(), "anna", password))
	m.OK("site", "add", ":8084", "--dav", m.Mount+"/yard", "--user", "guest")
	check(m.t, store.SetPassword(m.t.Context(), "guest", password))
	until("/yard/f 200", url("guest", ":8084/f"))
	m.gets(url("guest", ":8081/f"), " 404")
	m.gets(url("anna", ":8081/f"), "/files/f 200")
	m.gets(url("anna", ":8084/f"), " 404")
	m.says(0, "anna reaches files of :8081 and :8084.", "user", "sites", "anna", "--all")
	until("/yard/f 200", url("anna", ":8084/f"))
	m.says(0, "anna reaches files of :8081.", "user", "sites", "anna", ":8081")
	until(" 404", url("anna", ":8084/f"))
	m.says(2, "has no logins", "user", "sites", "anna", ":8080")
	m.says(0, "guest password "+m.Mount+"/yard", "user", "ls")
	m.says(0, "also open to anna", "site", "add", ":8081", "--dav", m.Mount+"/files", "--user", "guest")

	// The earlier Otto's files are deleted just before the new one comes.
	m.OK("user", "folder", "everybody", m.Mount+"/files/{user}")
	m.write("/files/otto/diary")
	m.OK("snapshot", "create", m.Mount+"/files")
	check(m.t, os.RemoveAll(m.Mount+"/files/otto"))
	m.OK("user", "add", "otto", "--no-password", "--site", ":8081")
	check(m.t, store.SetPassword(m.t.Context(), "otto", password))
	until(" 201", url("otto", ":8081/otto/mine"), "-X", "PUT", "-d", "x")
	until(" 204", url("otto", ":8081/otto/mine"), "-X", "DELETE")
	trash := []string{url("otto", ":8081/?drive=trash"), "-X", "POST", "-H", "X-Drive: 1"}
	until("otto/mine", trash...)
	if list := m.get(trash...); strings.Contains(list, "diary") {
		m.t.Errorf("the new user's trash: %s", list)
	}
}

// privateKeys leaves out the machine's own authority, unless the colony has taken that over.
func (m member) privateKeys(root string) (files []string) {
	home := os.DirFS(m.home())
	fs.WalkDir(home, ".", func(name string, _ fs.DirEntry, _ error) error {
		text, _ := fs.ReadFile(home, name)
		own := path.Dir(name) == "caddy/pki/authorities/local" && !strings.Contains(root, string(text))
		if !own && strings.Contains(string(text), "PRIVATE KEY") {
			files = append(files, name)
		}
		return nil
	})
	return files
}

// leavesNoKey denies sites beside a gateway that runs, and beside one that is off.
func (m member) leavesNoKey(other member) {
	m.OK("site", "add", "localhost:8443", "--internal", "--dav", m.Mount+"/files", "--sftp", m.Mount+"/files")
	gateway := other.serve()
	m.Colony.Until(time.Minute, "the second gateway", func() bool { return strings.HasSuffix(other.get("-k", "https://localhost:8443/"), " 401") })
	check(m.t, gateway.Kill())
	root, err := os.ReadFile(m.home() + "/colony/pki/root.pem")
	check(m.t, err)
	for _, one := range []member{m, other} {
		before := one.privateKeys(string(root))
		one.OK("node", "deny", "sites")
		if left := one.privateKeys(string(root)); len(before) == 0 || len(left) > 0 {
			m.t.Errorf("%s had the keys %q, and has %q", one.Name, before, left)
		}
	}
	m.OK("node", "allow", "sites")
	m.Colony.Until(time.Minute, "the sites' return", func() bool { return strings.HasSuffix(m.get("-k", "https://localhost:8443/"), " 401") })
}
