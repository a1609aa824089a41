// The long rounds of TestWallsKeepEachSecret make the projects with a released program, and then
// upgrade. The upgrade alone must shut out strangers, and stop no program.

package systemd_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/test/internal/released"
)

// olderLeaks are some of what 0.7.0 and 0.8.0 give away, one for each probe and each command.
var olderLeaks = []finding{
	{stranger, place{"deployed-php", "site.zip"}},
	{stranger, place{"deployed-static", "members/list.html"}},
	{stranger, place{"site-php", "dump.sql"}},
	{stranger, place{"gateway-static", "customers.csv"}},
	{stranger, place{"program", "server.js"}},
	{stranger, place{"shop", cachePage}},
	{"deployed-php", place{"books", loginPage}},
	{"site-php", place{"gateway-php", "config.php"}},
	{"ledger", place{"family", driveFile}},
	{"anna", place{"work", driveFile}},
	{theColony, place{"deployed-php", ".env.local"}},
	{theColony, place{"shop", overrideFile}},
}

func keepSecretsAfterUpgrade(t *testing.T, release released.Release) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	programs := t.TempDir()
	run(t, "cp", released.Program(t, release.Commit), programs+"/honeyant")
	run(t, "cp", released.Gateway(t, release.Commit), programs+"/honeyant-gateway")
	p := newPlanted(t, programs+"/honeyant")
	p.makeAll(p.deploys(false))
	p.addPickySite()
	p.expectOlderLeaks()
	p.shows(sessionPage, "visit 1", sessionCookie)

	p.upgrade()
	p.expectNoLeak("after the upgrade", isKeptByTheUpgrade)
	p.expect(p.visit(sessionPage, sessionCookie), "visit 2", 1)
	p.shows("picky.test/", publicText)
	p.holds("! find /srv/colony/apps/shop/ -name .env -type f | grep .")

	p.giveUpWhatWasKept()
	p.removeADriveAndAUser()
	p.expectNoLeak("after the next deploys", nil)
	p.openSome()
}

const (
	sessionPage   = "site-php.test/count.php"
	sessionCookie = "-b PHPSESSID=abc"
)

// addPickySite adds a site that would fail under its own user, since only www-data reads its file.
func (p *planted) addPickySite() {
	p.desk().write("/srv/colony/picky/index.php", `<?php require "/etc/picky.php"; echo "`+publicText+`";`)
	p.enter(`install -o www-data -m 600 /dev/null /etc/picky.php; chown -R www-data: /srv/colony/picky
		honeyant site add picky.test --internal --php /srv/colony/picky`)
	p.shows("picky.test/", publicText)
}

func (p *planted) expectOlderLeaks() {
	found := p.probe()
	p.logf("before the upgrade:\n%s", strings.Join(found.list(p.isLeak), "\n"))
	p.expectAll(found, slices.Concat(olderLeaks, p.due), "before the upgrade")
}

func (p *planted) upgrade() {
	p.enter("honeyant backup now") // the colony learns of the machine's own sites, as it does each minute
	listed := p.shell("honeyant upgrade --yes " + host(0))
	for _, text := range []string{"--publish", "--open-port", "/srv/colony/site-php", "--site gateway-static.test"} {
		if !strings.Contains(listed, text) {
			p.t.Errorf("the upgrade's list lacks %s", text)
		}
	}
	p.shell("honeyant upgrade --finish " + host(0))
}

// isKeptByTheUpgrade is true of what a program or a person may rely on: a service's root, the
// drives of the users, and deployed settings. A stranger is never among them.
func isKeptByTheUpgrade(one finding) bool {
	hadTheDrive := drives[one.at.owner] != "" && slices.Contains(people, one.who)
	hasTheLogin := one == finding{"ben", place{"books", loginPage}}
	return one.who == "ledger" || one.who == theColony || hadTheDrive || hasTheLogin
}

// giveUpWhatWasKept sees those things as ordinary settings, and changes them.
func (p *planted) giveUpWhatWasKept() {
	p.holds("honeyant service ls | grep 'ledger.* root'")
	p.holds("honeyant site ls | grep -e '--user www-data'")
	p.shows("work.test/"+driveFile, "MARK", loginOf("anna"))
	p.enter(`honeyant user sites anna family.test diary.test; honeyant user sites otto work.test
		printf '# only in: %s\n' carl:/srv/colony/attic dora:/srv/colony/cellar >>/etc/honeyant/gateway-users
		honeyant service rm /srv/colony/ledger; honeyant app rm program`)
	p.together(append(p.deploys(true), addLedger)...)
}
