package gateway_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/users"
)

// adminSite is a colony's drive at /files, whose copy of the users never changes. anna is an
// administrator, otto may look, and guest is a user. /other has another handler's login.
type adminSite struct {
	t         *testing.T
	addr      string
	usersFile string
	registry  registry.Client
	anna      accounts.Account

	mu    sync.Mutex // guards the rest
	calls []string   // besides those of the registry
	fails map[string]honeyant.Kind
}

func newAdminSite(t *testing.T) *adminSite {
	hash, err := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	mount := t.TempDir()
	s := &adminSite{t: t, usersFile: filepath.Join(t.TempDir(), "users"), registry: registrytest.New(), fails: map[string]honeyant.Kind{},
		anna: accounts.Account{Name: "anna", Hash: string(hash), Admin: true}}
	all := accounts.All{Accounts: []accounts.Account{s.anna, {Name: "guest", Hash: string(hash)}, {Name: "otto", Hash: string(hash)}}}
	for _, a := range all.Accounts {
		s.put(a)
	}
	socket := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		params, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "%s(%s)", r.URL.Path, params)
	}))
	if err := os.WriteFile(s.usersFile, users.Format(all, mount), 0o600); err != nil {
		t.Fatal(err)
	}
	access.RegisterColony(s.usersFile, registry.Client{Call: s.call}, mount)
	t.Cleanup(func() { access.UnregisterColony(s.usersFile) })
	dav := fmt.Sprintf("dav %s {\nusers %s\nadmins otto\ndashboard %s\n}", mount, s.usersFile, socket)
	s.addr = load(t, fmt.Sprintf("ADDR {\nhandle_path /files/* {\n%s\n}\nhandle_path /other/* {\nbasic_auth {\nanna %s\n}\n%[1]s\n}\n}", dav, hash))
	return s
}

func (s *adminSite) put(a accounts.Account) {
	value, _ := json.Marshal(a)
	if err := s.registry.Put(s.t.Context(), registry.Users+a.Name, value); err != nil {
		s.t.Fatal(err)
	}
}

func (s *adminSite) call(ctx context.Context, method string, params, result any) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if kind, fails := s.fails[method]; fails {
		return honeyant.E("", kind, method, nil)
	}
	if strings.HasPrefix(method, "registry.") {
		return s.registry.Call(ctx, method, params, result)
	}
	raw, _ := json.Marshal(params)
	s.calls = append(s.calls, method+" "+strings.ReplaceAll(string(raw), s.addr, "HOST"))
	switch method {
	case "service.list":
		return json.Unmarshal([]byte(`[{"path":"/db","inode":7,"epoch":3,"node":"n1"}]`), result)
	case "snapshot.begin":
		return json.Unmarshal([]byte(`{"name":"monday"}`), result)
	}
	return nil
}

func (s *adminSite) fail(method string, kind honeyant.Kind) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fails = map[string]honeyant.Kind{method: kind}
}

// want makes a request, and compares the answer and the calls that the colony got.
func (s *adminSite) want(user, method, path, body string, headers []string, status int, text string, calls ...string) {
	s.t.Helper()
	got, answer, _ := client(s.t, method, "http://"+user+":secret@"+s.addr+path, body, headers...)
	s.mu.Lock()
	defer s.mu.Unlock()
	if got != status || !strings.Contains(answer, text) || !slices.Equal(s.calls, calls) {
		s.t.Errorf("%s %s %s %q: %d %.200s, want %d %s\ncalls %q\nwant  %q", user, method, path, headers, got, answer, status, text, s.calls, calls)
	}
	s.calls = nil
}

const (
	snapshotAct = "/files/.dashboard/admin/snapshot.create"
	handOverAct = "/files/.dashboard/admin/service.handover"
)

var ownPage = []string{"X-Drive", "1", "Sec-Fetch-Site", "same-origin"}

func loggedAct(text, state string) string {
	return fmt.Sprintf(`audit.act {"user":"anna","from":"127.0.0.1","site":"http://HOST/files","text":%q,"state":%q}`, text, state)
}

