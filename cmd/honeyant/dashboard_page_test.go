package main

import (
	"context"
	"fmt"
	"maps"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/advice"
	"github.com/honeyant/honeyant/alerts"
	"github.com/honeyant/honeyant/bucket"
	"github.com/honeyant/honeyant/node/commands"
	"github.com/honeyant/honeyant/test/browser"
)

// richColony is sampleColony with one of everything. Each name ends with tail.
func richColony(tail string) map[string]any {
	all := sampleColony()
	s := all["status"].(admin.Status)
	s.Nodes[2].Name += tail
	s.Buckets = []admin.BucketStatus{{Name: "archive" + tail, URL: "s3://archive" + tail, Encrypted: true, StoredBytes: 12 << 30, PendingBytes: 40 << 20, BackupAge: new(600.0),
		Usage: bucket.Usage{Writes: 4200, Reads: 1, Downloaded: 3 << 20}, Cost: &advice.BucketCost{Total: advice.Money{Amount: 0.08, Currency: "USD"}}, Problem: "n2 reports: access denied" + tail}}
	s.Links = []admin.LinkUsage{{Name: "s3://photos at example.org" + tail, Usage: bucket.Usage{Writes: 7, Reads: 90, Downloaded: 1 << 30}}}
	s.Exports = []admin.ExportStatus{{Export: admin.Export{Protocol: "nfs", Path: "/srv/colony" + tail, To: []string{"10.0.0.0/24"}, ReadOnly: true},
		Clients: []string{"10.0.0.9"}, Linux: "sudo mount -t nfs4 -o vers=4.2 10.0.0.1:/ /mnt" + tail}}
	s.Nodes[1].Address, s.Nodes[2].Address = honeyant.NAT, honeyant.NAT
	s.Paths = []admin.PathStatus{{From: "n2", To: "n1", Kind: "outbound"}, {From: "n3", To: "n1", Kind: "outbound"},
		{From: "n2", To: "n3", Kind: "relay", Via: []string{"n1"}}, {From: "n2", To: "n6", Kind: "none"}}
	s.Far = []admin.FarStatus{{Name: "attic" + tail, Kind: "zone", Paths: []string{"/photos", "/mail" + tail}, LagSeconds: new(41.2), AsOf: time.Now(), LagBytes: 7 << 20, Counted: true, Partial: true},
		{Name: "archive", Kind: "bucket", Problem: "no room" + tail}}
	s.OffSite = &admin.OffSiteStatus{Counted: true, Bytes: 10 << 30, CoveredBytes: 9 << 30, PendingBytes: 24 << 20, UncoveredBytes: 1000 << 20, Covered: []string{"/photos", "/letters" + tail},
		Uncovered: []admin.UncoveredDir{{Path: "/", Reason: "it has no far= or bucket="}, {Path: "/photos/thumbs" + tail, Reason: "far=off"}}}
	s.Nodes = append(s.Nodes, admin.NodeStatus{ID: "n4", Name: "travel", State: "out", Role: "none", Laptop: true, SilentSeconds: 7200},
		admin.NodeStatus{ID: "n5", Name: "safe", State: "down", Role: "none", Locked: true, Encryption: "on"},
		admin.NodeStatus{ID: "n6", Name: "old", State: "up", Role: "none", Fault: "disk-hung"})
	all["status"] = s
	all["colony.exports"] = map[string][]admin.ExportStatus{"n1": s.Exports,
		"n3": {{Export: admin.Export{Protocol: "smb", Path: "/srv/colony/scans", To: []string{"192.168.0.0/16"}}, Problem: "not served yet" + tail}}}
	all["colony.contents"] = commands.Contents{
		Quotas:     []commands.QuotaStatus{{Path: "/home/anna" + tail, UsedFiles: 1000, LimitFiles: 1000, UsedBytes: 1 << 20}, {Path: "/projects", UsedBytes: 5 << 30, LimitBytes: 20 << 30, UsedFiles: 1, Counting: true}},
		MoreQuotas: 3, Trash: &commands.TrashSummary{Files: 1234, Bytes: 300 << 20, Evicted: time.Now()},
		Links: []admin.LinkStatus{{Path: "/old-photos" + tail, URL: "s3://photos", RefreshSeconds: 60}},
	}
	days, noon := all["days"].(map[string]alerts.Day), time.Date(2026, 1, 1, 12, 0, 30, 0, time.UTC)
	day := days["n1"]
	day.Until = noon
	days["n1"] = day
	days["n2"] = alerts.Day{Until: noon, Step: 10, CPU: wave(24, 90), Memory: wave(24, 40), Network: wave(24, 3e6), Disk: wave(24, 1e5)}
	days["n3"] = alerts.Day{Until: noon, Step: 10, CPU: []float64{12}, Memory: []float64{30}, Network: []float64{0}, Disk: []float64{0}}
	return all
}

