package main

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/alerts"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/config"
	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/snapshot"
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
		(&dashboardServer{ask: admin.NewClient(dir).Call, token: "t", place: "p"}).handler().ServeHTTP(page, ask)
		if !strings.Contains(page.Body.String(), try.want) {
			t.Errorf("an open dashboard gets %s", page.Body)
		}
	}
}

func TestStatusNamesLaptopsKeysAndPlainDisks(t *testing.T) {
	var out strings.Builder
	showStatus(&out, &admin.Status{Nodes: []admin.NodeStatus{
		{ID: "n1", State: "up", Encryption: "off"}, {ID: "n2", State: "down", Locked: true, Encryption: "on"}, {ID: "n3", State: "out", Laptop: true, SilentSeconds: 60},
	}})
	for _, want := range []string{"down, waits for its key", "off for 1m", "none (laptop)", "disks   encrypted on n2; not encrypted on n1\n"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, &out)
		}
	}
	if out, _ := output(t, "doctor", "--dir", t.TempDir()); !strings.Contains(out, "encryption: off") {
		t.Errorf("doctor says\n%s", out)
	}
}

func TestAChannelWithoutAMonitorSuggestsOne(t *testing.T) {
	r := &alerts.Report{}
	for _, way := range []string{"ntfy", "ping"} {
		r.Ways = append(r.Ways, alerts.WayStatus{Name: way})
		var out strings.Builder
		if showAlertSettings(&out, r); strings.Contains(out.String(), "ping=URL") != (way == "ntfy") {
			t.Errorf("with %s:\n%s", way, &out)
		}
	}
}

func TestANewScheduleIsShown(t *testing.T) {
	s, err := admin.Listen(alone(t), admin.Methods{
		"snapshot.schedule": func(context.Context, json.RawMessage) (any, error) { return admin.None{}, nil },
		"snapshot.schedules": func(context.Context, json.RawMessage) (any, error) {
			return []snapshot.Schedule{{Path: "/photos", Every: "daily", Keep: "7"}}, nil
		},
	}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if out, code := output(t, "snapshot", "schedule", "/photos", "daily"); code != command.Done || !strings.Contains(out, "/photos") {
		t.Errorf("exit code %d: %q", code, out)
	}
}
