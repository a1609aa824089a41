// This file has an application that reports its own user, variables and data, to test the wiring
// from a command to a machine. Whenever it answers, its rows and files must be from one moment.

package systemd_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
)

// diaryServer writes each entry to its database and to a file. As a job, it only notes who it is.
const diaryServer = `import http.server, os, subprocess, sys
RELEASE = open("release").read()
if RELEASE == "bad":
    sys.exit("this release cannot start")
def who():
    return " ".join([RELEASE, "root" if os.getuid() == 0 else "own-user", os.environ.get("GREETING", "-"), os.environ.get("DB_DATABASE", "-")])
def sql(text):
    return subprocess.check_output(["psql", os.environ["DATABASE_URL"], "-qAtc", text], text=True).split()
def append(name, text):
    with open(name, "a") as f:
        f.write(text); f.flush(); os.fsync(f.fileno())
if sys.argv[1:]:
    sys.exit(append("job", who()))
sql("create table if not exists entries (what text)"); append("entries", "")
class Diary(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path.startswith("/add/"):
            sql("insert into entries values ('%s')" % self.path[5:]); append("entries", self.path[5:] + " ")
        text = who()
        if self.path == "/entries":
            text = " ".join(sql("select * from entries order by 1")) + "|" + open("entries").read().strip()
        if self.path == "/job":
            text = open("job").read()
        self.send_response(200); self.end_headers(); self.wfile.write(text.encode())
    do_HEAD = do_GET
    def log_message(*_): pass
http.server.HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Diary).serve_forever()
`

// life is that application's.
type life struct {
	*week
	database string
	entries  []string
	written  int
}

func (w *week) liveALife() {
	l := &life{week: w}
	l.begin()
	l.update("two")
	l.is("two", "hello")
	l.failToUpdate()
	l.is("two", "hello")

	w.does("echo GREETING=bye | honeyant app env diary --file -")
	l.is("two", "bye")
	w.does("honeyant app job add diary note --schedule @yearly -- python3 server.py job; honeyant app job run diary note")
	w.shows("diary.test/job", "two own-user bye "+l.database)
	l.write()
	w.does("honeyant app rollback diary")
	l.is("two", "hello")

	before := l.updateAndWrite("three")
	w.does("honeyant app rollback diary --data --yes")
	l.entries = before
	l.is("two", "hello")

	l.cutDeploys()
	l.cutRollbacks()
	l.cutReplacement()
	l.cutRemovals()
}

func (l *life) begin() {
	l.save("diary/server.py", diaryServer)
	l.save("diary/release", "one")
	l.save("diary.env", "GREETING=hello\nPORT=3000\nDATABASE_URL=sqlite:///dev.db\nDB_DATABASE=${DB_NAME}\n")
	said := l.does("honeyant deploy diary --site diary.test --internal --port 8081 --db postgres --env-file diary.env -- python3 server.py")
	if !strings.Contains(said, "PORT") || !strings.Contains(said, "DATABASE_URL") {
		l.t.Error("the deploy does not say that its flags win over the file")
	}
	l.database = strings.TrimSpace(l.desk().mustType("honeyant app env diary --show DB_NAME"))
	l.is("one", "hello")
	l.write()
}

func (l *life) is(release, greeting string) {
	l.t.Helper()
	l.shows("diary.test/", release+" own-user "+greeting+" "+l.database)
	l.shows("diary.test/entries", l.listed(l.entries))
}

func (l *life) listed(entries []string) string {
	return strings.Join(entries, " ") + "|" + strings.Join(entries, " ")
}

func (l *life) write() {
	l.written++
	what := fmt.Sprintf("entry%03d", l.written)
	l.page("diary.test/")
	if _, ok := l.fetch("diary.test/add/" + what); !ok {
		l.t.Fatalf("the diary does not take %s", what)
	}
	l.entries = append(l.entries, what)
}

func (l *life) update(release string) {
	l.save("diary/release", release)
	l.insists("honeyant deploy diary --name diary --site diary.test --internal")
}

// updateAndWrite returns the entries from before the update.
func (l *life) updateAndWrite(release string) (before []string) {
	before = l.entries[:len(l.entries):len(l.entries)]
	l.update(release)
	l.write()
	return before
}

func (l *life) failToUpdate() {
	l.save("diary/release", "bad")
	said, live := l.tries("honeyant deploy diary")
	if live || !strings.Contains(said, "this release cannot start") {
		l.t.Error("a bad release is live, or its last words are missing")
	}
}

// cuts returns after how many lines a command is killed: each number in a long run.
func (l *life) cuts(first, last int) (lines []int) {
	for _, i := range l.dice.Perm(last - first + 1) {
		lines = append(lines, first+i)
	}
	return lines[:min(len(lines), max(1, *weekSteps/3))]
}

