package systemd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestEncryptedFleet(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") == "" {
		t.Skip("boots systemd in containers: run make suite NAME=systemd")
	}
	program, err := filepath.Abs("../../bin/honeyant")
	check(t, err)
	key, other := filepath.Join(t.TempDir(), "key"), filepath.Join(t.TempDir(), "key")
	run(t, program, "key", "create", key)
	run(t, program, "key", "create", other)
	f := newFleet(t, 2)
	f.add(true)
	f.add(true)
	up := append([]string{"up", "--capacity", "1GiB"}, f.hosts...)
	f.must(program, append(up, "--key-file", key)...)
	f.machines[0].do("sh", "-c", "echo secret >/srv/colony/file && sync /srv/colony/file")
	const reboot = "rm /run/honeyant.key && systemctl stop honeyant && systemctl --no-block start honeyant"
	f.machines[1].do("sh", "-c", reboot)
	for _, c := range f.machines {
		for _, command := range []string{"status", "node ls", "alerts", "doctor"} {
			c.until(time.Minute, command+" to name the key", func() bool {
				out, _ := c.try("sh", "-c", "honeyant "+command)
				return strings.Contains(out, "waits for its key") || strings.Contains(out, "waits for the key")
			})
		}
		out, _ := c.try("honeyant", "status")
		t.Log(out)
	}
	f.machines[0].do("sh", "-c", reboot)
	if out, err := f.say(program, append(up, "--key-file", other)...); err == nil || !strings.Contains(out, "does not unlock") {
		t.Errorf("a wrong key is not refused: %v", err)
	}
	f.must(program, append(up, "--key-file", key)...)
	f.machines[1].do("grep", "secret", "/srv/colony/file")
}
