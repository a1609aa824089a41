package daemon

import (
	"bufio"
	"context"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/host/socket"
)

// founded is a colony of one node, with its command socket.
func founded(t *testing.T) (n *Node, dir string) {
	t.Helper()
	return foundedWith(t, Options{})
}

func foundedWith(t *testing.T, o Options) (n *Node, dir string) {
	t.Helper()
	address := socket.FreeAddressFor(t, "127.0.0.1")
	dir = t.TempDir()
	if _, err := Init(t.Context(), NodeOptions{Dir: dir, Listen: address, Capacity: 64 << 20}); err != nil {
		t.Fatal(err)
	}
	n, err := Open(t.Context(), dir, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return n, dir
}

// scrape reads the metrics as Prometheus does, and refuses what it would.
func scrape(t *testing.T, dir string) map[string]float64 {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(dir, api.SocketName))
	}}}
	answer, err := client.Get("http://x/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	line := regexp.MustCompile(`^[a-z_]+(\{[^}]*\})? [-+0-9.eNa]+$`)
	seen, closed, last := map[string]float64{}, map[string]bool{}, ""
	for s := bufio.NewScanner(answer.Body); s.Scan(); {
		if s.Text() == "" || s.Text()[0] == '#' {
			continue
		}
		if !line.MatchString(s.Text()) {
			t.Errorf("no sample: %q", s.Text())
		}
		name, value, _ := strings.Cut(s.Text(), " ")
		family, _, _ := strings.Cut(name, "{")
		if _, twice := seen[name]; twice || closed[family] && family != last {
			t.Errorf("%s comes twice, or not with its family", name)
		}
		seen[name], _ = strconv.ParseFloat(value, 64)
		closed[family], last = true, family
	}
	return seen
}

// The command socket answers GET /metrics in the text format of Prometheus: leases and the journal
// of the node's volume, and the table of leases at the leader.
func TestMetricsOnTheSocket(t *testing.T) {
	n, dir := founded(t)
	v, err := n.Volume(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; v.Stats().Journal.Held < 2; i++ { // the first changes are the leader's
		if _, err := v.Make(t.Context(), vfs.NewNode{Parent: honeyant.RootIno, Name: strconv.Itoa(i), Mode: honeyant.ModeDir | 0o755}); err != nil {
			t.Fatal(err)
		}
	}
	if err := v.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	seen := scrape(t, dir)
	for name, least := range map[string]float64{
		"honeyant_raft_term": 1, "honeyant_raft_incarnation": 1, "honeyant_mounts": 0, "process_resident_memory_bytes": 1,
		"honeyant_volume_held_inodes": 2, "honeyant_volume_remembered_inodes": 0, "honeyant_volume_leases_recalled_total": 0,
		"honeyant_volume_journal_records": 0, "honeyant_volume_journal_bytes": 0, "honeyant_volume_journal_age_milliseconds": 0,
		"honeyant_volume_flushes_total": 1, "honeyant_volume_slowest_flush_milliseconds": 0,
		`honeyant_leases{kind="exclusive"}`: 2, `honeyant_leases{kind="shared"}`: 0, "honeyant_lease_sessions": 1,
		"honeyant_leases_wanted": 0, "honeyant_lease_longest_wait_milliseconds": 0, "honeyant_leases_taken_total": 0,
		`honeyant_leases_recalled_total{kind="exclusive"}`: 0, `honeyant_leases_recalled_total{kind="shared"}`: 0,
	} {
		if value, ok := seen[name]; !ok || value < least {
			t.Errorf("%s: %v (there: %v), want at least %v", name, value, ok, least)
		}
	}
}

// Each mount shows in the status and in the metrics.
func TestMountsTellTheirTransport(t *testing.T) {
	if testing.Short() {
		t.Skip("mounts are left out of short runs")
	}
	if _, err := os.Stat("/dev/fuse"); err != nil || os.Geteuid() != 0 {
		t.Skip("needs root and /dev/fuse to mount")
	}
	n, dir := founded(t)
	paths := []string{t.TempDir(), t.TempDir()}
	for _, path := range paths {
		if err := n.Command(t.Context(), "mount", MountRequest{Path: path, Once: true}, nil); err != nil {
			t.Fatal(err)
		}
	}
	var s api.Status
	if err := n.Command(t.Context(), "status", nil, &s); err != nil || len(s.Mounts) != 2 {
		t.Fatalf("%+v, %v", s.Mounts, err)
	}
	seen := scrape(t, dir)
	for _, m := range s.Mounts {
		if _, counted := seen[`honeyant_fuse_kept_given_total{path="`+m.Path+`"}`]; m.Transport != "dev" || !counted {
			t.Errorf("%s comes over %q, and has metrics: %v", m.Path, m.Transport, counted)
		}
	}
	var r api.WhyReport
	if err := n.Command(t.Context(), "why", api.PathRequest{Path: paths[0] + "/"}, &r); err != nil || r.Path != paths[0] || r.Ino != uint64(honeyant.RootIno) {
		t.Errorf("%+v, %v", r, err)
	}
}
