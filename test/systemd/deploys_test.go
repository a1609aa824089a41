// This test deploys real programs from a person's machine, and puts them through faults. No program
// may need more than `up`, `site dns` and its own deploy.

package systemd_test

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/internal/engine"
)

var (
	deploysFetched = flag.String("fetched", "../../bin/deploys", "the directory that programs.sh has filled")
	deploysKeep    = flag.Duration("keep", 0, "how long the machines stay after TestDeploys has failed")
)

// deploys is a colony of three, with places for two more machines.
type deploys struct {
	*survival
	docker, registry string
	chosen           []program
	programs         []*deployed // those that are live
}

func TestDeploys(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "deploys" {
		t.Skip("deploys real programs to machines that fail: run make suite NAME=deploys")
	}
	apps, rounds := regexp.MustCompile(*survivalApps), regexp.MustCompile(*survivalRounds)
	chosen := slices.DeleteFunc(slices.Clone(deployables), func(p program) bool { return !apps.MatchString(p.name) })
	wanted := slices.DeleteFunc(deployRounds(), func(r deployRound) bool { return !rounds.MatchString(r.name) })
	if len(chosen) == 0 || len(wanted) == 0 {
		t.Fatalf("no program matches %s, or no round %s", apps, rounds)
	}
	d := newDeploys(t, chosen)
	defer d.keepForALook()
	for _, p := range chosen {
		d.goLive(d.unpack(p))
	}
	for _, r := range wanted {
		d.logf("round %s", r.name)
		r.happen(d)
	}
}

func newDeploys(t *testing.T, chosen []program) *deploys {
	t.Setenv("SYSTEMD_NSPAWN_API_VFS_WRITABLE", "network") // an engine sets its bridges up in /proc
	d := &deploys{docker: engine.Root(t, "deploys"), chosen: chosen, survival: &survival{fleet: newFleet(t, 5), dead: -1}}
	d.world = newWorld(d.fleet)
	d.serveOutside()
	for range 3 {
		d.rent()
	}
	t.Cleanup(d.explainFailure)
	d.shell("honeyant up --capacity 4GiB --allow sites,services " + strings.Join(d.hosts, " "))
	d.shell("honeyant site dns rfc2136 --server " + d.world.nameServer() + " <" + d.world.key)
	return d
}

func (d *deploys) wants(wanted program) bool {
	return slices.ContainsFunc(d.chosen, func(p program) bool { return p.name == wanted.name })
}

// serveOutside plays a registry and a bucket, at one address.
func (d *deploys) serveOutside() {
	outside := http.NewServeMux()
	outside.Handle("/", buckettest.New())
	outside.HandleFunc("/v2/{$}", func(http.ResponseWriter, *http.Request) {})
	d.registry = strings.TrimPrefix(d.person.Colony.Serve(outside), "http://")
	if !d.wants(gitea) {
		return
	}
	offer := func(name, script, user, setting string) {
		config := map[string]any{"User": user, "Cmd": []string{"sh", "/start"}, "Env": []string{"PATH=/bin", "TZ=UTC", setting}}
		outside.Handle("/v2/"+name+"/", engine.Registry(d.t, engine.Image(d.t, d.docker, script), config))
	}
	offer("postgres", engine.Postgres, "999:999", "PGDATA=/var/lib/postgresql/data")
	for _, name := range []string{oldGitea, newGitea} {
		fetched, err := filepath.Abs(filepath.Join(*deploysFetched, name))
		check(d.t, err)
		offer(name, fmt.Sprintf(giteaImage, fetched), "1000:1000", "USER=git")
	}
}

// rent boots a machine that has what the programs need: Docker, Node.js, PHP and MariaDB.
func (d *deploys) rent() {
	d.survival.rent(d.docker, d.registry)
	c := d.machines[len(d.machines)-1]
	if d.wants(wordPress) {
		run(d.t, "cp", "-r", *deploysFetched+"/php-mysql/.", c.root)
	}
	if d.wants(gitea) {
		run(d.t, "cp", "-r", *deploysFetched+"/iptables/.", c.root)
		c.do("systemctl", "restart", "docker")
	}
}

func (d *deploys) keepForALook() {
	if !d.t.Failed() || *deploysKeep == 0 {
		return
	}
	for place, c := range d.machines {
		d.logf("box%d: nsenter -a -t %d", place+1, c.init)
	}
	time.Sleep(*deploysKeep)
}

func (d *deploys) goLive(a *deployed) {
	d.t.Helper()
	d.logf("%s:", a.name)
	said := d.shell(fmt.Sprintf("honeyant deploy ./%s --site %s %s", a.name, a.site, a.flags))
	if !strings.Contains(said, "https://"+a.site) {
		d.t.Errorf("the deploy of %s does not name its address", a.name)
	}
	d.world.await("the first answer of "+a.name, func() error {
		_, err := a.browser().ask("GET", a.url(a.page), "", "")
		return err
	})
	if a.setUp != nil {
		check(d.t, a.setUp(a))
	}
	a.visitDuring(func() {})
	a.expectLive(a.written)
	d.programs = append(d.programs, a)
}

// strike cuts a machine's power. The visitors give up their connections to it.
func (d *deploys) strike(place int) {
	d.t.Helper()
	d.logf("box%d loses power", place+1)
	for _, a := range d.programs {
		a.noteCut(host(place))
	}
	d.cutPower(place)
	d.dead = place
}

func (d *deploys) revive() {
	d.t.Helper()
	d.logf("box%d gets power", d.dead+1)
	d.restorePower(d.dead)
	for _, a := range d.programs {
		a.mu.Lock()
		clear(a.cuts)
		a.mu.Unlock()
	}
	d.dead = -1
}

// visitAllDuring expects the same releases afterwards, with all that was confirmed.
func (d *deploys) visitAllDuring(action func()) {
	d.t.Helper()
	for _, a := range d.programs {
		a.arrive()
	}
	action()
	for _, a := range d.programs {
		a.leave()
	}
	for _, a := range d.programs {
		a.expectLive(a.live)
	}
}
