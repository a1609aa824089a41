package gateway_test

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/caddyserver/caddy/v2"
)

func firstLine(t *testing.T, file string) string {
	t.Helper()
	for end := time.Now().Add(5 * time.Second); time.Now().Before(end); wait(5 * time.Millisecond) {
		text, _ := os.ReadFile(file)
		if line, _, whole := strings.Cut(string(text), "\n"); whole {
			return line
		}
	}
	t.Fatal("no line in the access log")
	return ""
}

// logged returns the first entry of an access log.
func logged(t *testing.T, file string) (entry map[string]any) {
	t.Helper()
	line := firstLine(t, file)
	if err := json.Unmarshal([]byte(line), &entry); err != nil {
		t.Fatalf("%v: %s", err, line)
	}
	return entry
}

// The status in the log is the one that the client got, also where a handler refuses.
func TestAccessLogHasTheStatusThatWasSent(t *testing.T) {
	nobody := free(t)
	for name, test := range map[string]struct {
		site   string
		status int
		code   string
	}{
		"a file that is not there":  {"root /nowhere\n\tfile_server", 404, ""},
		"a handler that refuses":    {"error 451", 451, ""},
		"nobody at the origin":      {"reverse_proxy " + nobody, 502, "GW2102"},
		"an answer":                 {"respond 201", 201, ""},
		"an answer to an error":     {"error 451\n\thandle_errors {\n\t\trespond 410\n\t}", 410, ""},
		"nothing handles it":        {"", 200, ""},
		"a redirect of the gateway": {"redir https://elsewhere.example/ 307", 307, ""},
	} {
		file := filepath.Join(t.TempDir(), "access.log")
		addr := load(t, "ADDR {\n\tlog {\n\t\toutput file "+file+"\n\t}\n\t"+test.site+"\n}\n")
		resp := get(t, http.MethodGet, "http://"+addr+"/a.txt")
		entry := logged(t, file)
		if resp.StatusCode != test.status || entry["status"] != float64(test.status) {
			t.Errorf("%s: the client got %d, the log says %v, both should be %d: %v", name, resp.StatusCode, entry["status"], test.status, entry)
		}
		if test.code == "" && (entry["code"] != nil || entry["sent_status"] != nil) || test.code != "" && entry["code"] == nil {
			t.Errorf("%s: %v", name, entry)
		}
		if err := caddy.Stop(); err != nil {
			t.Error(err)
		}
	}
}

func TestLogsHidePresignedSignatures(t *testing.T) {
	for _, format := range []string{"json", "clf combined", "console", "filter {\nrequest>remote_port delete\n}"} {
		file := filepath.Join(t.TempDir(), "access.log")
		url := "http://" + load(t, "ADDR {\nlog {\noutput file "+file+"\nformat "+format+"\n}\nrespond {query}\n}\n")
		const query = "X-Amz-Signature=c0ffee&part=7"
		if _, text, _ := client(t, "GET", url+"/a?"+query, "", "Referer", url+"/b?Signature=c0ffee"); text != query {
			t.Errorf("%s: the handler saw %q", format, text)
		}
		line := firstLine(t, file)
		if strings.Contains(line, "c0ffee") || !strings.Contains(line, "Signature=******&part=7") {
			t.Errorf("%s: %s", format, line)
		}
		if err := caddy.Stop(); err != nil {
			t.Error(err)
		}
	}
}
