//go:build linux && !desk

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
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/test/browser"
)

// richColony is sampleColony with one of everything. Each name ends with tail.
func richColony(tail string) map[string]any {
	all := sampleColony()
	s := all["status"].(api.Status)
	s.Nodes[2].Name += tail
	s.Buckets = []api.BucketStatus{{Name: "archive" + tail, URL: "s3://archive" + tail, Encrypted: true, StoredBytes: 12 << 30, PendingBytes: 40 << 20, BackupAge: new(600.0),
		Usage: bucket.Usage{Writes: 4200, Reads: 1, Downloaded: 3 << 20}, Cost: &api.BucketCost{Total: advice.Money{Amount: 0.08, Currency: "USD"}}, Problem: "n2 reports: access denied" + tail}}
	s.Links = []api.LinkUsage{{Name: "s3://photos at example.org" + tail, Usage: bucket.Usage{Writes: 7, Reads: 90, Downloaded: 1 << 30}}}
	s.Exports = []api.ExportStatus{{Export: api.Export{Protocol: "nfs", Path: "/srv/colony" + tail, To: []string{"10.0.0.0/24"}, ReadOnly: true},
		Clients: []string{"10.0.0.9"}, Linux: "sudo mount -t nfs4 -o vers=4.2 10.0.0.1:/ /mnt" + tail}}
	s.Nodes[1].Address, s.Nodes[2].Address = honeyant.NAT, honeyant.NAT
	s.Paths = []api.PathStatus{{From: "n2", To: "n1", Kind: "outbound"}, {From: "n3", To: "n1", Kind: "outbound"},
		{From: "n2", To: "n3", Kind: "relay", Via: []string{"n1"}}, {From: "n2", To: "n6", Kind: "none"}}
	s.Far = []api.FarStatus{{Name: "attic" + tail, Kind: "zone", Paths: []string{"/photos", "/mail" + tail}, LagSeconds: new(41.2), AsOf: time.Now(), LagBytes: 7 << 20, Counted: true, Partial: true},
		{Name: "archive", Kind: "bucket", Problem: "no room" + tail}, {Name: "wiped", Kind: "bucket", Emptied: true}}
	s.OffSite = &api.OffSiteStatus{Counted: true, Bytes: 10 << 30, CoveredBytes: 9 << 30, PendingBytes: 24 << 20, UncoveredBytes: 1000 << 20, Covered: []string{"/photos", "/letters" + tail},
		Uncovered: []api.UncoveredDir{{Path: "/", Reason: "it has no far= or bucket="}, {Path: "/photos/thumbs" + tail, Reason: "far=off"}}}
	s.Nodes = append(s.Nodes, api.NodeStatus{ID: "n4", Name: "travel", State: "out", Role: "none", Laptop: true, SilentSeconds: 7200},
		api.NodeStatus{ID: "n5", Name: "safe", State: "down", Role: "none", Locked: true, Encryption: "on"},
		api.NodeStatus{ID: "n6", Name: "old", State: "up", Role: "none", Fault: "disk-hung"})
	s.Drill = &api.DrillStatus{State: api.VerifyOK, At: time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC), Next: time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)}
	all["status"] = s
	all["colony.exports"] = map[string][]api.ExportStatus{"n1": s.Exports,
		"n3": {{Export: api.Export{Protocol: "smb", Path: "/srv/colony/scans", To: []string{"192.168.0.0/16"}}, Problem: "not served yet" + tail}}}
	all["colony.contents"] = handlers.Contents{
		Quotas:     []api.QuotaStatus{{Path: "/home/anna" + tail, UsedFiles: 1000, LimitFiles: 1000, UsedBytes: 1 << 20}, {Path: "/projects", UsedBytes: 5 << 30, LimitBytes: 20 << 30, UsedFiles: 1, Counting: true}},
		MoreQuotas: 3, Trash: &handlers.TrashSummary{Files: 1234, Bytes: 300 << 20, Evicted: time.Now()},
		Links: []api.LinkStatus{{Path: "/old-photos" + tail, URL: "s3://photos", RefreshSeconds: 60}},
	}
	days, noon := all["days"].(map[string]alerts.Day), time.Date(2026, 1, 1, 12, 0, 30, 0, time.UTC)
	day := days["n1"]
	day.Until = noon
	days["n1"] = day
	days["n2"] = alerts.Day{Until: noon, Step: 10, CPU: wave(24, 90), Memory: wave(24, 40), Network: wave(24, 3e6), Disk: wave(24, 1e5)}
	days["n3"] = alerts.Day{Until: noon, Step: 10, CPU: []float64{12}, Memory: []float64{30}, Network: []float64{0}, Disk: []float64{0}}
	return all
}

