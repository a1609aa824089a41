package main

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/cmd/command"
)

// Who looks for words finds the page, whichever of the two programs it belongs to.
func TestHelpFindsWords(t *testing.T) {
	for words, want := range map[string]string{
		"GW1203": "log code GW1203", "search 固まる": "deadlines ", "固まる": "deadlines ", "keep": "keepalive ", "content-type": "content-type that", "search content-type": "content-type that",
		"no space left on device": "full ", "ディスクフル": "full ", "Input/output error": "errors ", "transport endpoint": "errors ", "machine died": "dead ", "遅い": "slow ",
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
