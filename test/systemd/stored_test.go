// Databases and containers need systemd, so test/upgrade cannot store them. An archive
// testdata/applications-LEVEL.tar.gz has the state of a machine on which a release ran both.

package systemd_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/test/internal/engine"
	"github.com/honeyant/honeyant/test/internal/released"
)

// storedCompose borrows the machine's BusyBox, so that the archive has no foreign program.
const storedCompose = `version: "3"
services:
  web:
    build: .
    stop_signal: SIGKILL
    ports: ["8082:80"]
    environment: {NOTES: "${NOTES}"}
    volumes: ["notes:/named", "/usr/local/bin/busybox:/bin/busybox:ro"]
volumes:
  notes:
`

const storedDockerfile = `FROM scratch
COPY image /
VOLUME /declared
CMD ["/bin/httpd", "-f", "-h", "/www"]
`

// newLoneMachine boots one machine with Docker.
func newLoneMachine(t *testing.T) *survival {
	docker := engine.Root(t, "week")
	t.Setenv("SYSTEMD_NSPAWN_API_VFS_WRITABLE", "network") // an engine sets its bridges up in /proc
	s := &survival{fleet: newFleet(t, 1), dead: -1}
	s.world = newWorld(s.fleet)
	s.rent(docker, "registry.test")
	t.Cleanup(s.explainFailure)
	return s
}

// serves waits until a page of the only machine is as wanted.
func (s *survival) serves(address, want string) {
	s.t.Helper()
	s.world.await(address, func() error {
		got, err := s.desk().try("curl", "-fsk", "-m", "20", "--connect-to", "::127.0.0.1:", "https://"+address)
		if err != nil || strings.Join(strings.Fields(got), " ") != want {
			return fmt.Errorf("it shows %q, want %q: %v", got, want, err)
		}
		return nil
	})
}

// TestStoredApplications runs them with this program on a new machine, which gets the built image
// from the colony. It then deploys again, and takes the data back to a stored release.
func TestStoredApplications(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "week" || !regexp.MustCompile(*survivalRounds).MatchString("stored") {
		t.Skip("runs stored applications under systemd: run make suite NAME=week ROUNDS=stored")
	}
	archives, err := filepath.Glob("testdata/applications-*.tar.gz")
	if err != nil || len(archives) == 0 {
		t.Fatalf("no archives: %v", err)
	}
	for _, archive := range archives {
		t.Run(strings.TrimSuffix(filepath.Base(archive), ".tar.gz"), func(t *testing.T) {
			s := newLoneMachine(t)
			run(t, "tar", "-C", s.desk().root, "-xzf", archive)
			run(t, "make", "-C", "../..", "install", "DESTDIR="+s.desk().root)
			s.shell("honeyant up --allow sites,services " + s.hosts[0])
			checkStoredApplications(s)
		})
	}
}

func checkStoredApplications(s *survival) {
	s.serves("diary.test/entries", "first second|first second")
	s.serves("stack.test/cgi-bin/index.cgi", "7 confirmed")
	s.enter("honeyant upgrade --finish --json | grep '\"done\": *true'")
	s.serves("stack.test/cgi-bin/index.cgi", "7 confirmed")

	s.enter("echo three >/root/diary/release; honeyant deploy /root/diary")
	s.serves("diary.test/entries", "first second|first second")
	s.enter("honeyant app rollback diary --before 2 --data --yes")
	s.serves("diary.test/entries", "first|first")
	s.serves("diary.test/", "one own-user hello -")

	s.enter("echo changed >/root/stack/image/version; honeyant deploy /root/stack")
	s.serves("stack.test/cgi-bin/index.cgi", "7 confirmed")
	s.enter("honeyant fsck")
}

// TestMakeStoredApplications writes an archive with the programs of a released commit.
func TestMakeStoredApplications(t *testing.T) {
	level, commit, asked := strings.Cut(os.Getenv("HONEYANT_STORED"), "=")
	if !asked || level < "8" {
		t.Skip("make suite NAME=stored says what to make, from level 8 on")
	}
	programs := t.TempDir()
	run(t, "cp", released.Program(t, commit), programs+"/honeyant")
	run(t, "cp", released.Gateway(t, commit), programs+"/honeyant-gateway")
	s := newLoneMachine(t)
	c := s.desk()
	s.shell(programs + "/honeyant up --capacity 2GiB --allow sites,services " + s.hosts[0])

	c.write("/root/diary/server.py", diaryServer)
	c.write("/root/diary/release", "one")
	s.enter("echo GREETING=hello | honeyant deploy /root/diary --site diary.test --internal --db postgres --env-file - --migrate true -- python3 server.py")
	s.serves("diary.test/add/first", "one own-user hello -")
	s.enter("printf two >/root/diary/release; honeyant deploy /root/diary")
	s.serves("diary.test/add/second", "two own-user hello -")

	deployStack(s)

	s.enter("honeyant backup now; honeyant upgrade --hold")
	c.halt()
	run(t, "tar", "-C", c.root, "--sparse", "-czf", "testdata/applications-"+level+".tar.gz", "var/lib/honeyant", "root/diary", "root/stack")
}

// deployStack deploys a Compose project, and writes to its volumes.
func deployStack(s *survival) {
	c := s.desk()
	c.write("/root/stack/compose.yaml", storedCompose)
	c.write("/root/stack/Dockerfile", storedDockerfile)
	c.writeNotebook("/root/stack/image/www", fileNotebook)
	c.mustType("mkdir /root/stack/image/bin; cd /root/stack/image/bin; touch busybox; for name in sh httpd dd touch grep printf [; do ln -s busybox $name; done")
	c.write("/root/stack/.env", "NOTES=/named/notes /declared/notes\n")
	s.enter("honeyant deploy /root/stack --site stack.test --internal")
	s.serves("stack.test/cgi-bin/index.cgi?7", "confirmed")
}
