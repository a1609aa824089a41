package gateway_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os/user"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/drive/users"
)

func TestDashboardAndPageShareTheDrivesLogin(t *testing.T) {
	dir, who := files(t)
	for _, name := range []string{"otto", "guest"} {
		if err := users.Set(who, name, "secret"); err != nil {
			t.Fatal(err)
		}
	}
	socket := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", socket)
	me, userErr := user.Current()
	if err != nil || userErr != nil {
		t.Fatal(err, userErr)
	}
	defer l.Close()
	go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.URL.Path) }))
	addr := load(t, fmt.Sprintf(`ADDR {
		handle_path /files/* {
			dav %s {
				users %s
				terminal %s {
					admins anna
					idle 5m
				}
				admins otto
				anonymous read
				dashboard %s
			}
		}
	}`, dir, who, me.Username, socket))
	const anna = "anna:secret@"
	for _, c := range []struct {
		login, method, path string
		status              int
		text                string
	}{
		{"", "GET", "/", 200, `id="rows"`},
		{"", "GET", "/?drive=list", 200, `"prefix":"/files","writable":false,"dashboard":false`},
		{"", "POST", "/a?drive=delete", 401, ""},
		{"", "GET", "/.dashboard/status", 401, ""},
		{"guest:secret@", "GET", "/?drive=list", 200, `"writable":true,"dashboard":false`},
		{"guest:secret@", "GET", "/.dashboard/status", 403, "--admin"},
		{"otto:secret@", "GET", "/?drive=list", 200, `"dashboard":true`},
		{"otto:secret@", "GET", "/.dashboard/status", 200, "/v1/status"},
		{anna, "POST", "/a?drive=delete", 200, "id"},
		{anna, "GET", "/.dashboard", 200, ">Files</a></nav>"},
		{anna, "GET", "/.dashboard/status", 200, "/v1/status"},
		{anna, "GET", "/.dashboard/token.create", 404, ""},
		{anna, "GET", "/.dashboard/terminal", 403, "HTTPS only"},
	} {
		status, text, _ := client(t, c.method, "http://"+c.login+addr+"/files"+c.path, "", "Accept", "text/html", "X-Drive", "1", "X-Forwarded-Proto", "https")
		if status != c.status || !strings.Contains(text, c.text) {
			t.Errorf("%+v: %d %.200s", c, status, text)
		}
	}
}
