package gateway_test

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/test/browser"
)

// act has anna, an administrator, do something in the dashboard.
func (h *household) act(text, name, params string) (answer string) {
	h.Helper()
	return h.answers(text, "anna:secret", "POST", h.drive+"/.dashboard/admin/"+name, params)
}

func (h *household) addSite(s spec.Site) {
	value, err := json.Marshal(s)
	h.must(err, h.Registry.Put(h.Context(), s.Key(), value))
}

func (h *household) everybody() accounts.All {
	all, err := h.List(h.Context())
	h.must(err)
	return all
}

func TestAnAdministratorAddsAUserWithFoldersAndAQuota(t *testing.T) {
	h := newHousehold(t)
	h.must(h.SetAdmin(t.Context(), "anna", true), os.WriteFile(h.mount+"/drive/private", nil, 0o644))
	const otto = `{"name":"otto","give":[{"path":"/drive/team","read_only":true}],"quotas":[{"path":"/drive/home/{user}","bytes":5000}]}`
	h.act("409", "user.add", otto)
	h.act("409", "user.add", `{"name":"otto"}`)
	h.act("start using folders", "user.add", `{"name":"otto","everything":true,"give":[{"path":"/drive/team"}]}`)
	h.act("start using folders", "user.folders", `{"name":"anna","give":[{"path":"/drive/team"}]}`)
	if all := h.everybody(); all.Limited || len(all.Accounts) != 1 {
		t.Fatalf("the refused acts have left %+v", all)
	}
	h.act("200", "users.limit", `{}`)
	h.act("409", "user.add", `{"name":"otto","everything":true}`)
	h.act("200", "user.folders", `{"name":"everybody","give":[{"path":"/drive/home/{user}"}]}`)
	var made struct{ Link string }
	h.must(json.Unmarshal([]byte(h.act("200", "user.add", otto)), &made))
	h.act("a user already", "user.add", strings.Replace(otto, "5000", "1", 1))
	home, err := os.Stat(h.mount + "/drive/home/otto")
	h.must(err)
	quotas, logged := h.told()
	if home.Mode().Perm() != 0o700 || !maps.Equal(quotas, map[string]int64{"/drive/home/otto": 5000}) {
		t.Errorf("his folder has the mode %v, and the quotas are %v", home.Mode(), quotas)
	}
	if !strings.Contains(logged, "add the user otto; give /drive/team (read-only); set the quota") || strings.Contains(logged, made.Link[len(made.Link)-26:]) {
		t.Errorf("the leader has logged %s", logged)
	}

	const login = "otto:long enough"
	h.answers("200", "", "POST", made.Link, "password=long+enough")
	h.answers("201", login, "PUT", h.drive+"/home/otto/a", "")
	h.answers("403", login, "PUT", h.drive+"/team/a", "")
	h.answers("404", login, "GET", h.drive+"/private", "")
	h.answers("200", "anna:secret", "GET", h.drive+"/private", "")
	h.answers("403", login, "POST", h.drive+"/.dashboard/admin/user.invite", `{"name":"otto"}`)
	h.answers(`{"/drive/home/otto":5000}`, "anna:secret", "GET", h.drive+"/.dashboard/admin/user.quotas", "")
	h.act("200", "user.folders", `{"name":"otto","take":["/drive/team"],"give":[{"path":"/drive/films"}]}`)
	h.answers("404", login, "GET", h.drive+"/team/?drive=list", "")
	h.answers("201", login, "PUT", h.drive+"/films/a", "")

	h.must(json.Unmarshal([]byte(h.act("200", "user.invite", `{"name":"otto"}`)), &made), h.AddKey(t.Context(), "otto", accounts.Key{Kind: accounts.S3, ID: "A", Secret: "hush"}))
	list := h.answers("invited_until", "anna:secret", "GET", h.drive+"/.dashboard/admin/users", "")
	if strings.Contains(list, "$2") || strings.Contains(list, "hush") || strings.Contains(list, "hash") {
		t.Errorf("the list has a secret: %s", list)
	}
	h.act("200", "user.withdraw", `{"name":"otto"}`)
	h.answers("404", "", "POST", made.Link, "password=long+enough")
}

