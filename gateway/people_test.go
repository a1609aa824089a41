package gateway_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/test/browser"
)

// household is a drive of a colony, at /files/ of its site. Its copy of the users follows each
// change at once, unless it is frozen.
type household struct {
	*testing.T
	accounts.Store
	mount, drive string
	socket       string // of the dashboard

	frozen     atomic.Bool
	loseAnswer atomic.Bool // of the next change
	failQuotas atomic.Bool

	mu     sync.Mutex // guards the rest
	quotas map[string]int64
	logged string
}

// answerDaemon has the daemon's methods beside the registry.
func (h *household) answerDaemon(method string, params, result any) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	raw, err := json.Marshal(params)
	switch {
	case method == "audit.act":
		h.logged += string(raw)
	case method == "upgrade.state":
		return json.Unmarshal([]byte(`{"level":9}`), result)
	case method == "quota.set" && !h.failQuotas.Load():
		var q api.QuotaRequest
		if err := json.Unmarshal(raw, &q); err != nil || !q.InVolume {
			return fmt.Errorf("cannot set the quota %s", raw)
		}
		h.quotas[q.Path] = *q.Bytes
	case method == "quota.ls":
		var list []api.QuotaStatus
		for dir, limit := range h.quotas {
			list = append(list, api.QuotaStatus{Path: h.mount + dir, LimitBytes: limit})
		}
		raw, err = json.Marshal(list)
		return errors.Join(err, json.Unmarshal(raw, result))
	default:
		return errors.New(method + " fails")
	}
	return err
}

func (h *household) told() (quotas map[string]int64, logged string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return maps.Clone(h.quotas), h.logged
}

func newHousehold(t *testing.T) *household {
	h, colony, who := &household{T: t, mount: t.TempDir(), socket: t.TempDir() + "/s", quotas: map[string]int64{}}, registrytest.New(), t.TempDir()+"/users"
	var copying sync.Mutex
	follow := func(ctx context.Context) error {
		copying.Lock()
		defer copying.Unlock()
		all, err := accounts.Store{Registry: colony}.List(ctx)
		return errors.Join(err, os.WriteFile(who+".new", users.Format(all, h.mount), 0o600), os.Rename(who+".new", who))
	}
	h.Registry = registry.Client{Call: func(ctx context.Context, method string, params, result any) error {
		if !strings.HasPrefix(method, "registry.") {
			return h.answerDaemon(method, params, result)
		}
		err := colony.Call(ctx, method, params, result)
		if err != nil || method != "registry.put" || h.frozen.Load() {
			return err
		}
		lost := h.loseAnswer.Swap(false)
		if lost {
			err = errors.New("the daemon has died")
		}
		return errors.Join(err, follow(ctx))
	}}
	h.must(os.Mkdir(h.mount+"/drive", 0o755), h.Add(t.Context(), "anna", "secret", "/drive"))
	access.RegisterColony(who, h.Registry, h.mount)
	t.Cleanup(func() { access.UnregisterColony(who) })
	h.drive = "http://" + load(t, fmt.Sprintf("ADDR {\n\thandle_path /files/* {\n\t\tdav %s/drive {\n\t\t\tusers %s\n\t\t\tdashboard %s\n\t\t}\n\t}\n}\n", h.mount, who, h.socket)) + "/files"
	return h
}

func (h *household) must(errs ...error) {
	h.Helper()
	if err := errors.Join(errs...); err != nil {
		h.Fatal(err)
	}
}

func (h *household) invite(name string) (link string) {
	token, _, err := h.AddInvited(h.Context(), name, "/drive", nil)
	h.must(err)
	return h.drive + accounts.InvitationPath + token
}

