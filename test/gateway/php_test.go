package gateway_test

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/host/phpfpm"
	"github.com/honeyant/honeyant/provision/localcluster"
)

const uploadScript = `<?php session_start();
if ($_SERVER['CONTENT_LENGTH'] > 0) { copy('php://input', 'upload'); $_SESSION['last'] = 'saved'; }
echo $_SESSION['last'] ?? 'nothing';`

func TestAnUploadByPHPSurvivesItsMachine(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a colony")
	}
	need(t, "curl")
	programs, _ := filepath.Glob("/usr/sbin/php-fpm*")
	if len(programs) == 0 {
		t.Skip("php-fpm is not installed")
	}
	c := localcluster.Start(t, localcluster.Options{Namespaces: true, MountFlags: []string{"--once"}})
	a, b := member{c.Machines[0], t}, member{c.Machines[1], t}
	dir, data := t.TempDir(), make([]byte, 500_000)
	rand.NewChaCha8([32]byte{}).Read(data)
	check(t, os.WriteFile(dir+"/data", data, 0o644))
	check(t, os.WriteFile(dir+"/conf", []byte("[global]\nerror_log=/dev/null\n[a]\npm=static\npm.max_children=2\nlisten=127.0.0.1:9000\n"), 0o644))
	check(t, os.Mkdir(a.Mount+"/www", 0o755))
	check(t, os.WriteFile(a.Mount+"/www/index.php", []byte(uploadScript), 0o644))
	t.Setenv(phpfpm.Variable, "127.0.0.1:9000") // each machine has a network of its own
	for _, m := range []member{a, b} {
		m.Spawn(m.Command(t.Context(), programs[0], "-n", "-F", "-R", "-y", dir+"/conf"), m.Log+".fpm")
		m.serve()
	}
	a.says(0, "served by n1 and n2", "site", "add", ":8080", "--php", a.Mount+"/www", "--user", "www-data")
	visit := func(m member, flags ...string) string {
		flags = append(flags, "-s", "--noproxy", "*", "-m", "40", "-b", "PHPSESSID=abc", "http://127.0.0.1:8080/")
		out, _ := m.Command(t.Context(), "curl", flags...).Output()
		return string(out)
	}
	c.Until(time.Minute, "PHP", func() bool { return visit(b) == "nothing" })

	answer := visit(b, "-H", "Content-Type: application/octet-stream", "--data-binary", "@"+dir+"/data")
	b.Kill()
	if _, err := os.Stat(a.Mount + "/.honeyant/sessions/www/sess_abc"); err != nil {
		t.Errorf("the session does not lie outside the site: %v", err)
	}
	if answer != "saved" {
		t.Fatalf("the upload gives %q", answer)
	}
	if kept, err := os.ReadFile(a.Mount + "/www/upload"); !bytes.Equal(kept, data) {
		t.Errorf("%d of %d bytes are left: %v", len(kept), len(data), err)
	}
	if got := visit(a); got != "saved" {
		t.Errorf("on another machine the session has %q", got)
	}
}
