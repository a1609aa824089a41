package cloud_test

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/provision/cloud"
)

// The script runs here as it does on a new machine, with other directories, in place of systemd a
// note of what it was told, and in place of honeyant one that writes down how it is called.
func TestScriptInstallsAndJoins(t *testing.T) {
	const program = "#!/bin/sh\nfor a; do echo \"$a\"; done >\"$ROOT/called\"\ncat >\"$ROOT/secret\"\n"
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/secret" {
			_, _ = w.Write([]byte(program))
		}
	}))
	defer server.Close()
	sum := sha256.Sum256([]byte(program))
	run := func(t *testing.T, j cloud.Joining, line bool, hidden string) (root string, err error) {
		root = t.TempDir()
		for _, dir := range []string{"/bin", "/usr/local/bin", "/etc/systemd/system", "/var/log"} {
			if err := os.MkdirAll(root+dir, 0o755); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.WriteFile(root+"/bin/systemctl", []byte("#!/bin/sh\necho \"$*\" >>\"$ROOT/systemctl\"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		script := cloud.Script("", &j)
		for _, dir := range []string{"/usr/local/bin", "/etc/", "/var/log"} {
			script = strings.ReplaceAll(script, dir, root+dir)
		}
		script = strings.ReplaceAll(script, "command -v curl", "command -v curl"+hidden)
		script = strings.ReplaceAll(script, "sleep 5", ":")
		if line {
			script = cloud.Line(script)
		}
		cmd := exec.Command("sh", "-c", script)
		cmd.Env = append(os.Environ(), "ROOT="+root, "PATH="+root+"/bin:"+os.Getenv("PATH"))
		return root, cmd.Run()
	}
	read := func(root, name string) string {
		b, _ := os.ReadFile(filepath.Join(root, name))
		return string(b)
	}
	j := cloud.Joining{Program: server.URL + "/secret", SHA256: hex.EncodeToString(sum[:]), Address: "203.0.113.5:7268", Token: "hat1-secret", Name: "ant-1", Zone: "it's", Capacity: "15GiB"}
	for name, c := range map[string]struct {
		line         bool
		tool, hidden string
	}{"by curl": {false, "curl", ""}, "as one line, by python": {true, "python3", "-is-not-here"}} {
		t.Run(name, func(t *testing.T) {
			if _, err := exec.LookPath(c.tool); err != nil {
				t.Skip("there is no", c.tool)
			}
			root, err := run(t, j, c.line, c.hidden)
			want := "join 203.0.113.5:7268 --token - --name ant-1 --advertise seen --zone it's --capacity 15GiB"
			if got := strings.Join(strings.Split(strings.TrimSpace(read(root, "called")), "\n"), " "); err != nil || got != want {
				t.Errorf("%v; called %q, want %q; log:\n%s", err, got, want, read(root, cloud.JoinLog))
			}
			if got := read(root, "secret"); got != j.Token+"\n" {
				t.Errorf("the token came as %q", got)
			}
			if got := read(root, "systemctl"); got != "daemon-reload\nenable --now honeyant\n" {
				t.Errorf("systemctl was told %q", got)
			}
			if unit := read(root, "/etc/systemd/system/honeyant.service"); !strings.Contains(unit, "ExecStart=") || !strings.HasSuffix(unit, "WantedBy=multi-user.target\n") {
				t.Errorf("the unit is %q", unit)
			}
			for _, f := range dist.Files("systemd", root+dist.Program) {
				if got := read(root, f.Path); got != f.Text {
					t.Errorf("%s is %q", f.Path, got)
				}
			}
		})
	}
	t.Run("another program is not run", func(t *testing.T) {
		wrong := j
		wrong.SHA256 = strings.Repeat("0", 64)
		if root, err := run(t, wrong, false, ""); err == nil || read(root, "called") != "" || !strings.Contains(read(root, cloud.JoinLog), "FAILED") {
			t.Errorf("%v; called %q; log %q", err, read(root, "called"), read(root, cloud.JoinLog))
		}
	})
}