func TestTheDashboardGivesOnlyRealFoldersOfItsDrive(t *testing.T) {
	h := newHousehold(t)
	h.must(h.SetAdmin(t.Context(), "anna", true), h.Limit(t.Context()), h.SetFolder(t.Context(), "everybody", accounts.Folder{Path: "/drive/{user}"}),
		os.Mkdir(h.mount+"/drive/boss", 0o755), os.Symlink("boss", h.mount+"/drive/planted"), os.WriteFile(h.mount+"/drive/file", nil, 0o644))
	h.addSite(spec.Site{Name: "www.example.org", Root: "/drive/www"})
	for _, dir := range []string{"", "/", "drive/a", "/drive2", "/drive/../etc", "/drive/a\nanna writes:/", "/drive/{user}s", "/drive/.honeyant/x",
		"/drive/.snapshots/x", "/drive/planted", "/drive/planted/x", "/drive/file/x", "/drive/www/blog", "/drive/" + strings.Repeat("x", 256)} {
		answer := h.act("", "user.add", fmt.Sprintf(`{"name":"otto","give":[{"path":%q}]}`, dir))
		if !strings.Contains(answer, `"error"`) {
			t.Fatalf("%q was given", dir)
		}
	}
	for _, name := range []string{"..", "boss/x", "planted", ".honeyant"} {
		h.act("400", "user.add", fmt.Sprintf(`{"name":%q,"quotas":[{"path":"/drive/{user}","bytes":1}]}`, name))
	}
	h.act("400", "user.add", `{"name":"otto","quotas":[{"path":"/drive/boss","bytes":1}]}`)
	h.act("400", "user.add", `{"name":"otto","quotas":[{"path":"/drive/{user}","bytes":-1}]}`)
	h.act("400", "user.add", `{"name":"everybody"}`)
	h.act("400", "user.folders", `{"name":"everybody","quotas":[{"path":"/drive/{user}","bytes":1}]}`)
	h.act("403", "user.folders", `{"name":"anonymous","give":[{"path":"/drive/boss"}]}`)
	h.act("404", "user.folders", `{"name":"nobody","give":[{"path":"/drive/new"}]}`)
	h.failQuotas.Store(true)
	h.act("503", "user.add", `{"name":"otto","give":[{"path":"/drive/boss"}],"quotas":[{"path":"/drive/boss","bytes":1}]}`)

	inBoss, err := os.ReadDir(h.mount + "/drive/boss")
	inDrive, driveErr := os.ReadDir(h.mount + "/drive")
	h.must(err, driveErr)
	quotas, _ := h.told()
	if all := h.everybody(); len(inBoss) > 0 || len(inDrive) != 3 || len(quotas) > 0 || len(all.Accounts) != 2 {
		t.Errorf("the refused acts have left %v, %v, %v, %+v", inBoss, inDrive, quotas, all)
	}
}

func TestTheDashboardGivesANewUserNobodysFiles(t *testing.T) {
	h := newHousehold(t)
	h.must(h.SetAdmin(t.Context(), "anna", true), h.Limit(t.Context()), h.SetFolder(t.Context(), "everybody", accounts.Folder{Path: "/drive/{user}"}),
		h.SetFolder(t.Context(), "anna", accounts.Folder{Path: "/drive/accounts"}),
		os.MkdirAll(h.mount+"/drive/otto/letters", 0o755), os.MkdirAll(h.mount+"/drive/scans/zoe/2026", 0o755))
	h.act("which has files", "user.add", `{"name":"otto","quotas":[{"path":"/drive/{user}","bytes":1}]}`)
	h.act("which has files", "user.add", `{"name":"zoe","give":[{"path":"/drive/scans/{user}"}]}`)
	h.act("a folder of anna", "user.add", `{"name":"accounts"}`)
	h.act("from anna only in", "user.add", `{"name":"Anna"}`)
	quotas, _ := h.told()
	if all := h.everybody(); len(quotas) > 0 || len(all.Accounts) != 2 {
		t.Errorf("the refused acts have left %v, %+v", quotas, all)
	}
	h.act("200", "user.add", `{"name":"zoe"}`)
}

