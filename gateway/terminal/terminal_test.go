package terminal

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/user"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/honeyant/honeyant/drive/users"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

type site struct {
	*testing.T
	*Server
	web *httptest.Server
	dir string // has the files users and log, and is the shell's home
}

func serve(t *testing.T, o Options) *site {
	s := &site{T: t, dir: t.TempDir()}
	log := must(os.Create(s.dir + "/log"))
	o.Account, o.Admins = cmp.Or(o.Account, must(user.Current()).Username), []string{"anna", "berta"}
	o.Users, o.Log = users.Open(s.dir+"/users"), slog.New(slog.NewTextHandler(log, nil))
	s.Server = must(New(o))
	s.account.shell = "/bin/sh"
	if s.account.credential == nil {
		s.account.home = s.dir
	}
	s.web = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.Serve(w, r, "anna") }))
	t.Cleanup(func() {
		s.close()
		s.web.Close()
		log.Close()
	})
	return s
}

// ticketFor returns "" if it is refused.
func ticketFor(s *Server, user, origin string) string {
	w, r := httptest.NewRecorder(), httptest.NewRequest("POST", "https://example.org/", nil)
	r.Header.Set("Origin", origin)
	s.Serve(w, r, user)
	var answer struct{ Ticket string }
	json.Unmarshal(w.Body.Bytes(), &answer)
	return answer.Ticket
}

func (s *site) ticket(user string) string { return ticketFor(s.Server, user, "https://example.org") }

func (s *site) dial(ticket, origin string) (*websocket.Conn, error) {
	conn, _, err := websocket.Dial(s.Context(), s.web.URL+"?ticket="+ticket, &websocket.DialOptions{HTTPClient: s.web.Client(), HTTPHeader: http.Header{"Origin": {origin}}})
	if err == nil {
		s.Cleanup(func() { conn.CloseNow() })
	}
	return conn, err
}

func (s *site) open(line string) *websocket.Conn {
	conn := must(s.dial(s.ticket("anna"), s.web.URL))
	must(0, conn.Write(s.Context(), websocket.MessageText, []byte(`{"cols":99,"rows":33}`)))
	must(0, conn.Write(s.Context(), websocket.MessageBinary, []byte(line+"\n")))
	return conn
}

// finish returns the output until the session ends, which it must for this reason.
func (s *site) finish(conn *websocket.Conn, acknowledge bool, reason string) string {
	s.Helper()
	var output []byte
	for {
		kind, data, err := conn.Read(s.Context())
		if err != nil {
			if closed, _ := errors.AsType[websocket.CloseError](err); closed.Reason != reason {
				s.Errorf("ended with %v, want %q", err, reason)
			}
			return string(output)
		}
		if kind == websocket.MessageBinary {
			output = append(output, data...)
			if acknowledge {
				conn.Write(s.Context(), websocket.MessageText, fmt.Appendf(nil, `{"ack":%d}`, len(data)))
			}
		}
	}
}

func TestWhoGetsASession(t *testing.T) {
	s := serve(t, Options{})
	for _, c := range [][2]string{{"otto", "https://example.org"}, {"", "https://example.org"}, {"anna", ""}, {"anna", "null"}, {"anna", "http://example.org"}, {"anna", "https://example.org:8443"}} {
		if ticketFor(s.Server, c[0], c[1]) != "" {
			t.Errorf("%q got a ticket", c)
		}
	}
	if ticketFor(nil, "anna", "https://example.org") != "" {
		t.Error("a terminal that is off gave a ticket")
	}
	used := s.ticket("anna")
	must(s.dial(used, s.web.URL))
	s.mu.Lock()
	s.tickets["old"] = ticket{"anna", time.Now()}
	s.mu.Unlock()
	refused := func(ticket, origin string) {
		t.Helper()
		if _, err := s.dial(ticket, origin); err == nil {
			t.Error("it got a session")
		}
	}
	refused("old", s.web.URL)
	refused("", s.web.URL)
	refused(used, s.web.URL)
	refused(s.ticket("berta"), s.web.URL)
	refused(s.ticket("anna"), "https://example.org")
}

func TestTheShellIsTheAccounts(t *testing.T) {
	t.Setenv("SECRET", "of the gateway")
	var o Options
	if os.Geteuid() == 0 {
		o.Account = "nobody"
	}
	s := serve(t, o)
	got := s.finish(s.open(`seq 50000; echo "<$(id -un) $(stty size) $SECRET>"; exit`), true, endExit)
	if !strings.Contains(got, "50000\r\n<"+s.options.Account+" 33 99 >") {
		t.Errorf("the output ends with %q", got[max(0, len(got)-100):])
	}
	if log := string(must(os.ReadFile(s.dir + "/log"))); strings.Count(log, "user=anna account="+s.options.Account) != 2 {
		t.Errorf("the log is %q", log)
	}
}

func TestOutputWaitsForThePageAndIsNoActivity(t *testing.T) {
	s := serve(t, Options{Idle: time.Second})
	if n := len(s.finish(s.open("yes"), false, endIdle)); n > 2*outputWindow {
		t.Errorf("%d bytes came without an acknowledgement", n)
	}
	pid := must(strconv.Atoi(regexp.MustCompile(`pid=(\d+)`).FindStringSubmatch(string(must(os.ReadFile(s.dir + "/log"))))[1]))
	if err := syscall.Kill(pid, 0); err != syscall.ESRCH {
		t.Errorf("the shell is still there: %v", err)
	}
}

func TestSessionsEndWithTheLoginOrTheServer(t *testing.T) {
	s := serve(t, Options{})
	must(0, users.Set(s.dir+"/users", "anna", "secret"))
	conn := s.open("")
	must(users.Remove(s.dir+"/users", "anna"))
	s.finish(conn, true, endLogin)
	conn = s.open("")
	conn.Read(t.Context())
	go s.Shutdown()
	s.finish(conn, true, endStopped)
}

func TestAUserLeavesSessionsForOthers(t *testing.T) {
	s := serve(t, Options{})
	for range maxUserSessions {
		s.take("anna")
	}
	s.finish(must(s.dial(s.ticket("anna"), s.web.URL)), true, "Too many terminals are open; close one.")
	if s.leave("anna"); !s.take("anna") || !s.take("berta") {
		t.Error("no session is left")
	}
}
