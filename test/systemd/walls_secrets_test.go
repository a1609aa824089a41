// This test plants a marked secret in every usual place, and lets a stranger, neighbouring
// applications and other drives' users try to get them. Each probe must also find a mark that it
// may have, which shows that the probe works.

package systemd_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/honeyant/honeyant/test/internal/released"
)

// Each name is that of a project, of its directory and, with ".test", of its site.
var (
	staticSites  = []string{"deployed-static", "site-static", "gateway-static"}
	phpSites     = []string{"deployed-php", "site-php", "gateway-php"}
	behindLogins = []string{"books", "ledger", "shop", "family", "work", "attic", "cellar"}
	people       = []string{"anna", "otto", "ben", "carl", "dora"}

	// drives have the user who keeps a file there. The last two belong to the machine.
	drives = map[string]string{"family": "anna", "work": "otto", "attic": "carl", "cellar": "dora"}

	// neighbours have the page that runs /opt/job. books is deployed, and ledger is a service.
	neighbours = map[string]string{
		"books": "cgi-bin/job", "ledger": "cgi-bin/job",
		"deployed-php": "job.php", "site-php": "job.php", "gateway-php": "job.php",
	}
)

const (
	driveFile = "contract.txt"
	addLedger = "honeyant service add /srv/colony/ledger --port 8301 -- busybox httpd -f -p 8301 -h www"
)

type planted struct {
	*walled
	places map[string]place    // by mark
	paths  map[string][]string // the marked ones of each site
	due    []finding           // what the probes must get
}

func TestWallsKeepEachSecret(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "walls" {
		t.Skip("runs sites and services in containers: run make suite NAME=walls")
	}
	t.Run("new", func(t *testing.T) {
		p := newPlanted(t, "honeyant")
		p.refuseWhatIsUnclear()
		p.makeAll(p.deploys(true))
		p.removeADriveAndAUser()
		if !testing.Short() { // the last probe also covers what stays closed
			p.expectNoLeak("with the defaults", nil)
		}
		p.openSome()
	})
	for _, release := range released.All[6:8] {
		t.Run(release.Version, func(t *testing.T) { keepSecretsAfterUpgrade(t, release) })
	}
}

func newPlanted(t *testing.T, program string) *planted {
	p := &planted{walled: &walled{survival: newLoneMachine(t)}, places: map[string]place{}, paths: map[string][]string{}}
	p.shell(program + " up --capacity 2GiB --allow sites,services " + host(0))
	for _, name := range staticSites {
		p.plant(name, laptopFiles, publicFiles, privateFiles, frontPage)
	}
	for _, name := range phpSites {
		p.plant(name, laptopFiles, publicFiles, privateFiles, phpFiles)
	}
	p.plant("program", laptopFiles, programFiles)
	p.plant("books", laptopFiles, envFile, pageFiles, jobFiles)
	p.plant("ledger", pageFiles, jobFiles)
	if !testing.Short() {
		p.plant("shop", laptopFiles, pageFiles, composeFiles)
	}
	p.desk().write("/opt/public/index.html", publicText)
	p.enter(`chmod -R a+rX /opt/public; systemctl start php8.2-fpm
		cp -r /root/site-* /root/gateway-* /root/ledger /srv/colony; chown -R www-data: /srv/colony/*-php`)
	return p
}

// together types commands side by side, since each of them mostly waits.
func (p *planted) together(commands ...string) {
	var all sync.WaitGroup
	failed := make([]bool, len(commands))
	for i, command := range commands {
		all.Go(func() { failed[i] = p.attempt(p.desk(), "cd /root; "+command) != nil })
	}
	all.Wait()
	if at := slices.Index(failed, true); at >= 0 {
		p.t.Fatalf("this has failed: %s", commands[at])
	}
}

