package web

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/webui"
	"github.com/honeyant/honeyant/test/browser"
)

const oddName = "<img src=x> 'a' $(b)\u202e\n"

// actingColony is a daemon with fixed answers, and anna's dashboard.
type actingColony struct {
	web      *httptest.Server
	registry registry.Client

	mu    sync.Mutex // guards calls
	calls []string
}

func daemonAnswers() map[string]string {
	odd, _ := json.Marshal(oddName)
	var events []string
	for day := range 10 {
		events = append(events, fmt.Sprintf(`{"at":"2027-01-%02dT12:00:00Z","kind":%q,"text":"Event %d: n2 (db) is down."}`, 20-day, []string{"warning", "over", "act"}[day%3], day))
	}
	all := map[string]string{
		"status": `{"health":"ok","headline":"All is well.","self":"n1","leader":"n1","uptime_seconds":9000,"memory":{"rss_bytes":9e7},
			"nodes":[{"id":"n1","name":"web","state":"up","role":"voter","leader":true,"used_bytes":9e9,"capacity_bytes":2e10}],
			"mounts":[{"path":"/srv/colony","open_files":0}],"chunks":{"total":9},"bytes":{"used":9e9,"available":1e10,"capacity":2e10},
			"services":[{"path":"/db-ODD","inode":7,"epoch":3,"state":"running","node":"n1","name":"web","standby":["mail","db"]}]}`,
		"service.list":    `[{"path":"/db-ODD","inode":7,"epoch":3,"node":"n1"}]`,
		"snapshot.ls":     `[{"name":"-old 'one'","path":"/photos","state":"ready","began":"2027-01-02T12:00:00Z","bytes":3e9}]`,
		"colony.contents": `{"quotas":[],"links":[],"trash":{"files":12,"bytes":1073741824}}`,
		"colony.events":   `{"events":[` + strings.Join(events, ",") + `]}`,
		"colony.folders": `{"counted":"2027-01-20T12:00:00Z","trash_bytes":1073741824,"snapshot_bytes":536870912,"largest":[
			{"path":"/","bytes":8589934592,"files":900},{"path":"/home","bytes":6442450944,"files":800},
			{"path":"/home/anna","bytes":4294967296,"files":700},{"path":"/ODD","bytes":1073741824,"files":1}]}`,
		"alerts.ls": `{"ways":[],"settings":{"budget":{"amount":20,"currency":"EUR"}},"bill":{"monthly":{"amount":9.5,"currency":"EUR"},
			"spent":{"amount":6,"currency":"EUR"},"expected":{"amount":9.25,"currency":"EUR"},"each":["n1 (web) €8","bucket archive €1.50"],"unknown":["n2 (db)"]}}`,
	}
	for method, text := range all {
		all[method] = strings.ReplaceAll(text, "ODD", string(odd[1:len(odd)-1]))
	}
	return all
}

func newActingColony(t *testing.T) *actingColony {
	c, answers := &actingColony{registry: registrytest.New()}, daemonAnswers()
	socket := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, answers[strings.TrimPrefix(r.URL.Path, "/v1/")])
	}))
	call := func(ctx context.Context, method string, params, result any) error {
		switch snapshot, _ := params.(snapshotAct); {
		case strings.HasPrefix(method, "registry."):
			return c.registry.Call(ctx, method, params, result)
		case method == "service.list":
			return json.Unmarshal([]byte(answers[method]), result)
		case snapshot.Name == "taken":
			return honeyant.E("", honeyant.Exist, "", fmt.Errorf("there is a snapshot of that name"))
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if act, ok := params.(webui.Act); ok {
			params = act.State + " " + act.Text
		}
		c.calls = append(c.calls, fmt.Sprint(method, " ", params))
		return nil
	}
	hash, err := accounts.Hash("a long password")
	if err != nil {
		t.Fatal(err)
	}
	c.put(t, registry.Users+"anna", accounts.Account{Name: "anna", Hash: hash, Admin: true, ID: "1"})
	d := NewDashboard(socket)
	anna := Administrator{Name: "anna", Hash: hash, Colony: &access.Colony{Registry: registry.Client{Call: call}, Dir: "/"}, Log: slog.New(slog.DiscardHandler)}
	c.web = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { d.ServeAdministrator(w, r, anna) }))
	t.Cleanup(c.web.Close)
	return c
}

func (c *actingColony) put(t *testing.T, key string, value any) {
	raw, _ := json.Marshal(value)
	if err := c.registry.Put(t.Context(), key, raw); err != nil {
		t.Fatal(err)
	}
}

func (c *actingColony) share(t *testing.T, token, user, path string) links.Link {
	l := links.Link{Token: token, Site: "https://drive.example.org", User: user, UserID: "1", Path: path, Kind: links.Folder,
		Expires: time.Now().Add(24 * time.Hour), Hash: "HASH"}
	c.put(t, registry.Links+l.ID(), struct {
		links.Link
		Path []byte `json:"path"`
	}{l, []byte(path)})
	return l
}

func (c *actingColony) called(call string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Contains(c.calls, call)
}

func (c *actingColony) ask(t *testing.T, method, name string, params any) (int, string) {
	body, _ := json.Marshal(params)
	r, _ := http.NewRequestWithContext(t.Context(), method, c.web.URL+adminPath+name, strings.NewReader(string(body)))
	r.Header.Set("X-Drive", "1")
	answer, err := c.web.Client().Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body)
	return answer.StatusCode, string(text)
}