func TestTheDashboardInvitesNobodyWithMorePower(t *testing.T) {
	h := newHousehold(t)
	h.must(h.SetAdmin(t.Context(), "anna", true), h.Add(t.Context(), "boss", ""), h.SetAdmin(t.Context(), "boss", true), h.Add(t.Context(), "otto", ""))
	h.addSite(spec.Site{Name: "a.example.org", Dav: "/a", Terminal: "root", Admins: []string{"otto", "removed"}})
	h.act("honeyant user invite boss", "user.invite", `{"name":"boss"}`)
	h.act("honeyant user invite anna", "user.invite", `{"name":"anna"}`)
	h.act("the terminal of a.example.org", "user.invite", `{"name":"otto"}`)
	h.act("the terminal of a.example.org", "user.add", `{"name":"removed","everything":true}`)
	if all := h.everybody(); slices.ContainsFunc(all.Accounts, func(a accounts.Account) bool { return a.Invitation.Open() }) {
		t.Errorf("%+v", all)
	}
}

// Root pastes the commands that `honeyant user ls` and others print with a user's name.
func TestTheDashboardAddsNoNameThatAShellWouldRun(t *testing.T) {
	h := newHousehold(t)
	h.must(h.SetAdmin(t.Context(), "anna", true))
	for _, name := range []string{"a;reboot", "$(reboot)", "`reboot`", "a>b", "{a,b}", "--json"} {
		h.act("400", "user.add", fmt.Sprintf(`{"name":%q,"everything":true}`, name))
	}
	for _, name := range []string{"zoë.b-c_d+e@example.org", "花子"} {
		h.act("200", "user.add", fmt.Sprintf(`{"name":%q,"everything":true}`, name))
	}
}

func TestTheLogNamesTheQuotasOfAUserWhoReachesEverything(t *testing.T) {
	h := newHousehold(t)
	h.must(h.SetAdmin(t.Context(), "anna", true), h.SetFolder(t.Context(), "everybody", accounts.Folder{Path: "/"}),
		h.SetFolder(t.Context(), "everybody", accounts.Folder{Path: "/drive/team"}))
	h.act("200", "user.add", `{"name":"otto","everything":true,"quotas":[{"path":"/drive/team","bytes":1}]}`)
	if quotas, logged := h.told(); quotas["/drive/team"] != 1 || !strings.Contains(logged, "set the quota of /drive/team") {
		t.Errorf("the quotas are %v, and the leader has logged %s", quotas, logged)
	}
}

