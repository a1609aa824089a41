// These rounds cut the power at each step of a deploy, which is typed on a known member. Each cut
// waits for a state, and the round fails if the deploy never shows it.

package systemd_test

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// deploySteps has a shell's test for each step, in the words of awaitStep.
var deploySteps = []struct{ name, reached string }{
	{"upload", `[ -n "$(find $store -type f -newer /run/began -print -quit)" ]`},
	{"staging", `[ -e $dir/.release.next ]`},
	{"stored", `[ "$(releases)" != "$before" ]`},
	{"install", `grep -qs $mark $dir/bulk/0/0.txt`},
	{"trial", `grep -qs $mark $dir/bulk/0/0.txt && [ -n "$(head -n 1 $dir/.release)" ]`},
}

const awaitStep = `dir=/srv/colony/apps/%s store=/srv/colony/apps/.releases/%[1]s mark=%s
releases() { honeyant site ls --json | grep -Eo '"files": ?"[0-9a-f]{64}"'; }
before=$(releases)
touch /run/began
until %s; do [ $SECONDS -lt 300 ]; sleep 0.01; done`

func cutRounds() (rounds []deployRound) {
	for _, step := range deploySteps {
		for _, victim := range []string{"deployer", "owner"} {
			cut := func(d *deploys, a *deployed) { d.cutDuringDeploy(a, step.reached, victim == "owner") }
			rounds = append(rounds, deployRound{"cut-" + step.name + "-" + victim, forEach(cut)})
		}
	}
	return rounds
}

// ownerOf returns the place of a service's machine. Static files have none, so it is the leader.
func (d *deploys) ownerOf(a *deployed) int {
	if a.write != nil {
		return d.owner(a.name)
	}
	status := d.status()
	for place := range d.machines {
		if status.Nodes[place].Leader {
			return place
		}
	}
	d.t.Fatal("the colony has no leader")
	return 0
}

func (d *deploys) cutDuringDeploy(a *deployed, reached string, ofOwner bool) {
	if a.bulk == 0 {
		return // its steps are too short to hit
	}
	d.mendUntilPromised()
	owner := d.ownerOf(a)
	deployer := (owner + 1) % len(d.machines)
	victim := deployer
	if ofOwner {
		victim = owner
	}
	a.edit(nil)
	d.shell(fmt.Sprintf("tar -c %s | ssh %s tar -x", a.name, d.hosts[deployer]))

	var outcome error
	a.visitDuring(func() {
		step := d.watch(d.machines[owner], fmt.Sprintf(awaitStep, a.name, mark(a.written), reached))
		ended := make(chan error, 1)
		go func() { ended <- d.attempt(d.machines[deployer], "honeyant deploy /root/"+a.name+" --name "+a.name) }()
		select {
		case err := <-step:
			check(d.t, err)
		case err := <-ended:
			d.t.Fatalf("the deploy has ended before the cut: %v", err)
		}
		d.strike(victim)
		outcome = <-ended
		d.awaitInstall(a)
	})
	d.expectWhole(a, outcome == nil)
	d.revive()
	d.mendUntilPromised()
	a.visitDuring(func() {})
	a.expectLive(a.live)
}

// awaitInstall waits for the release that the colony names: it ends a deploy without the command.
func (d *deploys) awaitInstall(a *deployed) {
	const installed = `sites=$(honeyant site ls --json)
sum=$(head -n 1 /srv/colony/apps/%s/.release | grep -Eo '[0-9a-f]{64}')
grep -q $sum <<<"$sites"`
	for range 2 { // a new leader may first have to store what was proposed
		d.world.await("the files of "+a.name, func() error {
			time.Sleep(lookPace)
			_, err := d.desk().typed(fmt.Sprintf(installed, a.name))
			return err
		})
	}
}

// watch starts a script, and returns when that has made /run/began.
func (d *deploys) watch(c *container, script string) <-chan error {
	c.mustType("rm -f /run/began")
	ended := make(chan error, 1)
	go func() {
		out, err := c.typed(script)
		if err != nil {
			err = fmt.Errorf("the deploy has not shown that step: %w: %s", err, out)
		}
		ended <- err
	}()
	c.until(time.Minute, "the watch to begin", func() bool {
		_, err := c.try("test", "-e", "/run/began")
		return err == nil || len(ended) > 0
	})
	return ended
}

// expectWhole accepts the earlier release only if the command has not reported success.
func (d *deploys) expectWhole(a *deployed, succeeded bool) {
	d.t.Helper()
	served := int(a.seen.Load())
	d.logf("%s serves %s after a deploy of %s", a.name, mark(served), mark(a.written))
	if served != a.written && (succeeded || served != a.live) {
		d.t.Errorf("that is the wrong release (the command has succeeded: %t)", succeeded)
	}
	a.expectLive(served)
	text := d.desk().mustType("cat /srv/colony/apps/" + a.name + "/bulk/*/*")
	marks := releaseMark.FindAllString(text, -1)
	if strings.Count(text, mark(served)) != 2*a.bulk {
		d.t.Errorf("its files have %d marks of %q", len(marks), slices.Compact(slices.Sorted(slices.Values(marks))))
	}
}