// answers sends a form, and looks for a text in "STATUS BODY". login is NAME:PASSWORD, or "".
func (h *household) answers(text, login, method, address, form string) (body string) {
	h.Helper()
	headers := []string{"X-Drive", "1", "Content-Type", "application/x-www-form-urlencoded"}
	if login != "" {
		headers = append(headers, "Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(login)))
	}
	status, body, _ := client(h.T, method, address, form, headers...)
	if got := fmt.Sprint(status, " ", body); !strings.Contains(got, text) {
		h.Errorf("%s %s %.40s: got %.200s, want %s", method, address, form, got, text)
	}
	return body
}

func TestAnInvitationSetsAPasswordOnce(t *testing.T) {
	h := newHousehold(t)
	link := h.invite("otto")
	status, page, header := client(t, "GET", link+"?password=from+a+preview", "")
	if status != 200 || regexp.MustCompile(`\botto\b`).MatchString(page) || header.Get("Referrer-Policy") != "no-referrer" {
		t.Errorf("the page: %d, %v", status, header)
	}
	h.answers(`200 {"name":"otto"}`, "", "GET", link+"?drive=invitation&password=from+a+preview", "")
	h.answers("404", "", "GET", link+"A?drive=invitation", "")
	h.answers("404", "", "POST", link+"/", "password=long+enough")
	h.answers("405", "", "PUT", link, "password=long+enough")
	h.answers("at least 8", "", "POST", link+"?password=long+enough", "")
	h.answers("400", "", "POST", link, "password=long+enough&"+strings.Repeat("x", 5000))
	h.answers("401", "otto:", "GET", h.drive+"/?drive=list", "")
	h.answers("200", "anna:wrong", "POST", link, "password=long+enough")
	h.answers("404", "", "POST", link, "password=a+second+one")
	h.answers(`"user":"otto"`, "otto:long enough", "GET", h.drive+"/?drive=list", "")
}

func TestAUserChangesHerPassword(t *testing.T) {
	h := newHousehold(t)
	change := h.drive + "/?drive=password"
	h.must(h.SetFolder(t.Context(), "anna", accounts.Folder{Path: "/drive", ReadOnly: true}))
	h.frozen.Store(true) // the gateway goes on accepting the old password
	h.answers("401", "", "POST", change, "old=secret&password=long+enough")
	h.answers("403", "anna:secret", "POST", change, "old=wrong&password=long+enough")
	h.answers("400", "anna:secret", "POST", change, "old=secret&password=short")
	if status, _, _ := client(t, "POST", strings.Replace(change, "//", "//anna:secret@", 1), "old=secret&password=long+enough",
		"Content-Type", "application/x-www-form-urlencoded"); status != 403 {
		t.Errorf("another site's form: %d", status)
	}
	h.answers("200", "anna:secret", "POST", change, "old=secret&password=long+enough")
	h.answers("403", "anna:secret", "POST", change, "old=secret&password=by+an+old+copy")
	h.frozen.Store(false)
	h.must(h.Add(t.Context(), "otto", "", "/drive"))
	h.answers("401", "anna:secret", "GET", h.drive+"/?drive=list", "")
	h.answers("200", "anna:long enough", "GET", h.drive+"/?drive=list", "")
}

func TestGuessesOfTheOldPasswordAreLimited(t *testing.T) {
	h := newHousehold(t)
	h.answers("200", "anna:secret", "GET", h.drive+"/?drive=list", "")
	change := strings.Replace(h.drive, "//", "//anna:secret@", 1) + "/?drive=password"
	var guessers sync.WaitGroup // together, so that none is forgiven before the last has come
	var refused atomic.Int32
	for i := range 30 {
		guessers.Go(func() {
			status, _, _ := client(t, "POST", change, fmt.Sprint("password=long+enough&old=", i), "X-Drive", "1", "Content-Type", "application/x-www-form-urlencoded")
			if status == 429 {
				refused.Add(1)
			}
		})
	}
	guessers.Wait()
	if refused.Load() == 0 {
		t.Error("no guess was refused")
	}
	h.answers("200", "anna:secret", "GET", h.drive+"/?drive=list", "")
}

func TestAMachinesDriveHasNoInvitationsAndChangesNoPassword(t *testing.T) {
	dir, who := files(t)
	h := &household{T: t, drive: "http://" + load(t, fmt.Sprintf("ADDR {\n\tdav %s {\n\t\tusers %s\n\t}\n}\n", dir, who))}
	h.answers("404", "", "GET", h.drive+accounts.InvitationPath+"YW5uYQ-A", "")
	h.answers("honeyant gateway password", "anna:secret", "POST", h.drive+"/?drive=password", "old=secret&password=long+enough")
}

func TestAnInvitedUserStaysLoggedInInABrowser(t *testing.T) {
	const name, first, second = "jörg<b>%41", "Grüße %41:@/#?", "蜜蜜蜜蜜 %zz+ 2nd"
	h, tab := newHousehold(t), browser.NewTab(t)
	link := h.invite(name)
	shows := func(text string) {
		t.Helper()
		tab.Await(fmt.Sprintf(`document.body.innerText.includes(%q)`, text))
	}
	fill := func(idsAndTexts ...string) {
		for i := 0; i < len(idsAndTexts); i += 2 {
			tab.Eval(fmt.Sprintf(`{ const e = document.getElementById(%q); e.value = ""; e.focus(); }`, idsAndTexts[i]))
			tab.Type(idsAndTexts[i+1])
		}
		tab.Press("Enter")
	}
	loggedIn := func(password string) { // with no dialog of the browser, which nobody would answer
		t.Helper()
		tab.Go(h.drive + "/")
		tab.Await(fmt.Sprintf(`visit.user === %q`, name))
		h.answers("200", name+":"+password, "GET", h.drive+"/?drive=list", "")
	}

	tab.Go(link)
	shows("Choose a password")
	fill("password", first, "again", second)
	shows("The two passwords differ")
	tab.Picture("invitation")
	// The page stays, since the test could not wait in one that leaves.
	tab.Eval(`{ const real = logIn; logIn = async (...all) => { window.works = await real(...all); return false; }; }`)
	fill("again", first)
	shows("Your password is set")
	tab.Await(`window.works`)
	loggedIn(first)

	old := first
	for _, password := range []string{second, "its answer is lost"} {
		tab.Eval(`$("changePassword").click()`)
		fill("old-password", "wrong", "new-password", password, "new-again", password)
		shows("The current password is wrong")
		tab.Call("Emulation.setDeviceMetricsOverride", browser.Params{"width": 360, "height": 700, "deviceScaleFactor": 1, "mobile": true})
		tab.Await(`document.documentElement.scrollWidth <= 360`)
		tab.Picture("password")
		h.loseAnswer.Store(old == second)
		fill("old-password", old)
		shows("Your password is changed")
		loggedIn(password)
		old = password
	}

	tab.Go(link)
	shows("was used already")
	tab.Await(`Object.values(words).every((texts) => texts.length === languages.length)`)
	h.answers("404", "", "POST", link, url.Values{"password": {first}}.Encode())
}
