// This test types what a developer types in an ordinary week, on a colony of three. A visitor
// judges whether the data are there, never a command's answer.

package systemd_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/seedtest"
	"github.com/honeyant/honeyant/test/internal/engine"
)

var weekSteps = flag.Int("steps", 3, "how many steps of chance each round of TestWeek takes")

// week is the colony, and the developer's machine beside it.
type week struct {
	*survival
	dice     *rand.Rand
	visits   int // their number depends on timing, so they take turns and draw no dice
	programs string
	home     string // the developer's
}

func TestWeek(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "week" {
		t.Skip("deploys to machines with systemd: run make suite NAME=week")
	}
	w := newWeek(t)
	wanted := regexp.MustCompile(*survivalRounds)
	for _, round := range []struct {
		name   string
		happen func()
	}{
		{"writers", w.twoWriters},
		{"secrets", w.plantSecrets},
		{"compose", w.editDotEnv},
		{"dockerfile", w.runDockerfile},
		{"dockerfile-copies", w.runImageInCopies},
		{"tally", w.runInCopies},
		{"life", w.liveALife},
		{"careless", w.beCareless},
		{"colonies", w.foundSecondColony},
	} {
		if wanted.MatchString(round.name) {
			w.logf("round %s", round.name)
			round.happen()
		}
	}
}

func newWeek(t *testing.T) *week {
	docker := engine.Root(t, "week")
	t.Setenv("SYSTEMD_NSPAWN_API_VFS_WRITABLE", "network") // an engine sets its bridges up in /proc
	w := &week{survival: &survival{fleet: newFleet(t, 4), dead: -1}, dice: rand.New(rand.NewPCG(seedtest.One(t), 0))}
	var err error
	w.programs, err = filepath.Abs(*survivalPrograms)
	check(t, err)
	w.home = filepath.Dir(w.config)
	w.world = newWorld(w.fleet)
	registry := w.serveImage(docker)
	for range 3 {
		w.rent(docker, registry)
	}
	t.Cleanup(w.explainFailure)
	w.shell(w.programs + "/honeyant up --capacity 2GiB --allow sites,services " + strings.Join(w.hosts, " "))
	return w
}

// tries runs a script on the developer's machine.
func (w *week) tries(script string) (said string, succeeded bool) {
	w.t.Helper()
	const failed = "the script has failed"
	said = w.shell(fmt.Sprintf(`PATH=%s:$PATH; export GIT_CONFIG_GLOBAL=/dev/null EMAIL=anna@example.org GIT_AUTHOR_NAME=Anna GIT_COMMITTER_NAME=Anna
		unset PYTHONDONTWRITEBYTECODE; sh -ec '%s' </dev/null || echo %s`, w.programs, strings.ReplaceAll(script, "'", `'\''`), failed))
	return said, !strings.Contains(said, failed)
}

// does goes on after a failure, so that one run shows all faults of a program.
func (w *week) does(script string) string {
	w.t.Helper()
	said, succeeded := w.tries(script)
	if !succeeded {
		w.t.Errorf("it has failed: %s", script)
	}
	return said
}

// ifKnown lets a released program take part, which lacks a flag.
func (w *week) ifKnown(flag, value string) string {
	if _, known := w.tries("honeyant deploy --help | grep -q -- ' " + flag + " '"); !known {
		return ""
	}
	return " " + flag + " " + value
}

func (w *week) save(name, text string) {
	w.t.Helper()
	check(w.t, os.MkdirAll(filepath.Dir(filepath.Join(w.home, name)), 0o755))
	check(w.t, os.WriteFile(filepath.Join(w.home, name), []byte(text), 0o644))
}

// fetch asks any machine. It returns false unless the answer is a whole page.
func (w *week) fetch(address string) (page string, ok bool) {
	ctx, cancel := context.WithTimeout(w.t.Context(), stepLimit)
	defer cancel()
	w.visits++
	out, err := w.person.Command(ctx, "curl", "-fsk", "--connect-to", "::"+w.hosts[w.visits%3]+":", "https://"+address).Output()
	return string(out), err == nil
}

// page waits for an answer.
func (w *week) page(address string) (page string) {
	w.t.Helper()
	w.world.await(address, func() error {
		var ok bool
		page, ok = w.fetch(address)
		if !ok {
			return fmt.Errorf("it gives no page")
		}
		return nil
	})
	return page
}

func (w *week) shows(address, want string) {
	w.t.Helper()
	if got := w.page(address); got != want {
		w.t.Errorf("%s shows %q, want %q", address, got, want)
	}
}

// cutOff kills a command on a member once it has printed some lines, and returns false if the
// command has ended before. With the leader, it kills that daemon at the same moment.
func (w *week) cutOff(command string, lines int, withLeader bool) bool {
	w.t.Helper()
	return w.cut(command, fmt.Sprintf(`for _ in $(seq %d); do read -r line <&3 || exit 0; echo "$line"; done`, lines), withLeader)
}

