//go:build linux && !desk

package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/ui/manual"
)

// Who looks for words finds the page, whichever of the two programs it belongs to.
func TestHelpFindsWords(t *testing.T) {
	for words, want := range map[string]string{
		"GW1203": "log code GW1203", "search 固まる": "deadlines ", "固まる": "deadlines ", "keep": "keepalive ", "content-type": "content-type that", "search content-type": "content-type that",
		"no space left on device": "full ", "ディスクフル": "full ", "Input/output error": "errors ", "transport endpoint": "errors ", "machine died": "dead ", "遅い": "slow ",
		"ENOSPC": "full ", "Disk quota exceeded": "quotas ", "Read-only file system": "errors ", "Bus error": "errors ",
		"ransomware": "After a break-in", "hacked": "ransomware ",
		"fencing": "owners ", "split brain": "owners ", "one writer": "owners ",
		"rsync": "copying ", "honeypot": "copies ", "蜜壺": "copies ", "benchmark": "measuring ", "token expired": "joining ", "ntfy": "notices ", "full": "No space left",
		"node drain": "Copies the machine's data", "bench": "Measures in groups", "スマホ": "notices ", "lightsail": "renting ", "課金": "renting ",
		"deleted a file": "deleted ", "undelete": "deleted ", "overwritten": "deleted ", "消した": "deleted ",
		"tailscale": "wireguard ", "wireguard": "inside WireGuard", "vpn tunnel": "wireguard ", "mixed clouds": "clouds ", "cloud-init": "first boot", "user-data": "cloud-init ",
		"docker": "Volumes for Docker", "compose": "docker ", "swarm": "docker ", "inotify": "Watching files",
		"databases": "Databases that", "database": "databases ", "postgres": "databases ", "mariadb": "databases ", "mysql": "databases ", "redis": "databases ", "sqlite": "databases ",
		"kubernetes": "Volumes for Kubernetes", "k8s": "kubernetes ", "csi": "kubernetes ", "ReadWriteMany": "kubernetes ",
		"minio": "moving ", "gluster": "moving ", "glusterfs": "moving ", "migrate from nfs": "moving ", "witness": "laptop ", "laptop": "Laptops", "waits for its key": "encryption ",
	} {
		out, code := output(t, append([]string{"help"}, strings.Fields(words)...)...)
		first, _, _ := strings.Cut(out, "\n")
		if code != command.Done || !strings.Contains(strings.ToLower(first), strings.ToLower(want)) {
			t.Errorf("help %s: exit code %d, %q; want %q", words, code, first, want)
		}
	}
	if out, code := output(t, "help", "zxqv"); code != command.Failed || out != "" {
		t.Errorf("exit code %d, %q", code, out)
	}
}

// explained checks that the first page that the help offers for query is one of the colony's, and
// that the line shown from it has the text.
func explained(t *testing.T, query, text string) {
	t.Helper()
	out, _ := output(t, "help", "--json", query)
	var hits []manual.Hit
	if err := json.Unmarshal([]byte(out), &hits); err != nil || len(hits) == 0 {
		t.Errorf("help %q finds nothing: %v", query, err)
		return
	}
	listed, err := colonyPages()
	if err != nil {
		t.Fatal(err)
	}
	first := hits[0]
	if _, ok := listed.Find(first.Page.Name); !ok || !strings.Contains(strings.ToLower(first.Line), strings.ToLower(text)) {
		t.Errorf("help %q offers %s: %q", query, first.Page.Name, first.Line)
	}
}

// matches returns the first group of each match in the file.
func matches(t *testing.T, path, pattern string) (found []string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
		found = append(found, m[1])
	}
	return found
}

func TestHelpFindsEachErrnoOfTheMounts(t *testing.T) {
	texts := map[string]string{"EOPNOTSUPP": unix.EOPNOTSUPP.Error()} // ErrnoName says ENOTSUP
	for e := unix.EPERM; e <= unix.EHWPOISON; e++ {
		texts[unix.ErrnoName(e)] = e.Error()
	}
	// The patterns are valid.
	paths, _ := filepath.Glob("../../frontend/fuse/*.go")
	uring, _ := filepath.Glob("../../frontend/fuse/uring/*.go")
	names := map[string]bool{}
	for _, path := range append(paths, uring...) {
		// Only the daemon's own calls get the answers of an echo.
		if strings.HasSuffix(path, "_test.go") || strings.HasPrefix(filepath.Base(path), "echo") {
			continue
		}
		for _, name := range matches(t, path, `(?:gofuse\.|Status\(\w+\.|: +syscall\.)(E[A-Z0-9]+)\b`) {
			names[name] = true
		}
	}
	if len(names) < 25 {
		t.Fatalf("found only %v in the source", names)
	}
	for name := range names {
		explained(t, name, name)
		explained(t, texts[name], texts[name])
		explained(t, "cp: cannot create regular file '/srv/colony/docker/backup.db': "+texts[name], texts[name])
	}
}

func TestHelpFindsWhatThePageOfErrorsNames(t *testing.T) {
	for _, pattern := range []string{`(?m)^## (E\w+):`, `(?m)^## E\w+: (.*)`, `(?m)^### (.*)`, `"(.+?)"`, "`((?:E|SIG)[A-Z]+)`"} {
		found := matches(t, "../../doc/reference/errors.md", pattern)
		if len(found) == 0 {
			t.Errorf("nothing matches %s", pattern)
		}
		for _, text := range found {
			explained(t, text, text)
		}
	}
	explained(t, "sqlite3.DatabaseError: database disk image is malformed", "malformed")
}

func TestHelpSaysToReopenAfterALostLock(t *testing.T) {
	out, _ := output(t, "help", "errors")
	if !strings.Contains(strings.Join(strings.Fields(out), " "), "lost a lock must close its files and open them again") {
		t.Error(out)
	}
}

func TestPagesAreWhole(t *testing.T) {
	listed, err := colonyPages()
	if err != nil || len(listed) < 8 {
		t.Fatalf("%d pages, %v", len(listed), err)
	}
	also, err := gatewayPages()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range listed {
		if p.Title == "" || p.Words == "" || len(p.Text) < 100 || !strings.Contains(p.Text, "日本語") {
			t.Errorf("%s: %q %q", p.Name, p.Title, p.Words)
		}
		if _, twice := also.Find(p.Name); twice {
			t.Errorf("%s is the name of a gateway's page too", p.Name)
		}
		if c, rest, err := newRoot().Find([]string{p.Name}); err == nil && len(rest) == 0 {
			t.Errorf("%s is hidden by the command %s", p.Name, c.CommandPath())
		}
	}
}
