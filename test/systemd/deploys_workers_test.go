// This test takes workers through releases, a crash and a failed machine. Each worker logs its
// release and machine every second.

package systemd_test

import (
	"os"
	"strings"
	"testing"
	"time"
)

// notingWorker takes the name of its file.
const notingWorker = `#!/bin/sh
echo "the worker has $WORD"
[ "$(cat version)" != crashes ] || exit 3
version=$(cat version)
while :; do echo "$version $WORD $(hostname) $(id -un)" >>"$1"; sync "$1"; sleep 1; done
`

func TestDeploysWithWorkers(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "deploys" {
		t.Skip("boots three machines: run make suite NAME=deploys")
	}
	s := &site{fleet: newFleet(t, 3)}
	for range 3 {
		s.addForServices()
	}
	s.shell("honeyant up --capacity 1GiB --allow sites " + strings.Join(s.hosts, " "))
	for _, c := range s.machines[:2] {
		c.do("honeyant", "node", "allow", "services")
	}
	here := s.machines[2]
	says := func(script, want string) string {
		t.Helper()
		out, err := here.typed("cd /opt; " + script)
		t.Logf("%s\n%s", script, out)
		if !strings.Contains(out, want) {
			t.Fatalf("%v; want %q", err, want)
		}
		return out
	}
	notes := func(app, want string) (last string) {
		t.Helper()
		here.until(3*time.Minute, app+" to note "+want, func() bool {
			last, _ = here.typed("tail -1 /srv/colony/apps/" + app + "/notes")
			return strings.Contains(last, want)
		})
		return last
	}
	for name, text := range map[string]string{
		"blog/index.php": "<?php echo 'hello';", "blog/work": notingWorker, "blog/version": "v1", "words": "WORD=first",
		"api/page.php": "<?php echo 'hello';", "api/work": notingWorker, "api/version": "v1",
		"api/Procfile": "web: php -S 127.0.0.1:$PORT page.php\nqueue: ./work notes\nrelease: ./migrate\n",
		"api/migrate":  "#!/bin/sh\n! pgrep -u $(id -u) -f 'work notes' && echo migrated\n",
	} {
		here.write("/opt/"+name, text)
	}
	says("chmod +x */work */migrate; honeyant deploy blog --site blog.test --internal --php --env-file words --worker 'queue=./work notes'", "is live")
	says("honeyant deploy api --site api.test --internal --env-file words", "is live")
	notes("blog", "v1 first box")
	notes("api", " colony-70002")
	says("honeyant app ls", "api/queue")
	says("honeyant app logs blog", "the worker has first")

	says("echo crashes >blog/version; honeyant deploy blog", "Its worker queue has ended 3 times")
	says("echo v2 >blog/version; honeyant deploy blog", "is live")
	notes("blog", "v2 first")
	says("echo v2 >api/version; honeyant deploy api && echo done", "migrated")
	notes("api", "v2 first")
	says("echo WORD=second >words; honeyant app env api --file words", "is live")
	notes("api", "v2 second")
	says("honeyant app rollback blog --data --yes", "is live")
	failing, next := 0, "box2"
	if strings.Contains(notes("blog", "v1 first"), "box2") {
		failing, next = 1, "box1"
	}

	s.cutPower(failing)
	notes("blog", next)
	notes("api", next)
	says("honeyant deploy blog --worker queue= && honeyant app rm api && echo removed", "removed")
	s.machines[1-failing].until(time.Minute, "the end of both workers", func() bool {
		_, none := s.machines[1-failing].try("pgrep", "-f", "work notes")
		return none != nil
	})
}
