// A release sets up sites, drives, services and applications as its manual says. The upgrade must
// list what it closes, close it, keep each program running, and print only commands that work.

package systemd_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/test/internal/released"
)

// asReleased leaves two PHP sites, of which one needs a file that only www-data can read.
const asReleased = `cd /srv/colony
	systemctl start php8.2-fpm; install -o www-data -m 600 /dev/null /etc/needy.php
	mkdir -m 755 files media blog needy notes
	for dir in files media blog needy notes; do echo secret >$dir/file; done
	echo '<?php echo posix_geteuid();' >blog/index.php
	echo '<?php require "/etc/needy.php"; echo posix_geteuid();' >needy/index.php
	chown -R www-data: blog needy; chown app notes
	honeyant site add blog.test --internal --php /srv/colony/blog
	honeyant site add needy.test --internal --php /srv/colony/needy
	honeyant site add files.test --internal --dav /srv/colony/files --user anna
	honeyant site add media.test --internal --dav /srv/colony/media --user anna
	chmod 755 files media
	honeyant service add /srv/colony/notes --user app --port 8083 -- busybox httpd -f -p 127.0.0.1:8083 -h /srv/colony/media
	honeyant snapshot create /srv/colony --name before`

func TestStoredApplicationsAreConverted(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "week" || !strings.Contains(*survivalRounds, "converted") {
		t.Skip("upgrades from the last two releases: run make suite NAME=week ROUNDS=converted")
	}
	for _, r := range released.All[len(released.All)-2:] {
		t.Run(r.Version, func(t *testing.T) {
			programs := t.TempDir()
			run(t, "cp", released.Program(t, r.Commit), programs+"/honeyant")
			run(t, "cp", released.Gateway(t, r.Commit), programs+"/honeyant-gateway")
			s := newLoneMachine(t)
			s.shell(programs + "/honeyant up --capacity 2GiB --allow sites,services " + s.hosts[0])
			s.enter(asReleased)
			deployStack(s)

			list, done, _ := strings.Cut(s.shell("honeyant upgrade --yes "+s.hosts[0]), "runs the new version")
			wantWords(t, list, "/srv/colony/files, a drive", "new user of blog.test", "/srv/colony/notes closes", ".snapshots closes")
			if r.Level >= 8 { // an older colony has finished at once
				s.enter("runuser -u nobody cat /srv/colony/files/file")
				done = s.shell("honeyant upgrade --finish " + s.hosts[0])
			}
			wantWords(t, done, "blog.test runs as colony-", "needy.test keeps --user www-data", "/srv/colony/media stays open")
			checkConverted(s)
			if r.Level < 8 {
				checkProjectLeftItsDirectory(s)
			}
			keepOpen(s, list)
		})
	}
}

func wantWords(t *testing.T, text string, words ...string) {
	t.Helper()
	for _, word := range words {
		if !strings.Contains(text, word) {
			t.Errorf("want %q in:\n%s", word, text)
		}
	}
}

func checkConverted(s *survival) {
	const isClosed = "for dir in files blog needy notes .snapshots/before/files; do if runuser -u nobody cat /srv/colony/$dir/file; then exit 1; fi; done"
	s.enter(isClosed)
	owner := strings.TrimSpace(s.desk().mustType("stat -c %u /srv/colony/blog"))
	s.serves("blog.test/", owner)
	s.serves("needy.test/", "33")
	s.serves("stack.test/cgi-bin/index.cgi", "7 confirmed")
	s.enter("curl -f 127.0.0.1:8083/file; honeyant status; honeyant walls ls; honeyant site ls")

	s.enter("cd /srv/colony; honeyant restore files@before --yes; rm -r blog; honeyant restore blog@before")
	s.enter(isClosed + "; test $(stat -c %u /srv/colony/blog/file) = " + owner)
	s.serves("blog.test/", owner)
}

func checkProjectLeftItsDirectory(s *survival) {
	const isAsDeployed = "honeyant app ls stack | grep 'runs with --all-variables\\. '"
	s.enter(isAsDeployed)
	s.enter("honeyant app rollback stack --to 1; " + isAsDeployed)
	s.serves("stack.test/cgi-bin/index.cgi", "7 confirmed")
}

// keepOpen types the commands of the list, and lets the daemon start again.
func keepOpen(s *survival, list string) {
	s.enter("chmod a+r /etc/needy.php; honeyant site add needy.test --replace --user ''") // only one site may share a user
	s.enter("(honeyant site add blog.test --replace --user www-data 2>&1 || true) | grep 'chown -R www-data: /srv/colony/blog'")
	s.enter("chown -R www-data: /srv/colony/blog; honeyant site add blog.test --replace --user www-data")
	for _, m := range regexp.MustCompile(`(?m)^    (\S.*)$`).FindAllStringSubmatch(list, -1) {
		s.enter(strings.NewReplacer(" DIR ", " /root/stack ", " PATH", " file").Replace(m[1]))
	}
	s.enter("systemctl restart honeyant; honeyant upgrade --finish")
	s.enter("for dir in files notes .snapshots/before/files; do runuser -u nobody cat /srv/colony/$dir/file; done")
	s.serves("blog.test/", "33")
	s.serves("stack.test/cgi-bin/index.cgi", "7 confirmed")
}
