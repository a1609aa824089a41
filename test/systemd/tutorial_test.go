package systemd_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/wait"
)

var tutorialMemory = flag.Int("memory", 1024, "MiB for each machine of the tutorial; 0: no limit")

const (
	mostCommands = 15
	// The promises of the tutorial.
	databaseAway = 20 * time.Second
	dnsFollows   = time.Minute
	// stepLimit bounds a wait for a state; it measures nothing.
	stepLimit = 6 * time.Minute

	download = "curl -fsSL https://wordpress.org/latest.tar.gz"
	provider = "honeyant site dns cloudflare"
	building = "make build && PATH=$PWD/bin:$PATH"

	archive = "wordpress.tar.gz" // on the person's machine
)

// stepBlocks matches a block of commands, and the block of output that may follow it.
var stepBlocks = regexp.MustCompile("(?ms)^```sh\n(.*?)\n```\n(?:\n```text\n(.*?)\n```)?")

// tutorial has the steps of doc/guides/tutorial.md.
type tutorial struct{ colony, deploy, update, rollback, drive, guard, replace shownRun }

func readTutorial(t *testing.T) tutorial {
	t.Helper()
	text, err := os.ReadFile("../../doc/guides/tutorial.md")
	check(t, err)
	var steps []shownRun
	var all string
	for _, blocks := range stepBlocks.FindAllStringSubmatch(string(text), -1) {
		steps = append(steps, shownRun{command: blocks[1], output: strings.Split(blocks[2], "\n")})
		all += blocks[1] + "\n"
	}
	if len(steps) != 7 {
		t.Fatalf("the page has %d blocks, and the test runs 7", len(steps))
	}
	if strings.Count(string(text), "```text") != strings.Count(string(text), "```\n\n```text") {
		t.Error("the page has output that follows no command, so nothing checks it")
	}
	if commands := len(regexp.MustCompile(`(?m)^[a-z]`).FindAllString(all, -1)) - strings.Count(all, "\ndone\n"); commands > mostCommands {
		t.Errorf("the page has %d commands", commands)
	}
	for _, replaced := range []string{download, provider, building} {
		if !strings.Contains(all, replaced) {
			t.Fatalf("the page lacks %q", replaced)
		}
	}
	return tutorial{steps[0], steps[1], steps[2], steps[3], steps[4], steps[5], steps[6]}
}

// It needs no container, so the page cannot leave its test behind unnoticed.
func TestTheTutorialFitsItsTest(t *testing.T) { readTutorial(t) }

// hosting is the tutorial's colony, in a world of its own.
type hosting struct {
	*fleet
	world    *world
	packages string
	living   []int // places, the oldest first
}

// TestTutorial follows the page, with Debian's WordPress, and its own name server and authorities.
// Then each of the first three machines loses power and is replaced, while a visitor works.
func TestTutorial(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "tutorial" {
		t.Skip("installs WordPress in containers: run make suite NAME=tutorial")
	}
	page := readTutorial(t)
	h := &hosting{fleet: newFleet(t, 6), packages: blogPackages(t)}
	h.world = newRentedWorld(h.fleet)
	for range 3 {
		h.rent()
	}
	h.world.packWordPress(archive)

	h.take(page.colony)
	page.deploy.command = strings.Replace(page.deploy.command, provider+"\n", "", 1)
	h.take(page.deploy)
	h.world.delayRecords(h.hosts, func() {
		h.world.point()
		h.follow(provider)
	})
	for _, c := range h.machines {
		c.mustType("! systemctl is-active mariadb php8.2-fpm")
	}
	annas := mustFind(t, `password of anna is\s+(\S+)`, h.take(page.drive))
	v := newVisitor(h.world, annas)
	v.install(mustFind(t, `(\S+)`, h.shell("honeyant app env wordpress --show DB_PASSWORD 2>/dev/null")))
	h.follow(page.guard.command)
	h.shell("honeyant walls close") // without --yes, it fails if anything is open
	h.awaitWell()
	h.compare(page.guard, h.shell("honeyant status")) // a reader is slower than this test

	h.breakTheme(v, page)
	v.begin()
	h.updateAndGoBack(v, page)
	for range 3 {
		dead := h.living[0]
		h.handDatabaseTo(dead)
		h.fail(v, dead)
		h.rent()
		h.follow(h.replacing(page.replace.command, dead))
		h.awaitWell()
		v.awaitSuccesses()
	}
	v.end()
	v.judge()
	for _, place := range h.living {
		if *tutorialMemory > 0 {
			h.machines[place].logMemory()
		}
	}
	h.uninstall()
}