// cutAt is cutOff for the line that has a text.
func (w *week) cutAt(command, text string, withLeader bool) {
	w.t.Helper()
	if !w.cut(command, fmt.Sprintf(`grep -m1 %q <&3 || exit 0`, text), withLeader) {
		w.t.Errorf("%s has ended before it could be killed", command)
	}
}

// cut takes a script that reads the command's lines from the descriptor 3.
func (w *week) cut(command, await string, withLeader bool) bool {
	w.t.Helper()
	leader := w.leader()
	c := w.machines[w.dice.IntN(3)]
	said, _ := c.typed(fmt.Sprintf(`rm -f /run/said; mkfifo /run/said; setsid %s >/run/said 2>&1 </dev/null & command=$!
		exec 3</run/said; %s; kill -9 -- -$command && echo killed`, command, await))
	w.logf("$ %s\n%s", command, said)
	if withLeader {
		leader.do("systemctl", "kill", "--kill-who=main", "--signal=KILL", "honeyant")
	}
	return strings.Contains(said, "killed")
}

func (w *week) leader() (leader *container) {
	w.world.await("a leader", func() error {
		for _, c := range w.machines[:3] {
			if _, err := c.typed(`honeyant status | grep -E "^\S+ +$(hostname) .* leader "`); err == nil {
				leader = c
				return nil
			}
		}
		return fmt.Errorf("status names none")
	})
	return leader
}

// insists repeats a command that finds the colony still at work on an earlier change.
func (w *week) insists(script string) {
	w.t.Helper()
	for began := time.Now(); ; time.Sleep(lookPace) {
		if _, succeeded := w.tries(script); succeeded {
			return
		}
		if time.Since(began) > stepLimit {
			w.t.Fatalf("it keeps failing: %s", script)
		}
	}
}

func (w *week) plantSecrets() {
	const site = "blog.test/"
	secrets := map[string]string{
		".npmrc": "_authToken=planted", ".vscode/sftp.json": "planted", "production.env": "KEY=planted", "dump.sql": "planted",
		"keys/server.pem": "-----BEGIN PRIVATE KEY-----\nplanted\n", "content": "SQLite format 3\x00planted", ".env": "KEY=planted",
		"site.zip": "planted", "config/database.yml": "planted", "customers.csv": "planted",
	}
	for name, text := range secrets {
		w.save("blog/"+name, text)
		w.save("www/"+name, text)
	}
	w.save("www/index.html", "welcome")
	w.save("blog/index.php", `<?php echo "welcome";`)
	w.does("honeyant deploy www --site www.test --internal")
	w.does("honeyant deploy blog --site blog.test --internal --php --db postgres")
	w.does(`honeyant app job add blog dump --schedule @yearly -- sh -c 'pg_dump "$DATABASE_URL" | gzip >dump.gz; zcat dump.gz | grep -q PostgreSQL'`)
	w.does("honeyant app job run blog dump")
	secrets["dump.gz"] = ""
	for _, site := range []string{site, "www.test/"} {
		w.shows(site, "welcome")
		for name := range secrets {
			if page, served := w.fetch(site + name); served && page != "welcome" { // index.php takes unknown paths
				w.t.Errorf("a visitor gets %s%s", site, name)
			}
		}
	}
}

func (w *week) editDotEnv() {
	w.save("stack/compose.yaml", fmt.Sprintf(`version: "3"
services:
  web:
    image: %s
    stop_signal: SIGKILL
    ports: ["${PORT}:80"]
    environment: {SIGNUPS: "${SIGNUPS}"}
    command: [sh, -c, "mkdir -p /tmp/www; printf %%s $$SIGNUPS$$KEY$$TOKEN >/tmp/www/index.html; exec httpd -f -h /tmp/www"]
`, w.image))
	w.save("more.env", "TOKEN=for-another-container\n")
	for _, step := range [][2]string{{"open", ""}, {"closed", " --env-file more.env"}} {
		w.save("stack/.env", "PORT=8082\nKEY=for-another-container\nSIGNUPS="+step[0]+"\n")
		w.does("honeyant deploy stack --site stack.test --internal" + step[1])
		w.shows("stack.test/", step[0])
	}
	w.does("honeyant app rm stack")
}

func (w *week) foundSecondColony() {
	w.save("fix/index.html", "broken")
	w.does("honeyant deploy fix --site fix.test --internal")
	w.add(true)
	w.does("honeyant up --capacity 1GiB --allow sites " + w.hosts[3])
	w.save("fix/index.html", "mended")
	w.does("honeyant deploy fix --site fix.test --internal")
	w.shows("fix.test/", "mended")
}