// $HONEYANT_PICTURES gets the pictures.
func TestAllThatTheColonyHasInABrowser(t *testing.T) {
	var mu sync.Mutex // guards answers
	answers := richColony("")
	d := board(nil)
	d.ask = func(ctx context.Context, method string, params, result any) error {
		mu.Lock()
		now := answers
		mu.Unlock()
		if now[method] == "hangs" {
			<-ctx.Done()
			return ctx.Err()
		}
		return board(now).ask(ctx, method, params, result)
	}
	set := func(all map[string]any) {
		mu.Lock()
		defer mu.Unlock()
		answers = all
	}
	server := httptest.NewServer(d.handler())
	t.Cleanup(server.Close) // after the browser
	tab := browser.NewTab(t)
	tab.Call("Emulation.setTimezoneOverride", browser.Params{"timezoneId": "Asia/Kolkata"})
	tab.Call("Emulation.setFocusEmulationEnabled", browser.Params{"enabled": true})
	shows := func(texts ...string) {
		t.Helper()
		for _, text := range texts {
			tab.Await(fmt.Sprintf(`document.body?.innerText.replace(/\s+/g, " ").includes(%q)`, text))
		}
	}
	fits := func(name string) {
		t.Helper()
		for width, scheme := range map[int]string{360: "dark", 1200: "light"} {
			tab.Call("Emulation.setEmulatedMedia", browser.Params{"features": []any{browser.Params{"name": "prefers-color-scheme", "value": scheme}}})
			size := browser.Params{"width": width, "height": 700, "deviceScaleFactor": 1, "mobile": false}
			tab.Call("Emulation.setDeviceMetricsOverride", size)
			tab.Await(fmt.Sprintf(`innerWidth === %d && document.documentElement.scrollWidth <= innerWidth &&
				[...document.querySelectorAll(".axis span + span")].every((e) => e.previousSibling.getBoundingClientRect().right < e.getBoundingClientRect().left)`, width))
			size["height"] = tab.Eval(`document.documentElement.scrollHeight`)
			tab.Call("Emulation.setDeviceMetricsOverride", size)
			tab.Picture(fmt.Sprint("dashboard-", name, "-", width))
		}
	}

	tab.Go(server.URL + "/?token=SECRET")
	shows("archive 12 GiB stored, 40 MiB to upload s3://archive · encrypted · backup 10 minutes old This month 4,200 writes, 1 read, 3.0 MiB downloaded: about $0.08 n2 reports: access denied",
		"/old-photos s3://photos read-only · refreshed after 1 minute", "s3://photos at example.org. This month 7 listings, 90 reads, 1.0 GiB downloaded",
		"/home/anna full 1.0 MiB · 1,000 of 1,000 files", "/projects 25 % 5.0 GiB of 20 GiB · 1 file · still counting", "and 3 emptier ones",
		"1,234 deleted files 300 MiB", "for lack of space",
		"Exports /srv/colony NFS on web to 10.0.0.0/24 · read-only · clients: 10.0.0.9 sudo mount -t nfs4 -o vers=4.2 10.0.0.1:/ /mntCopy /srv/colony/scans SMB on db to 192.168.0.0/16 not served yet",
		"zone attic 42 s behind 7.0 MiB to copy · /photos, /mail · restores the state of", "A policy has changed since", "cannot be restored yet. lag 42 s",
		"9.0 GiB of 10 GiB covered 90 % 24 MiB on its way · 1000 MiB left out Not covered: / (it has no far= or bucket=), except /photos, /letters Not covered: /photos/thumbs (far=off)",
		"bucket archive cannot restore yet counting what is left to copy stuck: no room",
		"travel off for 2 hours", "safe down, waits for its key", "n5 · encrypted", "old up, disk hung", "n2 · behind NAT",
		"web ↔ mail 0.4 ms direct, opened by mail", "mail ↔ db 12 ms relayed by web", "mail ↔ old no path", "db ↔ old direct · not measured",
		// A day, four minutes and the first ten seconds, in local time.
		"00:00 12:00 memory", "processor 45 % 17:28 17:30 memory", "processor 12 % 17:29 17:30 memory")
	if got := tab.Eval(`Math.round(document.querySelectorAll(".lines")[1].querySelector(".line").getBBox().width)`); got != 100.0 {
		t.Errorf("four minutes fill %v %% of their chart", got)
	}
	fits("rich")
	many := fmt.Sprint(tab.Eval(`paths({ nodes: [..."abcdefgh"].map((id) => ({ id, state: "up" })), paths: [{ from: "h", to: "g", kind: "none" }] }); $("paths").innerText`))
	if strings.Count(many, "↔") != 12 || !strings.Contains(many, "g ↔ h") || !strings.Contains(many, "and 16 other links") {
		t.Errorf("of 28 links it shows %s", many)
	}

	tail := `<img src=x onerror="document.title='owned'">` + "\u202e\n" + strings.Repeat("W", 200)
	set(richColony(tail))
	tab.Go(server.URL + "/?token=SECRET")
	for _, before := range []string{"archive", "denied", "example.org", "/old-photos", "/home/anna", "/srv/colony", "/mnt", "SMB on db", "served yet", "attic", "/mail", "/letters", "/thumbs", "no room", "↔ db"} {
		shows(before + `<img src=x onerror="document.title='owned'">\u202e\nWWW`)
	}
	tab.Await(`!document.querySelector("img") && document.title === "ok · Honeyant"`)
	fits("hostile")

	// Questions that hang or that an older daemon refuses hold up nothing.
	slow := richColony("")
	s := slow["status"].(admin.Status)
	s.Headline, s.Bytes.Used = "It goes on.", 14<<30
	slow["status"], slow["days"], slow["worker.ls"] = s, "hangs", "hangs"
	delete(slow, "colony.contents")
	set(slow)
	shows("It goes on.", "used 14 GiB")
	tab.Await(`document.querySelector("#space .axis span")`)
	s.Headline, s.Health, s.Leader, s.Buckets = "The colony has no leader.", "critical", "", nil
	slow = maps.Clone(slow)
	slow["status"] = s
	set(slow)
	shows("The colony has no leader.", "archive")
	tab.Await(`$("quotas").className === "old" && $("silence").hidden`)
	fits("outage")
	if got := fmt.Sprint(tab.Eval(`questions.forEach((q) => { q.due = 0; }); askOthers(); questions.filter((q) => q.due).map((q) => q.method)`)); got != "[days colony.exports]" {
		t.Errorf("without a leader it asks %s", got)
	}
}