// cutDeploys adds a name and a login. No stranger may ever get the new release.
func (l *life) cutDeploys() {
	for _, lines := range l.cuts(3, 4) {
		for _, withLeader := range []bool{false, true} {
			release := fmt.Sprint("cut", lines, withLeader)
			for _, c := range l.machines[:3] {
				c.write("/root/diary/server.py", diaryServer)
				c.write("/root/diary/release", release)
			}
			l.cutOff("honeyant deploy /root/diary --name diary --site staff.test --internal --login anna", lines, withLeader)
			l.watchUntilSettled(func() {
				if page, _ := l.fetch("diary.test/"); strings.Contains(page, release) {
					l.t.Errorf("the first name serves the new release without its login: %s", page)
				}
			})
			l.save("diary/release", "after-"+release)
			l.insists("honeyant deploy diary --name diary --login ''")
			l.tries("honeyant site rm staff.test") // the deploy that was cut off may not have added it
			l.is("after-"+release, "hello")
		}
	}
}

func (l *life) cutRollbacks() {
	steps := []string{"Stopping diary", "Taking a snapshot", "Restoring its data"}
	for _, i := range l.cuts(0, len(steps)-1) {
		for _, withLeader := range []bool{false, true} {
			l.update("earlier")
			before := l.updateAndWrite("later")
			l.cutAt("honeyant app rollback diary --data --yes", steps[i], withLeader)
			l.endsOnOneMoment(before)
		}
	}
}

// endsOnOneMoment follows a rollback to the entries before, which may also be undone.
func (l *life) endsOnOneMoment(before []string) {
	l.watchUntilSettled(func() {
		if page, ok := l.fetch("diary.test/entries"); ok && page != l.listed(before) && page != l.listed(l.entries) {
			l.t.Errorf("the application runs on half of the earlier data: %s", page)
		}
	})
	if strings.HasPrefix(l.page("diary.test/"), "earlier") {
		l.entries = before
		l.is("earlier", "hello")
	} else {
		l.is("later", "hello")
	}
}

// cutReplacement kills the leader while the replaced files lie beside the application's directory.
// They stay there, for the purge to find.
func (l *life) cutReplacement() {
	l.update("earlier")
	before := l.updateAndWrite("later")
	said, _ := l.leader().typed(`daemon=$(systemctl show -p MainPID --value honeyant)
		earlier=$(echo /srv/colony/apps/diary.*)
		honeyant app rollback diary --data --yes </dev/null 2>&1 & command=$!
		while kill -0 $command 2>/dev/null; do
			now=(/srv/colony/apps/diary.*)
			[ "${now[*]}" = "$earlier" ] || { kill -9 $daemon; echo killed; break; }
		done
		wait`)
	l.logf("$ honeyant app rollback diary --data --yes\n%s", said)
	l.endsOnOneMoment(before)
}

// cutRemovals kills each command once the colony has its removal. No command follows up.
func (l *life) cutRemovals() {
	withLeader := l.dice.IntN(2) == 0
	l.cutAt("honeyant app rm diary", "Stopping diary", withLeader)
	l.watchUntilSettled(func() {})
	if page, served := l.fetch("diary.test/"); served && strings.Contains(page, "own-user") {
		l.t.Errorf("the removed application answers: %s", page)
	}
	l.update("again")
	l.is("again", "hello")

	l.cutAt("honeyant app rm diary --purge --yes", "Stopping diary", !withLeader)
	l.watchUntilSettled(func() {})
	left := l.desk().mustType("honeyant app ls; honeyant service ls; honeyant snapshot ls; ls -A /srv/colony/apps /srv/colony/apps/.releases")
	for line := range strings.Lines(left) {
		if strings.Contains(line, "diary") {
			l.t.Errorf("the purge has left %q", line)
		}
	}
}

// watchUntilSettled ends when no change of the application is under way.
func (l *life) watchUntilSettled(look func()) {
	l.world.await("the end of the change", func() error {
		look()
		daemon := api.NewClient(fmt.Sprintf("/proc/%d/root/var/lib/honeyant", l.desk().init))
		colony := registry.Client{Call: daemon.Call}
		procedures, unread := registry.ListJSON[struct{ Ended bool }](l.t.Context(), colony, "procedures/")
		if slices.Contains(procedures, struct{ Ended bool }{}) {
			return errors.New("a procedure is open")
		}
		changes, err := registry.ListJSON[spec.Change](l.t.Context(), colony, spec.ChangePrefix)
		for _, c := range changes {
			isWatched := c.State == spec.Working && !c.Pause
			if c.App == "diary" && c.State.Open() && !isWatched {
				return fmt.Errorf("it goes on: %+v", c)
			}
		}
		return errors.Join(unread, err)
	})
	look()
}