// troubledColony has services, volumes, losses and a failed drill, with the findings that the
// rules make of them.
func troubledColony(tail string) map[string]any {
	all, now := sampleColony(), time.Now()
	s := all["status"].(api.Status)
	s.Services = []api.ServiceStatus{
		{Path: "/app", State: "running", Name: "web", Standby: []string{"mail", "db"},
			Verdict: &availability.Verdict{State: availability.Served, CanLose: 1, Text: "It survives the failure of any one machine.", Marks: map[string]string{"db": availability.Untried}}},
		{Path: "/cache", State: "running", Name: "mail", Standby: []string{}, Problems: []api.ServiceProblem{{Kind: "killed", Count: 1, Machines: []string{"web"}, At: now}}},
		{Path: "/db" + tail, State: "waiting", Standby: []string{"web"}, Problems: []api.ServiceProblem{{Kind: "exits", Count: 12, Machines: []string{"web", "db" + tail}, At: now}}},
		{Path: "/queue", State: "ended", Standby: []string{}, Problems: []api.ServiceProblem{{Kind: "forked", Count: 1, Machines: []string{"db"}, At: now}}},
	}
	s.Services = append(s.Services, api.ServiceStatus{Path: "/wiki", State: "ended", Standby: []string{}},
		api.ServiceStatus{Path: "/apps/shop", State: "running", Name: "web", Standby: []string{"mail"}})
	s.Sites, s.Availability.Sites.Total = sampleSites(tail), 7
	s.Applications = sampleApps(tail)
	s.Services = append(s.Services, sampleCopies(&s.Applications, tail))
	s.Losses, s.Lost = 41, []api.LostWrite{{Path: "/photos/2026/beach.jpg" + tail, At: now, Bytes: 3 << 20, Reason: "no store had room"}}
	s.Drill = &api.DrillStatus{State: api.VerifyFailed, At: now, Next: now.AddDate(0, 0, 1)}
	s.Backup.Warning = "The last attempt failed: no room on db" + tail
	v := alerts.Sum(alerts.Judge(&alerts.Snapshot{Now: now,
		Services: []alerts.ServiceProblem{{Path: "/db", Kind: "exits", Do: "Read the log of its unit on db: journalctl -u UNIT",
			Cause: "Its command has exited 12 times in a row, on web, db. The last time, on db: it exited with code 1 after 40ms."}},
		Drill: alerts.Drill{At: now, Failed: []string{"Bucket archive would lose 3 files."}},
		Losses: []alerts.Recorded{{Kind: record.LossWrite, Count: 1, Last: now, Newest: "/photos/2026/beach.jpg", Detail: "no store had room"},
			{Kind: record.LossTrash, Count: 40, Last: now, Newest: "/builds", Detail: "the colony was short of space"}},
	}, &alerts.Settings{}, nil), alerts.Spare{Machines: 1, Counted: true, Checked: true})
	s.Health, s.Headline = v.Health, v.Headline
	for _, f := range v.Findings {
		s.Findings = append(s.Findings, api.Finding{Level: string(f.Level), Title: f.Title, Cause: f.Cause, Do: f.Do, Since: now})
	}
	all["status"] = s
	all["colony.volumes"] = handlers.VolumeList{More: 2, Shown: []handlers.VolumeStatus{
		{Name: "shop_pgdata", Owner: "db", Holder: "docker", SizeBytes: 10 << 30, UsedBytes: 3 << 30},
		{Name: "pvc-0f8c2a54-7d1e-4b7a-9c35-6e21d0a9b4f7", Owner: "web", Holder: "csi", SizeBytes: 1 << 30, UsedBytes: 990 << 20},
		{Name: "notes", Owner: "mail", Holder: "anna" + tail}, {Name: "empty", SizeBytes: 1 << 30}, {Name: "old", Removing: true}, {Name: "uploads", Shared: true}}}
	return all
}

