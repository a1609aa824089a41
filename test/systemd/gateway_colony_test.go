package systemd_test

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

// TestGatewayOfTheColony: the daemon sets the gateway's service up, with rights for every site, and
// says why it does not run. The gateway starts without the daemon.
func TestGatewayOfTheColony(t *testing.T) {
	c := boot(t)
	c.do("honeyant", "init", "--listen", "127.0.0.1:7268", "--advertise", "127.0.0.1:7268", "--capacity", "1GiB")
	c.do("systemctl", "start", nodeUnit)
	c.do("honeyant", "mount", "/srv/colony")
	c.do("mkdir", "-p", "/srv/colony/www", "/etc/honeyant")
	c.write("/srv/colony/www/index.html", "honey")
	site := func(args ...string) string {
		t.Helper()
		out := c.do(append([]string{"honeyant", "site"}, args...)...)
		t.Logf("$ honeyant site %s\n%s", strings.Join(args, " "), out)
		return strings.Join(strings.Fields(out), " ")
	}
	lists := func(says string) {
		t.Helper()
		c.until(2*time.Minute, says, func() bool {
			out, _ := c.try("honeyant", "site", "ls")
			return regexp.MustCompile(says).MatchString(strings.Join(strings.Fields(out), " "))
		})
		site("ls")
	}

	c.write("/etc/honeyant/Caddyfile", ":81 {\n\tno_such_directive\n}\n")
	c.do("honeyant", "node", "allow", "sites")
	lists("no_such_directive")
	c.do("rm", "/etc/honeyant/Caddyfile")
	lists("To begin")
	c.until(time.Minute, "the gateway", func() bool { return !strings.Contains(c.do("honeyant", "site", "ls"), "no working gateway") })
	site("add", ":80", "--root", "/srv/colony/www")
	first, stop := c.property(gatewayUnit, "MainPID"), c.keepAsking("honey")
	out := site("add", "files.test:8443", "sftp", "--internal", "--dav", "/srv/colony/files", "--sftp", "/srv/colony/files", "--admin", "anna", "--terminal", "nobody")
	_, password, _ := strings.Cut(out, "The password of anna is ")
	password, _, _ = strings.Cut(password, " ")
	uploads := func() bool {
		_, err := c.try("curl", "-fsk", "--noproxy", "*", "--resolve", "files.test:8443:127.0.0.1", "-u", "anna:"+password, "-T", "/etc/os-release", "https://files.test:8443/up")
		return err == nil
	}
	c.do("honeyant", "gateway", "add", "--site", ":82", "--root", "/srv/colony/www")
	c.do("honeyant", "gateway", "rm", ":82")
	c.do("honeyant", "gateway", "reload", "--check")
	if asked, failed := stop(); failed > 0 || !uploads() || c.property(gatewayUnit, "MainPID") != first {
		t.Errorf("the drive takes no upload, or has cost a restart or %d of %d requests\n%s", failed, asked, c.journal())
	}
	stop = c.keepAsking("honey")
	c.do("honeyant", "gateway", "upgrade")
	if asked, failed := stop(); failed > 0 || !uploads() {
		t.Errorf("an upgrade has cost the drive, or %d of %d requests\n%s", failed, asked, c.journal())
	}

	c.reboot() // the daemon is not enabled
	c.until(time.Minute, "the stored sites", func() bool { return strings.Contains(c.get(), "503") })
	first = c.property(gatewayUnit, "MainPID")
	c.do("systemctl", "start", nodeUnit)
	c.until(time.Minute, "the drive", uploads)
	lists(`1 of 1 \S+ internal`) // the column between them depends on this machine's DNS
	if c.get() != "honey" || c.property(gatewayUnit, "MainPID") != first {
		t.Errorf("the site answers %q, or the daemon has restarted the gateway", c.get())
	}

	c.do("honeyant", "node", "deny", "sites")
	c.until(time.Minute, "the gateway's end", func() bool { return c.property(gatewayUnit, "ActiveState") == "inactive" })
	if left, _ := c.try("sh", "-c", "ls -d /etc/systemd/system/honeyant-gateway.service.d /etc/systemd/system/*/honeyant-gateway.service 2>/dev/null"); left != "" {
		t.Errorf("without the consent, the service keeps %s", left)
	}
}
