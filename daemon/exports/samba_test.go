package exports

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// Samba's own testparm judges the sections.
func TestShareKeepsItsRules(t *testing.T) {
	if _, err := exec.LookPath("testparm"); err != nil {
		t.Skip("testparm is not installed")
	}
	dir := t.TempDir()
	share := smbShare{Name: "photos", Path: dir, To: []string{"10.9.9.0/24", "fd00::5/128", "fd01::/64"}, ReadOnly: true}
	if err := writeShares(dir+"/shares.conf", []smbShare{share}); err != nil {
		t.Fatal(err)
	}
	testparm := func(text string, args ...string) string {
		text = "[global]\n" + strings.Replace(text, "@", "include = "+dir+"/shares.conf", 1) + "\n"
		if err := os.WriteFile(dir+"/smb.conf", []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		out, _ := exec.Command("testparm", append([]string{"-s", dir + "/smb.conf"}, args...)...).CombinedOutput()
		return string(out)
	}
	for _, c := range []struct{ config, client, want string }{
		{"@", "10.9.9.1", "Allow"},
		{"@", "fd00::5", "Allow"},
		{"@", "fd01::7", "Allow"},
		{"@", "2001:db8::1", "Deny"},
		{"@", "127.0.0.1", "Deny"},
		{"hosts deny = 203.0.113.9\n@", "10.1.1.1", "Deny"},
		{"@\nhosts allow = ALL", "10.1.1.1", "Deny"},
	} {
		if out := testparm(c.config, c.client, c.client); !strings.Contains(out, c.want+" connection from "+c.client) {
			t.Errorf("%+v:\n%s", c, out)
		}
	}
	if out := testparm("write list = anna\n@", "--section-name=photos", "--parameter-name=write list"); strings.Contains(out, "anna") {
		t.Errorf("a read-only share has writers:\n%s", out)
	}
}