func TestEachActIsLoggedWithItsCaller(t *testing.T) {
	s := newAdminSite(t)
	const take, move = "take a snapshot of /photos", "hand the service /db over to web"
	s.want("anna", "POST", snapshotAct, `{"path":"photos/"}`, ownPage, 200, "monday",
		loggedAct(take, "asked"), `snapshot.begin {"path":"/photos"}`, loggedAct(take, "done"))
	s.want("anna", "POST", handOverAct, `{"path":"/db","epoch":3,"to":"web"}`, ownPage, 200, "{}",
		loggedAct(move, "asked"), "service.list null", `service.handover {"inode":7,"epoch":3,"to":"web"}`, loggedAct(move, "done"))
	s.want("anna", "POST", handOverAct, `{"path":"/db","epoch":2,"to":"web"}`, ownPage, 409, "has moved",
		loggedAct(move, "asked"), "service.list null", loggedAct(move, "refused"))
	for _, body := range []string{"", `{"path":1}`, `{"to":"x"}`, `{"path":"` + strings.Repeat("a", 70_000) + `"}`} {
		s.want("anna", "POST", snapshotAct, body, ownPage, 400, "cannot read")
	}
	s.fail("snapshot.begin", honeyant.Unavailable)
	s.want("anna", "POST", snapshotAct, `{"path":"/photos"}`, ownPage, 503, "", loggedAct(take, "asked"), loggedAct(take, "failed"))
	s.fail("audit.act", honeyant.Unavailable)
	s.want("anna", "POST", snapshotAct, `{"path":"/photos"}`, ownPage, 503, "nothing was done")
}

func TestNoOtherSiteMakesAnAdministratorAct(t *testing.T) {
	s := newAdminSite(t)
	for _, headers := range [][]string{
		nil,
		{"Sec-Fetch-Site", "same-origin"}, // a form
		{"X-Drive", "1", "Sec-Fetch-Site", "cross-site"},
		{"X-Drive", "1", "Sec-Fetch-Site", "same-site"},
		{"X-Drive", "1", "Origin", "null"}, // an uploaded page
		{"X-Drive", "1", "Origin", "http://127.0.0.1:1"},
		{"X-Drive", "1", "Origin", "http://www." + s.addr},
	} {
		s.want("anna", "POST", snapshotAct, `{"path":"/"}`, headers, 403, "own page")
	}
	for _, method := range []string{"GET", "OPTIONS", "PUT"} {
		s.want("anna", method, snapshotAct, `{"path":"/"}`, ownPage, 404, "no such act")
	}
	const take = "take a snapshot of /"
	s.want("anna", "POST", snapshotAct, `{"path":"/"}`, []string{"X-Drive", "1", "Origin", "http://" + s.addr}, 200, "",
		loggedAct(take, "asked"), `snapshot.begin {"path":"/"}`, loggedAct(take, "done"))
}

func TestOnlyTheColonysAdministratorsAct(t *testing.T) {
	s := newAdminSite(t)
	const all = `{"path":"/"}`
	s.want("guest", "POST", snapshotAct, all, ownPage, 403, "user admin")
	s.want("anna", "POST", "/other/.dashboard/admin/snapshot.create", all, ownPage, 403, "user admin")
	s.want("otto", "POST", snapshotAct, all, ownPage, 403, "")
	s.want("otto", "GET", "/files/.dashboard/admin/links", "", ownPage, 404, "")
	for _, method := range []string{"colony.folders", "colony.events"} {
		s.want("otto", "GET", "/files/.dashboard/"+method, "", nil, 200, method+`({"limited":true})`)
		s.want("anna", "GET", "/files/.dashboard/"+method, "", nil, 200, method+"()")
	}
	for user, acts := range map[string]bool{"anna": true, "otto": false} {
		if _, page, _ := client(t, "GET", "http://"+user+":secret@"+s.addr+"/files/.dashboard/", ""); strings.Contains(page, "openForm") != acts {
			t.Errorf("%s's page has acts: %t", user, !acts)
		}
	}
	s.want("anna", "GET", "/files/?drive=list", "", nil, 200, `"dashboard":true`)

	// The gateway's copy has not yet followed these changes.
	otherHash, _ := bcrypt.GenerateFromPassword([]byte("other"), bcrypt.MinCost)
	for _, now := range []accounts.Account{{Name: "anna", Hash: s.anna.Hash}, {Name: "anna", Removed: true}, {Name: "anna", Hash: string(otherHash), Admin: true}} {
		s.put(now)
		s.want("anna", "POST", snapshotAct, all, ownPage, 403, "no longer")
	}

	s.put(s.anna)
	s.fail("registry.get", honeyant.Unavailable) // no quorum
	s.want("anna", "POST", snapshotAct, all, ownPage, 503, "")
	s.want("anna", "GET", "/files/.dashboard/status", "", nil, 200, "/v1/status")

	access.UnregisterColony(s.usersFile) // a machine's own file makes no administrator
	s.want("anna", "GET", "/files/.dashboard/status", "", nil, 403, "")
}