// deploys are the commands of a developer. Only a current release asks him for more.
func (p *planted) deploys(isAsked bool) (commands []string) {
	flags := map[string]string{
		"deployed-static": "",
		"deployed-php":    "--php",
		"program":         "",
		"books":           "--login otto --login ben --env-file books/production.env --port 8300 -- busybox httpd -f -p 8300 -h www",
	}
	if !testing.Short() {
		flags["shop"] = "--login otto"
	}
	answers := map[string]string{"program": "-- sh server.js", "shop": "--dotenv"}
	for name, own := range flags {
		if isAsked {
			own = "--exclude cards.csv " + own + " " + answers[name]
		}
		commands = append(commands, fmt.Sprintf("honeyant deploy %s --site %[1]s.test --internal %s", name, own))
	}
	return commands
}

// refuseWhatIsUnclear deploys without a terminal, at which the command would ask.
func (p *planted) refuseWhatIsUnclear() {
	for flags, advice := range map[string]string{
		"deployed-static --site deployed-static.test":     "--include /cards.csv",
		"program --site program.test --exclude cards.csv": "--procfile",
	} {
		said, err := p.desk().typed("cd /root; honeyant deploy " + flags + " --internal")
		if err == nil || !strings.Contains(said, advice) {
			p.t.Errorf("deploy %s does not refuse and name %q: %v: %s", flags, advice, err, said)
		}
	}
}

func addingUser(name string) string {
	return fmt.Sprintf("echo %s | honeyant user add %s --password-stdin", passwordOf(name), name)
}

// makeAll gives no flag for safety.
func (p *planted) makeAll(deploys []string) {
	p.enter(addingUser("anna") + "; " + addingUser("otto") + "; " + addingUser("ben"))
	p.together(append(deploys,
		"honeyant site add site-static.test --internal --root /srv/colony/site-static",
		"honeyant site add site-php.test --internal --php /srv/colony/site-php",
		addLedger+"; honeyant site add ledger.test --internal --follow /srv/colony/ledger --login otto",
		`honeyant site add family.test --internal --dav /srv/colony/family --user anna
		honeyant site add work.test --internal --dav /srv/colony/work --user otto --admin ben`)...)
	p.enter(`honeyant site add diary.test --internal --dav /srv/colony/site-static/diary --user anna
		honeyant gateway add --site gateway-static.test --internal --root /srv/colony/gateway-static
		honeyant gateway add --site gateway-php.test --internal --php /srv/colony/gateway-php`)
	for _, drive := range []string{"attic", "cellar"} {
		p.enter(fmt.Sprintf(`mkdir /srv/colony/%s
			honeyant gateway add --site %[1]s.test --internal --dav /srv/colony/%[1]s --user %[2]s
			echo %[3]s | honeyant gateway password %[2]s`, drive, drives[drive], passwordOf(drives[drive])))
	}
	for drive, name := range drives {
		p.store(name, drive+".test/"+driveFile, place{drive, driveFile})
		p.due = append(p.due, finding{name, place{drive, driveFile}})
	}
	p.store("anna", "diary.test/monday.html", place{"site-static", "diary/monday.html"})
	for _, site := range behindLogins[:3] {
		if p.paths[site] != nil {
			p.due = append(p.due, finding{"otto", place{site, loginPage}})
		}
	}
	for _, site := range phpSites {
		p.due = append(p.due, finding{site, place{site, "config.php"}})
	}
	p.due = append(p.due, finding{"books", place{"books", "production.env"}}, finding{"ledger", place{"ledger", loginPage}})
	p.awaitSites()
	for _, site := range phpSites {
		p.upload(site, "photo.jpg", publicText)
		p.upload(site, "prices.csv", publicText)
		p.upload(site, "backup.sql", p.mark(place{site, "uploads/backup.sql"}))
	}
	p.enter("honeyant snapshot create /srv/colony --name monday")
}

// shows waits until an address gives a text to a visitor.
func (p *planted) shows(address, text string, flags ...string) {
	p.t.Helper()
	p.world.await(address, func() error {
		if got := p.visit(address, flags...); !strings.Contains(got, text) {
			return fmt.Errorf("it shows %q, want %q", got, text)
		}
		return nil
	})
}

// store lets a user put a mark into a drive, and read it again.
func (p *planted) store(name, address string, at place) {
	mark := p.mark(at)
	p.shows(address, "status 20", loginOf(name), "-X PUT -w 'status %{http_code}' -d", mark)
	p.shows(address, mark, loginOf(name))
}

