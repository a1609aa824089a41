package source

import (
	"os/exec"
	"strings"
	"testing"
)

func TestUntrackedSecretsCountAsIgnored(t *testing.T) {
	dir := t.TempDir()
	run := func(script string) {
		c := exec.Command("sh", "-ec", script)
		c.Dir = dir
		if out, err := c.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	expect := func(want string) {
		t.Helper()
		m, _, err := Scan(t.Context(), dir)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(ReadGit(t.Context(), dir, m).Ignored(m.Entries).Sorted(), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	run("mkdir db vendor; touch .env.production .env.example .env.ci 'a[1].env' id_rsa id_rsa.pub dump.sql db/001.sql vendor/ca.pem")
	expect(".env.ci .env.production id_rsa")
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("the rest needs git")
	}
	run("git init -q; git add .env.ci; git -c user.name=a -c user.email=a@test commit -qm first")
	expect(".env.production a[1].env dump.sql id_rsa")
}
