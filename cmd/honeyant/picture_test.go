//go:build linux && !desk

package main

import (
	"bytes"
	"cmp"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"maps"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/test/browser"
)

// sampleColony returns the answers of a healthy colony of three.
func sampleColony() map[string]any {
	now, dollars := time.Now(), func(n float64) advice.Money { return advice.Money{Amount: n, Currency: "USD"} }
	status := api.Status{
		Health: "ok", Headline: "All is well. Any one machine can fail, and all files are still there.",
		Self: "n1", Leader: "n1", CanLose: 1, UptimeSec: 12 * 86400,
		Chunks: api.ChunkStatus{Total: 4210}, Bytes: api.ByteStatus{Used: 12 << 30, Available: 17 << 30, Capacity: 30 << 30},
		Backup: &api.BackupStatus{AgeSeconds: 600, Copies: 3, Bytes: 4 << 20},
		Mounts: []api.MountStatus{{Path: "/srv/colony", OpenFiles: 14}},
		Memory: api.MemoryStatus{RSSBytes: 70 << 20},
	}
	days, plans := map[string]alerts.Day{}, map[string]alerts.Plan{}
	for i, name := range []string{"web", "mail", "db"} {
		id, load := fmt.Sprint("n", i+1), float64(3-i)
		status.Nodes = append(status.Nodes, api.NodeStatus{ID: id, Name: name, Address: fmt.Sprintf("10.0.0.%d:7268", i+1),
			State: "up", Role: "voter", Leader: i == 0, UsedBytes: 8 << 30, CapacityBytes: 20 << 30})
		day := func(top float64) []float64 {
			values := wave(270+40*i, top)
			return slices.DeleteFunc(values, func(v float64) bool { return v < 0 })[:269]
		}
		days[id] = alerts.Day{Until: now, Step: 320, CPU: day(10 * load), Memory: slices.Repeat([]float64{35 + 5*load}, 269), Network: day(1e6 * load), Disk: day(2e6)}
		plans[id] = alerts.Plan{Monthly: dollars(5)}
	}
	return map[string]any{
		"status": status, "days": days,
		"colony.trips":    map[string]map[string]float64{"n1": {"n2": 0.0004, "n3": 0.0123}, "n3": {"n2": 0.0118}},
		"colony.contents": handlers.Contents{Trash: &handlers.TrashSummary{Files: 310, Bytes: 200 << 20}, Quotas: []api.QuotaStatus{}, Links: []api.LinkStatus{}},
		"worker.ls":       []api.WorkerStatus{{Name: "heal", State: "idle"}, {Name: "scrub", State: "idle"}, {Name: "backup", State: "idle"}},
		"snapshot.ls":     []snapshot.Snapshot{{Name: "daily", Path: "/", State: snapshot.Ready, Began: now, Bytes: 12 << 30}},
		"alerts.ls": alerts.Report{Plans: plans, Ways: []alerts.WayStatus{{Name: "ntfy", To: "ntfy.sh"}},
			Bill: &alerts.Bill{Monthly: dollars(15), Spent: dollars(6)}},
	}
}

// withFewColors keeps a picture's 64 most frequent colors, which makes its file much smaller.
func withFewColors(full image.Image) image.Image {
	counts, area := map[color.Color]int{}, full.Bounds()
	for i := range area.Dx() * area.Dy() {
		counts[full.At(i%area.Dx(), i/area.Dx())]++
	}
	colors := slices.SortedFunc(maps.Keys(counts), func(a, b color.Color) int { return cmp.Compare(counts[b], counts[a]) })
	few := image.NewPaletted(area, colors[:min(64, len(colors))])
	draw.Draw(few, area, full, image.Point{}, draw.Src)
	return few
}

// make suite NAME=picture saves the result as the README's picture.
func TestPictureInABrowser(t *testing.T) {
	server := httptest.NewServer(board(sampleColony()).Handler())
	defer server.Close()
	shot := filepath.Join(t.TempDir(), "shot.png")
	dom, console := browser.Open(t, server.URL+"/?token=SECRET", "--dump-dom", "--screenshot="+shot,
		"--window-size=1000,568", "--blink-settings=preferredColorScheme=1", "--disable-lcd-text")
	if len(console) > 0 || !strings.Contains(dom, "10.0.0.3:7268") {
		t.Fatalf("the page is incomplete; the console says %v", console)
	}
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	raw, err := os.ReadFile(shot)
	check(err)
	full, err := png.Decode(bytes.NewReader(raw))
	check(err)
	var small bytes.Buffer
	check((&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&small, withFewColors(full)))
	if os.Getenv("HONEYANT_DOCS") == "write" {
		check(os.WriteFile("../../doc/dashboard.png", small.Bytes(), 0o644))
	}
}