// blogPackages returns a repository with what `deploy --php --db mariadb --install` asks for,
// and with ufw.
func blogPackages(t *testing.T) string {
	return repository(t, "mariadb-server", "mariadb-server-core", "php-fpm", "php8.2-fpm", "php-mysql", "php-curl", "php-gd", "php-mbstring", "php-xml", "php-zip", "ufw")
}

// rent boots the next machine, without the packages that this one may have.
func (h *hosting) rent() {
	h.t.Helper()
	place := len(h.machines)
	// A virtual machine has these rights, and a disk that does not count as memory.
	c := h.addSystem("/", "--boot", "--capability=CAP_NET_ADMIN,CAP_IPC_LOCK", "--bind="+h.t.TempDir()+":/var/lib/honeyant")
	if *tutorialMemory > 0 {
		c.limitMemory(*tutorialMemory << 20)
	} else {
		c.do("systemctl", "start", "ssh")
	}
	c.useRepository(h.packages)
	c.mustType("dpkg --purge --force-depends mariadb-server mariadb-server-core php-fpm php8.2-fpm")
	c.mustType("apt-get --fix-broken remove -y") // what this machine has that needs them
	h.world.deliver(c)
	h.living = append(h.living, place)
	h.t.Cleanup(func() {
		if h.t.Failed() && slices.Contains(h.living, place) {
			out, _ := c.try("journalctl", "--quiet", "--lines=300", "--unit=honeyant*")
			h.t.Logf("box%d:\n%s", place+1, out)
		}
	})
}

// follow types a block of the page.
func (h *hosting) follow(block string) string {
	h.t.Helper()
	return h.shell(strings.NewReplacer("10.0.0.", subnet+".", building, "", download, "cat "+archive,
		provider, "honeyant site dns rfc2136 --server "+h.world.nameServer()+" <"+h.world.key, "example.org", domain).Replace(block))
}

// take types a step's commands, and checks their output.
func (h *hosting) take(step shownRun) string {
	h.t.Helper()
	printed := h.follow(step.command)
	h.compare(step, printed)
	return printed
}

func (h *hosting) compare(step shownRun, printed string) {
	h.t.Helper()
	if piece := step.missing(toPage.Replace(printed)); piece != "" {
		h.t.Errorf("%s does not print %q, but:\n%s", step.command, piece, printed)
	}
}

// updateAndGoBack changes one file. What the visitor has written before must outlast both steps.
func (h *hosting) updateAndGoBack(v *visitor, page tutorial) {
	h.t.Helper()
	const news = "the second release"
	step := func(run shownRun, want bool) {
		v.awaitSuccesses()
		h.take(run)
		text, err := v.browser().ask("GET", siteURL+"/readme.html", "", "WordPress")
		check(h.t, err)
		if got := strings.Contains(text, news); got != want {
			h.t.Errorf("after %q the site has the change: %t", run.command, got)
		}
	}
	h.shell("echo " + news + " >>wordpress/readme.html")
	step(page.update, true)
	step(page.rollback, false)
	h.awaitWell()
}

// breakTheme deploys a typing error, which WordPress shows only to GET. No visitor may see it.
func (h *hosting) breakTheme(v *visitor, page tutorial) {
	h.t.Helper()
	h.shell(`cp -a wordpress/wp-content/themes themes.good
		for theme in wordpress/wp-content/themes/*/; do echo '<?php add_filter("template_include", fn () => mistyped());' >$theme/functions.php; done`)
	ctx, end := context.WithCancel(h.t.Context())
	var visits sync.WaitGroup
	defer visits.Wait()
	defer end()
	visits.Go(func() {
		for wait.For(ctx, time.Second) == nil {
			if _, err := v.browser().ask("GET", siteURL+"/", "", "</html>"); err != nil {
				h.t.Errorf("a visitor has met the broken theme: %.400v", err)
			}
		}
	})
	said := h.follow("if " + page.update.command + "; then echo a broken theme counts as a success; exit 1; fi")
	if !strings.Contains(said, "it answers 500") || !strings.Contains(said, "taken back") {
		h.t.Errorf("the deploy of a broken theme says:\n%s", said)
	}
	h.shell("rm -r wordpress/wp-content/themes && mv themes.good wordpress/wp-content/themes")
}