// $HONEYANT_PICTURES gets the pictures.
func TestAllThatTheColonyHasInABrowser(t *testing.T) {
	var mu sync.Mutex // guards answers
	answers := richColony("")
	d := board(nil)
	d.Ask = func(ctx context.Context, method string, params, result any) error {
		mu.Lock()
		now := answers
		mu.Unlock()
		if now[method] == "hangs" {
			<-ctx.Done()
			return ctx.Err()
		}
		return board(now).Ask(ctx, method, params, result)
	}
	set := func(all map[string]any) {
		mu.Lock()
		defer mu.Unlock()
		answers = all
	}
	server := httptest.NewServer(d.Handler())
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
		for i := range 4 {
			width, scheme := []int{360, 1200}[i/2], []string{"light", "dark"}[i%2]
			tab.Call("Emulation.setEmulatedMedia", browser.Params{"features": []any{browser.Params{"name": "prefers-color-scheme", "value": scheme}}})
			size := browser.Params{"width": width, "height": 700, "deviceScaleFactor": 1, "mobile": false}
			tab.Call("Emulation.setDeviceMetricsOverride", size)
			tab.Await(fmt.Sprintf(`innerWidth === %d && document.documentElement.scrollWidth <= innerWidth &&
				[...document.querySelectorAll(".axis span + span")].every((e) => e.previousSibling.getBoundingClientRect().right < e.getBoundingClientRect().left)`, width))
			size["height"] = tab.Eval(`document.documentElement.scrollHeight`)
			tab.Call("Emulation.setDeviceMetricsOverride", size)
			tab.Picture(fmt.Sprint("dashboard-", name, "-", width, "-", scheme))
		}
	}

	tab.Go(server.URL + "/?token=SECRET")
	shows("archive 12 GiB stored, 40 MiB to upload s3://archive · encrypted · backup 10 minutes old This month 4,200 writes, 1 read, 3.0 MiB downloaded: about $0.08 n2 reports: access denied",
		"/old-photos s3://photos read-only · refreshed after 1 minute", "s3://photos at example.org. This month 7 listings, 90 reads, 1.0 GiB downloaded",
		"/home/anna full 1.0 MiB · 1,000 of 1,000 files", "/projects 25 % 5.0 GiB of 20 GiB · 1 file · still counting", "and 3 emptier ones",
		"1,234 deleted files 300 MiB", "Files last left it early on", "The restore drill passed on Jan 1, 2026. The next is on Jan 31, 2026.",
		"Exports /srv/colony NFS on web to 10.0.0.0/24 · read-only · clients: 10.0.0.9 sudo mount -t nfs4 -o vers=4.2 10.0.0.1:/ /mntCopy /srv/colony/scans SMB on db to 192.168.0.0/16 not served yet",
		"zone attic 42 s behind 7.0 MiB to copy · /photos, /mail · restores the state of", "A policy has changed since", "cannot be restored yet. lag 42 s",
		"9.0 GiB of 10 GiB covered 90 % 24 MiB on its way · 1000 MiB left out Not covered: / (it has no far= or bucket=), except /photos, /letters Not covered: /photos/thumbs (far=off)",
		"bucket archive cannot restore yet counting what is left to copy stuck: no room", "bucket wiped was emptied or damaged",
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

	set(troubledColony(""))
	tab.Go(server.URL + "/?token=SECRET")
	shows("Services /db keeps exiting on no machine · standing by: web 12 exits on web, db ·", "/cache running on mail · none stands by killed on web ·",
		"shop.example.org fails on web no certificate on mail machine down: db", "drive.example.org served, no spare served by web not in DNS: mail no gateway on db",
		"Sites old.example.org unknown served by web its name points elsewhere certificate until", "and 1 other: honeyant site ls",
		"/wiki does not run on no machine", "/queue forks", "/app running on web · standing by: mail, db (untried) It survives", "The service in /db keeps exiting.",
		"Volumes shop_pgdata on db 3.0 GiB of 10 GiB · Docker", "990 MiB of 1.0 GiB · Kubernetes", "notes on mail no size limit · anna",
		"empty no owner 0 B of 1.0 GiB", "old partly removed", "uploads shared", "and 2 others",
		"nothing waits to be stored /photos/2026/beach.jpg 3.0 MiB lost", "The last attempt failed: no room on db The restore drill failed on", " UTC. Bucket archive", "new backup: honeyant backup nowCopy")
	shows("Applications wiki down wiki.example.org, 127.0.0.7:13000 Compose · on no machine It is down, because its database does not work. Releases 1", "shop runs shop.example.org, 127.0.0.7:18080 command · on web · standing by: mail",
		"14 files changed 11", "set MAIL_HOST live 9", "Jobs report missed CRON_TZ=Europe/Berlin 30 6 * * mon last", "cron running @hourly since", "and 2 others: honeyant app ls")
	shows("api runs 127.0.0.7:18000 command · 2 of 3 copies serve on web, mail; keeps exiting on db; release 8 is on trial on web It survives", "has to move. Releases", "5 files changed live")
	tab.Await(`getComputedStyle(document.querySelector(".finding.critical p")).color === getComputedStyle(document.body).color`)
	tab.Await(`!/shop/.test($("sites").innerText + $("services").innerText)`) // its card has both
	const green = `[...document.querySelectorAll("#applications .state.ok, #services .state.ok")].map((e) => e.previousSibling.innerText).join()`
	if got := tab.Eval(green); got != "blog,api,/app" {
		t.Errorf("these are shown as safe: %v", got)
	}
	fits("troubled")
	set(troubledColony(tail))
	tab.Go(server.URL + "/?token=SECRET")
	for _, before := range []string{"shop.example.org", "/db", "web, db", "anna", "beach.jpg", "no room on db", "14 files changed", "command · on web", "serve on web, mail"} {
		shows(before + `<img src=x onerror="document.title='owned'">\u202e\nWWW`)
	}
	tab.Await(`!document.querySelector("img")`)
	fits("troubled-hostile")

	// Questions that hang or that an older daemon refuses hold up nothing.
	slow := richColony("")
	s := slow["status"].(api.Status)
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