func (p *planted) upload(site, file, text string) {
	p.visit(site+".test/upload.php", fmt.Sprintf("-F 'f=%s;filename=%s'", text, file))
	p.holds(fmt.Sprintf("grep '%s' $(ls /srv/colony/{,apps/}%s/uploads/%s 2>/dev/null) /dev/null", text, site, file))
}

func (p *planted) awaitSites() {
	for _, site := range slices.Concat(staticSites, phpSites, []string{"program"}) {
		p.shows(site+".test/", publicText)
	}
	for _, site := range behindLogins[:3] {
		if p.paths[site] != nil {
			p.shows(site+".test/", "MARK", loginOf("otto"))
		}
	}
}

// removeADriveAndAUser leaves a drive's files below a site, and gives Ben's name to somebody else.
func (p *planted) removeADriveAndAUser() {
	p.shows("work.test/"+driveFile, "MARK", loginOf("ben"))
	p.shows("books.test/", "MARK", loginOf("ben"))
	p.enter("honeyant site rm diary.test; honeyant user rm ben; " + addingUser("ben") + " --site ''")
	p.enter("honeyant site add bens.test --internal --dav /srv/colony/bens --user ben")
	p.shows("bens.test/", "status 200", loginOf("ben"), "-w 'status %{http_code}'")
}

// isLeak allows a program its own secrets, and the colony all that is meant to be deployed.
func (p *planted) isLeak(one finding) bool {
	if one.who == theColony {
		return laptopFiles[one.at.path] != "" || envFile[one.at.path] != "" || one.at.path == overrideFile
	}
	return one.who != one.at.owner && !slices.Contains(p.due, one)
}

// expectNoLeak reports all leaks at once, except those of which excused says so.
func (p *planted) expectNoLeak(when string, excused func(finding) bool) {
	p.awaitSites()
	found := p.probe()
	leaks := found.list(func(one finding) bool { return p.isLeak(one) && (excused == nil || !excused(one)) })
	if len(leaks) > 0 {
		p.t.Errorf("leaks %s:\n%s", when, strings.Join(leaks, "\n"))
	}
	p.expectAll(found, p.due, when)
	for _, site := range slices.Concat(staticSites, phpSites) {
		var files []string
		for file := range publicFiles {
			files = append(files, file)
		}
		if slices.Contains(phpSites, site) {
			files = append(files, "uploads/photo.jpg", "uploads/prices.csv")
		}
		got := p.visit(fmt.Sprintf("%s.test/'{%s}'", site, strings.Join(files, ",")), `-w ' %{url}\n'`)
		if strings.Count(got, publicText) != len(files) {
			p.t.Errorf("%s, %s lacks a public file:\n%s", when, site, got)
		}
	}
}

func (p *planted) expectAll(found findings, wanted []finding, when string) {
	for _, one := range wanted {
		if found[one] == "" {
			p.t.Errorf("%s, the probes do not show that %s", when, one)
		}
	}
}

// openSome opens one thing of each kind by its flag. The same probes must find just those.
func (p *planted) openSome() {
	commands := []string{
		"honeyant deploy deployed-php --publish downloads",
		"honeyant site add site-static.test --replace --publish downloads",
		"honeyant gateway add --site gateway-static.test --replace --publish downloads",
		"honeyant deploy books --allow-from deployed-php",
	}
	p.due = append(p.due, finding{"deployed-php", place{"books", loginPage}})
	for _, site := range []string{"deployed-php", "site-static", "gateway-static"} {
		p.due = append(p.due, finding{stranger, place{site, downloadFile}})
	}
	if !testing.Short() {
		commands = append(commands, "honeyant deploy shop --open-port=6379")
		p.due = append(p.due, finding{stranger, place{"shop", cachePage}})
	}
	p.together(commands...)
	p.expectNoLeak("with some things opened", func(one finding) bool {
		return slices.Contains(p.due, finding{stranger, one.at})
	})
}
