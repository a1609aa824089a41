// These checks type the index's commands for applications, sites and services. Each verifies the
// effect as a visitor, or from another machine.

package systemd_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
)

const (
	apiSite = "api.example.org"
	// apiProgram answers with its version and its secret. Every Debian has this much of Perl.
	apiProgram = `#!/usr/bin/perl
use IO::Socket::INET;
($|, $SIG{PIPE}) = (1, "IGNORE");
my $server = IO::Socket::INET->new(LocalAddr => "127.0.0.1:$ENV{PORT}", Listen => 16, ReuseAddr => 1) or die $!;
print "VERSION listens\n";
while (my $c = $server->accept) {
	while (<$c>) { last if /^\r?$/ }
	print $c "HTTP/1.0 200 OK\r\n\r\nVERSION with <$ENV{STRIPE_KEY}>";
}
`
)

func (u *tasks) allow() {
	awaitConsent := func(words string) {
		want := regexp.MustCompile("box2 +" + words)
		u.c.until(time.Minute, "box2 to allow "+words, func() bool { return want.MatchString(u.sh("honeyant node allow --all")) })
	}
	u.machines[1].sh("honeyant node deny sites services") // the README's up has allowed both
	awaitConsent("nothing")
	u.machines[1].sh(u.next())
	awaitConsent("sites, services")
}

func (u *tasks) deployFiles() {
	u.c.write("/dist/index.html", "built")
	u.run(localCA)
	u.lasts(func() { u.https("built", "www.example.org", "/") })
}

func (u *tasks) writeProgram(version string) {
	u.c.write("/api/api", strings.ReplaceAll(apiProgram, "VERSION", version))
	u.c.write("/api/clean", "#!/bin/sh\necho swept >>cleaned\n")
	u.sh("chmod +x /api/*")
}

func (u *tasks) deployProgram() {
	u.writeProgram("first")
	u.sh(strings.Replace(u.next(), " -- ", " "+localCA+" -- ", 1))
	u.https("first", apiSite, "/")
}

func (u *tasks) deployAgain() {
	u.writeProgram("second")
	u.run()
	u.https("second", apiSite, "/")
}

func (u *tasks) deployCopies() {
	u.writeProgram("third")
	u.run()
	u.https("third", apiSite, "/")
	u.c.until(time.Minute, "three copies", func() bool { return strings.Contains(u.sh("honeyant app ls"), "3 copies") })
}

// rollback also turns the copies off, so the job can write into the application's directory.
func (u *tasks) rollback() {
	u.run()
	u.https("second", apiSite, "/")
}

func (u *tasks) secret() {
	u.sh("echo sk_honey | " + u.next())
	u.lasts(func() { u.https("second with <sk_honey>", apiSite, "/") })
}

func (u *tasks) logs() {
	u.find(u.run(), `(?s)first listens.*second listens.*third listens.*second listens`)
}

func (u *tasks) job() {
	u.find(u.run(), "03:00")
	u.sh("honeyant app job run api clean")
	u.find(u.machines[1].do("cat", "/srv/colony/apps/api/cleaned"), "swept")
}

func (u *tasks) colonySite() {
	u.c.write("/srv/colony/docs/index.html", "read me")
	u.run(localCA)
	u.lasts(func() { u.https("read me", "docs.example.org", "/") })
}

// service kills the command on one machine, and finds it on the other. TestTutorial pulls plugs.
func (u *tasks) service() {
	for _, c := range u.machines[:2] {
		c.write("/usr/local/bin/worker", "#!/bin/sh\necho $$ >pid; uname -n >>starts; sync starts; exec sleep infinity")
		c.do("chmod", "+x", "/usr/local/bin/worker")
	}
	starts := func(count int) (machines []string) {
		u.c.until(2*time.Minute, fmt.Sprint("start ", count), func() bool {
			out, err := u.c.try("cat", "/srv/colony/worker/starts")
			machines = strings.Fields(out)
			return err == nil && len(machines) >= count
		})
		return machines
	}
	u.sh(strings.Replace(u.next(), "COMMAND", "/usr/local/bin/worker", 1))
	first, other := u.machines[0], "box2"
	if starts(1)[0] == other {
		first, other = u.machines[1], "box1"
	}
	u.awaitStandby("/worker", other)
	first.sh("kill -KILL $(cat /srv/colony/worker/pid)")
	if got := starts(2); got[1] != other {
		u.t.Errorf("it has started on %q", got)
	}
}

func (u *tasks) awaitStandby(path, machine string) {
	u.t.Helper()
	u.c.until(time.Minute, machine+" to stand by", func() bool {
		var services []api.ServiceStatus
		check(u.t, json.Unmarshal([]byte(u.sh("honeyant service ls --json")), &services))
		return slices.ContainsFunc(services, func(s api.ServiceStatus) bool {
			return strings.HasSuffix(s.Path, path) && slices.Contains(s.Standby, machine)
		})
	})
}