func TestAnAdministratorManagesUsersInABrowser(t *testing.T) {
	const name = "<img/src=x>'$(a)"
	h, tab := newHousehold(t), browser.NewTab(t)
	h.must(h.SetAdmin(t.Context(), "anna", true))
	h.addSite(spec.Site{Name: "pub.example.org", Dav: "/pub", Anonymous: "read"})
	daemon, err := net.Listen("unix", h.socket)
	h.must(err)
	defer daemon.Close()
	go http.Serve(daemon, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/status" {
			io.WriteString(w, `{"health":"ok","headline":"All is well.","self":"n1","leader":"n1","uptime_seconds":9,"memory":{"rss_bytes":9},
				"nodes":[],"mounts":[{"path":"/srv/colony","open_files":0}],"chunks":{"total":9},"bytes":{"used":1,"available":9,"capacity":10}}`)
		}
	}))
	shows := func(text string) {
		t.Helper()
		tab.Await(fmt.Sprintf(`document.body.innerText.replace(/\s+/g, " ").includes(%q)`, text))
	}
	press := func(within, label string) {
		t.Helper()
		button := fmt.Sprintf(`[...document.querySelectorAll(%q)].findLast((b) => b.innerText === %q)`, within+" button", label)
		tab.Await(button)
		tab.Eval(button + `.click()`)
	}
	const fields = `document.querySelectorAll("dialog :is(input, select)")`
	fill := func(values ...string) {
		t.Helper()
		list, _ := json.Marshal(values)
		tab.Await(fmt.Sprintf(`%s.length === %d`, fields, len(values)))
		tab.Eval(fmt.Sprintf(`%s.forEach((e, i) => { e.value = %s[i]; })`, fields, list))
	}
	finish := func(label string) {
		t.Helper()
		press("dialog", label)
		tab.Await(`!document.querySelector("dialog")`)
	}
	fits := func(picture string) {
		t.Helper()
		for _, width := range []int{360, 1100} {
			tab.Call("Emulation.setDeviceMetricsOverride", browser.Params{"width": width, "height": 760, "deviceScaleFactor": 1, "mobile": false})
			tab.Await(fmt.Sprintf(`innerWidth === %d && [document.documentElement, ...document.querySelectorAll("dialog")].every((e) => e.scrollWidth <= e.clientWidth)`, width))
			tab.Eval(`$("users").scrollIntoView()`)
			tab.Picture(fmt.Sprint("users-", picture, "-", width))
		}
	}

	tab.Go(strings.Replace(h.drive, "//", "//anna:secret@", 1) + "/.dashboard/")
	press("#users", "Add a user")
	shows("This user will read and change everything")
	fill("otto")
	press("dialog", "Add and invite")
	shows(h.drive + accounts.InvitationPath)
	fits("link")
	finish("Close")
	press("#users", "Start using folders")
	shows("lose pub.example.org, until you run: honeyant user folder anonymous /srv/colony/pub --read-only")
	fits("limit")
	finish("Start")
	shows("otto the whole drive invited until")
	press("#users", "Folders") // of all users
	fill("home/{user}", "write", "")
	finish("Save")
	shows("Private to each user home/{user} Shared with all users no folder")

	press("#users", "Add a user")
	press("dialog", "Another folder")
	fill(name, "2", "../etc", "read", "", "", "write", "")
	press("dialog", "Add and invite")
	shows("shell would read more than a name")
	fill("zoe", "2", "../etc", "read", "", "", "write", "")
	press("dialog", "Add and invite")
	shows("cannot be a folder")
	fill("zoe", "2", "/srv/colony/drive/team/", "read", "", "films", "write", "0.5")
	fits("add")
	press("dialog", "Add and invite")
	shows("Send zoe this link")
	h.answers(`{"name":"zoe"}`, "", "GET", tab.Eval(`document.querySelector("dialog code").innerText`).(string)+"?drive=invitation", "")
	finish("Close")
	shows("zoe home/zoe, team (read-only), films")
	tab.Eval(`actions.userFolders("zoe")`)
	tab.Await(`[...` + fields + `].map((e) => e.value).join() === "2,read,,write,0.5,,write,"`)
	fits("folders")
	fill("", "none", "", "read", "0.5", "", "write", "")
	finish("Save")
	shows("zoe home/zoe, films (read-only) invited")
	if quotas, _ := h.told(); !maps.Equal(quotas, map[string]int64{"/drive/home/zoe": 0, "/drive/films": 1 << 29}) {
		t.Errorf("the quotas are %v", quotas)
	}

	h.must(h.Add(t.Context(), name, "", "/drive"))
	press("#users", "Withdraw invitation")
	finish("Withdraw")
	shows("zoe home/zoe, films (read-only) has no password")
	shows(name + " no folder, so reaches nothing") // a name with a slash gets no private one
	tab.Await(`when("2132-01-03T12:00:00Z").includes("2132") && !when(Date.now()).includes(new Date().getFullYear())`)
	fits("list")
	tab.Eval(`[...document.querySelectorAll("#users button")].find((b) => b.innerText === "Remove").click()`)
	shows(`honeyant user rm -- '<img/src=x>'\''$(a)'`)
	tab.Await(`!document.querySelector("img")`)
}
