package systemd_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestLogsAndShells has real journals, scopes and databases. box3 allows nothing, and asks.
func TestLogsAndShells(t *testing.T) {
	needContainers(t)
	s := &site{fleet: newFleet(t, 3)}
	for range 3 {
		s.addForServices()
	}
	s.shell("honeyant up --capacity 1GiB " + strings.Join(s.hosts, " "))
	one, asker := s.machines[0], s.machines[2]
	says := func(script string, want ...string) string {
		t.Helper()
		out, err := asker.typed(script)
		t.Logf("%s\n%s", script, out)
		if err != nil || slices.ContainsFunc(want, func(w string) bool { return !strings.Contains(out, w) }) {
			t.Errorf("%v; want %q", err, want)
		}
		return out
	}
	awaits := func(script, want string) {
		t.Helper()
		asker.until(2*time.Minute, want, func() bool { out, _ := asker.typed(script); return strings.Contains(out, want) })
	}
	const app = "/srv/colony/app"
	one.do("honeyant", "node", "allow", "services")
	says(`honeyant service add `+app+` -- sh -c 'while sleep 0.2; do [ -e say ] && cat say && rm say; [ -e crash ] && rm crash && echo last words >&2 && exit 3; done'`, "runs on")

	out := says("honeyant app exec "+app+" -- sh -c 'id; pwd; cat /proc/self/cgroup; echo score $(cat /proc/self/oom_score_adj) >/dev/stdout; echo $0' '${HOME}'",
		"uid=70001(colony-70001) gid=70001(colony-70001) groups=70001(colony-70001)\n"+app+"\n", "honeyant-exec-", "score 0", "${HOME}")
	if strings.Contains(out, "honeyant.service") {
		t.Error("the command is in the daemon's cgroup")
	}
	s.shell(fmt.Sprintf("head -c 20000000 /dev/urandom >in; honeyant app exec %s -- cat <in >out; cmp in out; honeyant app exec %[1]s -- sh -c 'exit 7' || [ $? = 7 ]", app))
	says(`echo 'tty; exit' | script -qec 'honeyant app exec `+app+`' /dev/null`, "/dev/pts/")

	for recipe, query := range map[string]string{"postgres": "select 6*7;", "mariadb": "select 6*7;", "redis": "incrby n 42"} {
		asker.mustType(fmt.Sprintf("honeyant service add /srv/colony/%s --recipe %[1]s", recipe))
		says(fmt.Sprintf("echo '%s' | honeyant app exec /srv/colony/%s", query, recipe), "42")
		if dump := map[string]string{"postgres": "pg_dump", "mariadb": "mariadb-dump app"}[recipe]; dump != "" {
			says(fmt.Sprintf("honeyant app exec /srv/colony/%s -- %s | tail", recipe, dump), "ump complete")
		}
		asker.mustType("honeyant service rm /srv/colony/" + recipe)
	}

	sleeps := func() bool { _, err := one.try("pgrep", "-fx", "sleep 4711"); return err == nil }
	says("honeyant app exec " + app + " -- setsid --fork sleep 4711")
	one.until(time.Minute, "the end of what it has left behind", func() bool { return !sleeps() })
	asker.do("systemd-run", "honeyant", "app", "exec", app, "--", "sh", "-c", "setsid sleep 4711 & trap '' TERM HUP; sleep 4711")
	one.until(time.Minute, "the command", sleeps)
	one.do("systemctl", "kill", "--kill-who=main", "--signal=KILL", nodeUnit)
	one.until(time.Minute, "its end with the daemon", func() bool { return !sleeps() })
	if strings.Contains(one.do("journalctl", "--no-pager"), "4711;") {
		t.Error("the journal has a command line")
	}

	const followed = "cat /tmp/followed"
	asker.do("systemd-run", "sh", "-c", "honeyant app logs "+app+" --follow >/tmp/followed 2>&1")
	awaits("honeyant app exec "+app+" -- touch crash && echo done", "done")
	awaits(followed, "box1 last words")
	s.machines[1].do("honeyant", "node", "allow", "services")
	awaits("honeyant app exec "+app+" -- sh -c 'echo before >next; mv next say' && echo done", "done")
	awaits(followed, " before")
	s.cutPower(0)
	awaits(followed, "Lines may be missing from box1")
	awaits("honeyant app exec "+app+" -- sh -c 'echo after >next; mv next say; hostname'", "box2")
	awaits(followed, "box2 after")
	says("honeyant app logs "+app, "box2 after", "Lines may be missing from box1")
	s.restorePower(0)
	awaits(followed, "box1 answers again")
	awaits(followed, "box1 honeyant: "+app+": standing by; the owner is box2")
	if all := says(followed); strings.Count(all, "last words") != 1 || strings.Count(all, " before\n") != 1 {
		t.Error("a line is shown twice")
	}
}