// replacing returns the page's block for the machines of this round.
func (h *hosting) replacing(block string, dead int) string {
	pairs := []string{"--replace n1", fmt.Sprint("--replace box", dead+1)}
	for i, place := range h.living {
		pairs = append(pairs, fmt.Sprint("10.0.0.", i+2), host(place))
	}
	return strings.NewReplacer(pairs...).Replace(block)
}

func (h *hosting) newest() *container { return h.machines[h.living[len(h.living)-1]] }

// handDatabaseTo makes each failure the worst one.
func (h *hosting) handDatabaseTo(place int) {
	h.t.Helper()
	var services []api.ServiceStatus
	check(h.t, json.Unmarshal([]byte(h.newest().do("honeyant", "service", "ls", "--json")), &services))
	if name := fmt.Sprint("box", place+1); services[0].Name != name {
		h.newest().do("honeyant", "service", "handover", "/srv/colony/mariadb", "--to", name)
		h.awaitWell()
	}
}

// fail cuts a machine's power, and waits until DNS and the visitor have got over it.
func (h *hosting) fail(v *visitor, place int) {
	h.t.Helper()
	v.awaitSuccesses()
	v.noteCut(host(place))
	h.cutPower(place)
	h.living = slices.DeleteFunc(h.living, func(p int) bool { return p == place })
	took := h.newest().until(stepLimit, "the address to leave DNS", h.namesPointToTheLiving)
	h.t.Logf("box%d has left DNS after %.0f s", place+1, took.Seconds())
	if took > dnsFollows {
		h.t.Errorf("that is more than %s", dnsFollows)
	}
	v.awaitSuccesses()
	s := h.newest().status()
	h.t.Log(s.Headline)
	if s.Health == "ok" {
		h.t.Error("the status hides the failure")
	}
}

// uninstall retires the machine of the database, and then the other two together.
func (h *hosting) uninstall() {
	h.t.Helper()
	h.handDatabaseTo(h.living[0])
	h.shell("honeyant down --force --yes root@" + host(h.living[0]))
	h.shell("honeyant down --force --yes root@" + host(h.living[1]) + " root@" + host(h.living[2]))
	const traces = `systemctl list-units --all --no-legend 'honeyant-service*'; ls /run/systemd/system /var/lib/honeyant | grep honeyant-
		ip route show table local | grep 198.51; pidof mariadbd honeyant honeyant-gateway; true`
	for _, place := range h.living {
		if left := h.machines[place].do("sh", "-c", traces); left != "" {
			h.t.Errorf("box%d still has: %s", place+1, left)
		}
	}
}

func (h *hosting) namesPointToTheLiving() bool {
	var want []string
	for _, place := range h.living {
		want = append(want, host(place))
	}
	for _, name := range []string{domain, driveName} {
		got, _ := h.world.lookUp(h.t.Context(), name)
		if !slices.Equal(slices.Sorted(slices.Values(got)), want) {
			return false
		}
	}
	return true
}

func (h *hosting) awaitWell() {
	h.t.Helper()
	var last string
	h.newest().until(stepLimit, "a colony that can lose any machine", func() bool {
		time.Sleep(time.Second) // the visitor needs the processors
		s := h.newest().status()
		if s.Headline != last {
			h.t.Log(s.Headline, s.Findings)
		}
		last = s.Headline
		return s.Health == "ok" && s.Availability.CanLose > 0 && h.namesPointToTheLiving()
	})
}

func mustFind(t *testing.T, pattern, text string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if found == nil {
		t.Fatalf("there is no %s in:\n%s", pattern, text)
	}
	return found[1]
}