func TestAnAdministratorRevokesLinksThatHeCannotOpen(t *testing.T) {
	c := newActingColony(t)
	own, left := c.share(t, "TOKEN1", "anna", "/a\xff"), c.share(t, "TOKEN2", "otto", "/b")
	_, text := c.ask(t, "GET", "links", nil)
	if strings.Contains(text, "TOKEN") || strings.Contains(text, "HASH") || strings.Count(text, `"password":true`) != 2 || strings.Count(text, links.NoUser.Text()) != 1 {
		t.Errorf("the list is %s", text)
	}
	name := linkName{own.ID(), "anna", parse.EscapePath(own.Path)}
	for _, step := range []struct {
		name   linkName
		status int
	}{{linkName{left.ID(), name.User, name.Path}, 409}, {linkName{ID: "../users/anna"}, 404}, {name, 200}, {name, 404}} {
		if status, text := c.ask(t, "POST", "link.revoke", step.name); status != step.status {
			t.Errorf("%+v: %d %s", step, status, text)
		}
	}
	if _, text := c.ask(t, "GET", "links", nil); strings.Contains(text, own.ID()) || !strings.Contains(text, left.ID()) {
		t.Errorf("the list is %s", text)
	}
}

// $HONEYANT_PICTURES gets the pictures.
func TestAnAdministratorActsInABrowser(t *testing.T) {
	c := newActingColony(t)
	c.share(t, "TOKEN", "anna", "/"+oddName)
	tab := browser.NewTab(t)
	shows := func(texts ...string) {
		t.Helper()
		for _, text := range texts {
			tab.Await(fmt.Sprintf(`document.body?.innerText.replace(/\s+/g, " ").includes(%q)`, text))
		}
	}
	press := func(selector string) {
		t.Helper()
		tab.Await(fmt.Sprintf(`document.querySelector(%q)`, selector))
		tab.Eval(fmt.Sprintf(`document.querySelector(%q).focus()`, selector))
		tab.Press("Enter")
	}
	done := func(calls ...string) {
		t.Helper()
		tab.Await(`!document.querySelector("dialog")`)
		for _, call := range calls {
			if !c.called(call) {
				t.Errorf("the colony has not got %q", call)
			}
		}
	}
	fits := func(name string, whole bool) {
		t.Helper()
		for width, scheme := range map[int]string{360: "dark", 1200: "light"} {
			tab.Call("Emulation.setEmulatedMedia", browser.Params{"features": []any{browser.Params{"name": "prefers-color-scheme", "value": scheme}}})
			size := browser.Params{"width": width, "height": 640, "deviceScaleFactor": 1, "mobile": false}
			tab.Call("Emulation.setDeviceMetricsOverride", size)
			tab.Await(fmt.Sprintf(`innerWidth === %d && document.documentElement.scrollWidth <= innerWidth`, width))
			if whole {
				size["height"] = tab.Eval(`document.documentElement.scrollHeight`)
				tab.Call("Emulation.setDeviceMetricsOverride", size)
			}
			tab.Picture(fmt.Sprint("admin-", name, "-", width))
		}
	}

	tab.Go(c.web.URL + DashboardPath + "/")
	const odd = `<img src=x> 'a' $(b)\u202e\n`
	shows("home/ 6.0 GiB in 800 files "+odd+" 1.0 GiB in 1 file other files and folders 1.0 GiB the trash 1.0 GiB only in snapshots 512 MiB",
		"€9.50 a month; €6.00 so far this month, €9.25 at its end. The budget is €20.00. n1 (web) €8 bucket archive €1.50 Not counted",
		"Event 7", "2 earlier events", "anna: 1 link /"+odd+" Revoke a folder · with a password")
	press("#snapshots summary")
	shows(`honeyant snapshot rm -- '-old '\''one'\'''`)
	fits("page", true)
	press("#events summary")
	tab.Eval(`ask("colony.events").then(events)`)
	shows("Event 9")

	press("#folders button.name")
	shows("/homeUp 6.0 GiB anna 4.0 GiB in 700 files other files and folders 2.0 GiB")
	press("#snapshots [data-action]")
	tab.Eval(`document.querySelector("dialog [name=name]").value = "taken"`)
	tab.Press("Enter")
	shows("here is a snapshot of that name")
	fits("snapshot", false)
	tab.Eval(`document.querySelector("dialog [name=name]").value = "monday"`)
	tab.Press("Enter")
	done("audit.act refused take a snapshot of /home", "snapshot.begin {/home monday}")

	press("#services [data-action]")
	tab.Eval(`document.querySelector("dialog [value=db]").click()`)
	fits("handover", false)
	press("dialog .confirm")
	done("service.handover {7 3 db}")

	press("#shared [data-action]")
	press("dialog .confirm")
	done("audit.act done revoke anna's link to /" + oddName)
	shows("Nobody shares anything.")
	tab.Await(`!document.querySelector("img")`)

	// The shell gets each name back as one word.
	words := []string{"", oddName, "a b", "it's", "~", "*", "a=b", "!x", `\n`, "蜜\t1", "a\xff7"}
	var escaped []string
	for _, word := range words {
		escaped = append(escaped, parse.EscapePath(word))
	}
	list, _ := json.Marshal(escaped)
	line := tab.Eval(fmt.Sprintf(`%s.map(quoted).join(" ")`, list)).(string)
	if out, err := exec.Command("bash", "-c", `printf '%s\0' `+line).Output(); err != nil || string(out) != strings.Join(words, "\x00")+"\x00" {
		t.Errorf("%s gives %q, %v", line, out, err)
	}
}
