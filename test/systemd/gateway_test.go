package systemd_test

import (
	"strings"
	"testing"
	"time"
)

// TestGatewayAdditions: `gateway add` and `rm` with the service, its sandbox, and a colony that
// comes late after a boot.
func TestGatewayAdditions(t *testing.T) {
	c := boot(t)
	c.do("honeyant", "init", "--listen", "127.0.0.1:7268", "--advertise", "127.0.0.1:7268", "--capacity", "1GiB")
	c.do("systemctl", "start", nodeUnit)
	c.do("honeyant", "mount", "/srv/colony")
	c.write("/srv/colony/index.html", "honey")
	add := func(args ...string) []string { return append([]string{"honeyant", "gateway", "add"}, args...) }
	refused := func(says string, args ...string) {
		t.Helper()
		if out, err := c.try(add(args...)...); err == nil || !strings.Contains(out, says) || !strings.Contains(out, "Nothing was changed") {
			t.Errorf("%q: %v: %s", args, err, out)
		}
	}
	rests := func() {
		t.Helper()
		left, _ := c.try("sh", "-c", "ls -d /etc/systemd/system/honeyant-gateway.service.d /etc/systemd/system/*/honeyant-gateway.service 2>/dev/null")
		if state := c.property(gatewayUnit, "ActiveState"); left != "" || state != "inactive" && state != "failed" {
			t.Errorf("the service is %s, with %s", state, left)
		}
	}
	answer := func(args ...string) string {
		out, _ := c.try(append([]string{"curl", "-s", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}"}, args...)...)
		return out
	}
	uploads := func(port string) bool {
		return strings.HasPrefix(answer("-T", "/etc/os-release", "http://127.0.0.1:"+port+"/up"), "20")
	}

	refused("address already in use", "--site", "http://127.0.0.1:7268", "--root", "/srv/colony")
	rests()
	c.do(add("--site", ":80", "--root", "/srv/colony", "--expose", "others")...)
	first, stop := c.property(gatewayUnit, "MainPID"), c.keepAsking("honey")
	c.do(add("--site", ":81", "--dav", "/srv/colony", "--anonymous", "write")...)
	const odd = `/opt/Anna's "files" 100%`
	c.do("install", "-d", "-o", "nobody", "-m", "700", odd)
	refused("address already in use", "--site", "http://127.0.0.1:7268", "--dav", odd, "--anonymous", "write")
	if asked, failed := stop(); failed > 0 || !uploads("81") || c.property(gatewayUnit, "MainPID") != first {
		t.Errorf("a drive in the colony takes no upload, or has cost a restart or %d of %d requests", failed, asked)
	}
	c.do(add("--site", ":82", "--dav", odd, "--anonymous", "write")...)
	if !uploads("82") || c.do("stat", "-c", "%U", odd+"/up") != "nobody\n" {
		t.Errorf("a drive outside the colony takes no upload\n%s", c.journal())
	}

	c.reboot() // the daemon is not enabled
	if got := answer("-X", "PROPFIND", "-H", "Depth: 1", "http://127.0.0.1:81/"); got != "503" || !uploads("82") {
		t.Errorf("before the colony is mounted its drive answers %s\n%s", got, c.journal())
	}
	c.do("systemctl", "start", nodeUnit)
	c.until(time.Minute, "the drive", func() bool { return uploads("81") })
	c.do("systemctl", "stop", nodeUnit)
	c.do("systemctl", "restart", gatewayUnit) // beside a mount without a daemon
	c.do("systemctl", "start", nodeUnit)
	c.until(time.Minute, "the drive", func() bool { return uploads("81") })

	c.do("chown", "nobody", "/etc/honeyant/Caddyfile.added")
	if out, err := c.try("honeyant", "gateway", "reload"); err == nil || !strings.Contains(out, "belongs to another user") {
		t.Errorf("another user's additions are served: %s", out)
	}
	c.do("chown", "root", "/etc/honeyant/Caddyfile.added")

	c.do("honeyant", "gateway", "rm", ":80", ":81", ":82")
	rests()
}
