//go:build linux && !desk

package main

import (
	"context"
	"encoding/json"
	"errors"
	"html"
	"io"
	"math"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/internal/webui"
	"github.com/honeyant/honeyant/test/browser"
)

// board is a dashboard over a daemon that answers what it is told to.
func board(answers map[string]any) *webui.Server {
	return &webui.Server{Token: "SECRET", Place: "PLACE", Ask: func(_ context.Context, method string, _, result any) error {
		answer, ok := answers[method]
		if !ok {
			return &honeyant.Error{Kind: honeyant.Unavailable, Err: errors.New("no daemon answers")}
		}
		text, err := json.Marshal(answer)
		if err != nil {
			return err
		}
		return json.Unmarshal(text, result)
	}}
}

func TestDashboardAnswersOnlyWhoHasTheToken(t *testing.T) {
	h := board(map[string]any{"status": api.Status{Health: "ok", CanLose: 1}, "node.remove": true}).Handler()
	get := func(path, host, cookie string) *httptest.ResponseRecorder {
		r := httptest.NewRequest("GET", path, nil)
		r.Host = host
		if cookie != "" {
			r.AddCookie(&http.Cookie{Name: "honeyant", Value: cookie})
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		return w
	}
	for _, c := range []struct {
		name, path, host, cookie string
		code                     int
		has                      string
	}{
		{"without a token", "/", "127.0.0.1:7270", "", 403, "whole address"},
		{"with a wrong one", "/?token=GUESS", "127.0.0.1:7270", "", 403, "whole address"},
		{"with the token", "/?token=SECRET", "127.0.0.1:7270", "", 303, ""},
		{"the page", "/PLACE/", "127.0.0.1:7270", "", 200, "<!doctype html>"},
		{"no cookie", "/PLACE/status", "127.0.0.1:7270", "", 403, "open the address"},
		{"a wrong cookie", "/PLACE/status", "127.0.0.1:7270", "GUESS", 403, "open the address"},
		{"another place", "/status", "127.0.0.1:7270", "SECRET", 404, ""},
		{"as the daemon says it", "/PLACE/status", "127.0.0.1:7270", "SECRET", 200, `"can_lose_nodes":1`},
		{"through ssh -L", "/PLACE/status", "localhost:8000", "SECRET", 200, `"health":"ok"`},
		{"over IPv6", "/PLACE/status", "[::1]:7270", "SECRET", 200, `"health":"ok"`},
		{"another site's name", "/PLACE/status", "evil.example:7270", "SECRET", 403, "127.0.0.1"},
		{"another site's name, the page", "/?token=SECRET", "127.0.0.1.evil.example", "", 403, "127.0.0.1"},
		{"what would change something", "/PLACE/node.remove", "127.0.0.1:7270", "SECRET", 404, "error"},
		{"a daemon that is gone", "/PLACE/worker.ls", "127.0.0.1:7270", "SECRET", 503, `{"error":"no daemon answers"}`},
	} {
		w := get(c.path, c.host, c.cookie)
		if w.Code != c.code || !strings.Contains(w.Body.String(), c.has) {
			t.Errorf("%s: %d %.200s, want %d with %s", c.name, w.Code, w.Body, c.code, c.has)
		}
		if policy := w.Header().Get("Content-Security-Policy"); !strings.HasPrefix(policy, "default-src 'none'; ") || strings.Contains(policy, "unsafe") {
			t.Errorf("%s: Content-Security-Policy %s", c.name, policy)
		}
	}
	w := get("/?token=SECRET", "127.0.0.1:7270", "")
	if got, want := w.Header().Get("Set-Cookie"), "honeyant=SECRET; Path=/PLACE/; HttpOnly; SameSite=Strict"; got != want {
		t.Errorf("the cookie is %q, want %q", got, want)
	}
	if got := w.Header().Get("Location"); got != "/PLACE/" {
		t.Errorf("it leads to %q", got)
	}
}

func TestDashboardListensOnLoopbackAlone(t *testing.T) {
	for _, address := range []string{"0.0.0.0:0", ":0", "[::]:0", "192.0.2.1:0", "127.0.0.1", "127.0.0.1:http:"} {
		ln, err := listenHere(address)
		if err == nil {
			ln.Close()
		}
		if program().ExitCode(err) != command.Refused {
			t.Errorf("--listen %s: %v", address, err)
		}
	}
	ln, err := listenHere("localhost:0")
	if err != nil {
		t.Fatal(err)
	}
	ln.Close()
}

// Ctrl-C ends it while a browser waits for an answer and others keep their connections.
func TestDashboardEnds(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	asked := make(chan struct{})
	d := &webui.Server{Token: "SECRET", Place: "PLACE", Ask: func(ctx context.Context, _ string, _, _ any) error {
		close(asked)
		<-ctx.Done()
		return ctx.Err()
	}}
	ctx, cancel := context.WithCancel(t.Context())
	ended, answered := make(chan error, 1), make(chan error, 1)
	go func() { ended <- d.Serve(ctx, ln) }()
	url := "http://" + ln.Addr().String() + "/PLACE/"
	page, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	io.Copy(io.Discard, page.Body)
	page.Body.Close()
	go func() {
		r, _ := http.NewRequestWithContext(t.Context(), "GET", url+"status", nil)
		r.AddCookie(&http.Cookie{Name: "honeyant", Value: "SECRET"})
		said, err := http.DefaultClient.Do(r)
		if err == nil {
			said.Body.Close()
		}
		answered <- err
	}()
	<-asked
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if err := <-answered; err != nil {
		t.Errorf("the one who waited got no answer: %v", err)
	}
	if _, err := http.Get(url); err == nil {
		t.Error("it still answers")
	}
}

// wave is a day that ends at half of top.
func wave(n int, top float64) []float64 {
	day := make([]float64, n)
	for i := range day {
		day[i] = top / 2 * (1 + math.Sin(float64(i-n+1)/20))
	}
	day[n/2] = -1 // the daemon was away
	return day
}

// The page shows what the daemon says, texts as texts, and its console is silent.
// $HONEYANT_REPORT_DIR gets the pictures.
func TestDashboardInABrowser(t *testing.T) {
	const name = `<img src=x onerror=alert(1)>`
	now := time.Now()
	d := board(map[string]any{
		"status": api.Status{
			Health: "degraded", Headline: "n2 (bob) is down. All files are there, and you can go on working.",
			Findings: []api.Finding{{Level: "warning", Title: "n2 (bob) is down.", Cause: "It has been silent for too long.", Do: "Start it. If it is gone for good: honeyant node remove n2", Since: now}},
			Self:     "n1", Leader: "n1", CanLose: 1, UptimeSec: 3 * 86400,
			Nodes: []api.NodeStatus{
				{ID: "n1", Name: "ada", Address: "10.0.0.1:7268", State: "up", Role: "voter", Leader: true, UsedBytes: 9 << 30, CapacityBytes: 20 << 30},
				{ID: "n2", Name: "bob", Address: "10.0.0.2:7268", State: "out", Role: "voter", SilentSeconds: 900, UsedBytes: 5 << 30, CapacityBytes: 20 << 30},
				{ID: "n3", Name: name, Address: "10.0.0.3:7268", State: "up", Role: "voter", SilentSeconds: 4, UsedBytes: 19 << 30, CapacityBytes: 20 << 30},
				{ID: "n4", Name: "desk", Address: "10.0.0.4:7268", State: "up", Role: "none"},
			},
			Chunks: api.ChunkStatus{Total: 12800, UnderReplicated: 340}, Bytes: api.ByteStatus{Used: 14 << 30, Available: 11 << 30, Capacity: 30 << 30},
			Backup:  &api.BackupStatus{AgeSeconds: 600, Copies: 2, Bytes: 1 << 20},
			Mounts:  []api.MountStatus{{Path: "/srv/colony", OpenFiles: 1, DirtyBytes: 3 << 20}},
			Missing: []api.MissingMount{{Path: "/srv/old", Reason: "somebody has unmounted it"}},
			Waits:   []api.LeaseWait{{LeaseHolder: api.LeaseHolder{Name: "desk", WaitedSeconds: 7}, Path: "/photos/a"}},
			Memory:  api.MemoryStatus{RSSBytes: 90 << 20},
		},
		"worker.ls": []api.WorkerStatus{{Name: "heal", State: "throttled", Progress: "mending chunks: 160 of 500", ETA: 120}, {Name: "scrub", State: "idle"},
			{Name: "backup", State: "idle", Error: "no room on n3"}},
		"snapshot.ls": []snapshot.Snapshot{{Name: "a", Path: "/photos", State: snapshot.Ready, Began: now, Bytes: 3 << 30}, {Name: "www", State: snapshot.Failed, Error: "there is no /www"}},
		"days":        map[string]alerts.Day{"n1": {Until: now, Step: 320, CPU: wave(270, 60), Memory: wave(270, 80), Network: wave(270, 4e6), Disk: wave(100, 9e6)}},
		"alerts.ls": alerts.Report{
			Plans: map[string]alerts.Plan{"n1": {Monthly: advice.Money{Amount: 750, Currency: "JPY"}}},
			Ways:  []alerts.WayStatus{{Name: "ntfy", To: "ntfy.sh", Post: alerts.Post{Fault: "no such host"}}},
			Bill:  &alerts.Bill{Monthly: advice.Money{Amount: 2250, Currency: "JPY"}, Spent: advice.Money{Amount: 1500, Currency: "JPY"}},
		},
	})
	server := httptest.NewServer(d.Handler())
	defer server.Close()
	dom, console := browser.Open(t, server.URL+"/?token=SECRET", "--dump-dom")
	if len(console) > 0 {
		t.Errorf("the console says %v", console)
	}
	text := html.UnescapeString(regexp.MustCompile(`(?s)<(style|script)>.*?</(style|script)>|<[^>]*>`).ReplaceAllString(dom, " "))
	text = strings.Join(strings.Fields(text), " ")
	for _, want := range []string{
		"degraded · Honeyant", "n2 (bob) is down. All files are there, and you can go on working.", "If it is gone for good: honeyant node remove n2 Copy", "bob out for 15 minutes",
		"ada up 9.0 GiB of 20 GiB leader processor 30 %", "memory 40 %", "network 1.9 MiB/s", "disk 4.3 MiB/s", "n1 · 10.0.0.1:7268 · ¥750 a month",
		name + " up, silent for 4 s", "desk up shares no disk", "14 GiB used 11 GiB available", "12,800 chunks, 340 short of copies",
		"heal makes missing copies busy mending chunks: 160 of 500, about 2 minutes left", "last error: no room on n3", "Resting: scrub",
		"¥2,250 a month; ¥1,500 so far", "do not arrive by ntfy (ntfy.sh): no such host",
		"/srv/colony 1 file open, 3.0 MiB on their way", "/srv/old not mounted: somebody has unmounted it", "desk has kept others waiting for 7 s: /photos/a", "/photos", "www failed: there is no /www", "10 minutes old, whole on 2 stores", "up for 3 days",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not on the page:\n%s", want, text)
		}
	}
	if dir := os.Getenv("HONEYANT_REPORT_DIR"); dir != "" {
		for look, flags := range map[string][]string{"desk-light": {"--window-size=1200,1000", "--blink-settings=preferredColorScheme=1"}, "phone-dark": {"--window-size=390,2000", "--blink-settings=preferredColorScheme=0"}} {
			browser.Open(t, server.URL+"/?token=SECRET", append(flags, "--screenshot="+filepath.Join(dir, "dashboard-"+look+".png"))...)
		}
	}
}
