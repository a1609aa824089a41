//go:build linux && !desk

package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/internal/webui"
)

func TestALockedMachineSaysSoOnEveryScreen(t *testing.T) {
	dir := alone(t)
	key, right := diskkey.Generate()
	_, wrong := diskkey.Generate()
	c := config.Default()
	c.Listen, c.KeyFile = "127.0.0.1:1", filepath.Join(t.TempDir(), "key")
	if _, err := cluster.InitEncrypted(config.Layout(dir).Identity(), key); err != nil {
		t.Fatal(err)
	}
	if err := config.Write(dir, c); err != nil {
		t.Fatal(err)
	}
	for _, try := range []struct{ key, want string }{
		{"", "waits for its key: " + c.KeyFile + " is missing"}, {wrong, "waits for its key: " + c.KeyFile + " does not unlock it"}, {right, "no daemon answers"},
	} {
		// The power was cut while the daemon waited for an upgrade.
		marker := config.Layout(dir).UpgradeFile()
		err := os.WriteFile(marker, []byte("too few voters answer"), 0o644)
		if try.key == right {
			err = os.Remove(marker)
		}
		if err != nil {
			t.Fatal(err)
		}
		if try.key != "" {
			if err := os.WriteFile(c.KeyFile, []byte(try.key), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for _, args := range [][]string{{"status"}, {"node", "ls"}, {"alerts"}, {"dashboard", "--listen", "127.0.0.1:0"}} {
			root := newRoot()
			root.SetArgs(args)
			root.SilenceErrors, root.SilenceUsage = true, true
			if err := root.ExecuteContext(t.Context()); err == nil || exitCode(err) != command.Unreachable || !strings.Contains(err.Error(), try.want) {
				t.Errorf("%v: %v, want %q", args, err, try.want)
			}
		}
		if out, code := output(t, "doctor"); code != command.Failed || !strings.Contains(out, try.want) || strings.Contains(out, "systemctl start") != (try.key == right) {
			t.Errorf("doctor exits with %d:\n%s", code, out)
		}
		page, ask := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "http://localhost/p/status", nil)
		ask.AddCookie(&http.Cookie{Name: "honeyant", Value: "t"})
		(&webui.Server{Ask: api.NewClient(dir).Call, Token: "t", Place: "p"}).Handler().ServeHTTP(page, ask)
		if !strings.Contains(page.Body.String(), try.want) {
			t.Errorf("an open dashboard gets %s", page.Body)
		}
	}
}
