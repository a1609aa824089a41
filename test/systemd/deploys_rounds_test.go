// This file has the rounds of TestDeploys. Each leaves every program with a good release, and
// depends on no other round.

package systemd_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
)

type deployRound struct {
	name   string
	happen func(*deploys)
}

func deployRounds() []deployRound {
	rounds := []deployRound{
		{"update", forEach((*deploys).update)},
		{"bad", forEach((*deploys).updateBadly)},
		{"rollback", forEach((*deploys).rollBack)},
		{"data", forEach((*deploys).rollBackData)},
		{"tools", forEach((*deploys).useTools)},
		{"power", (*deploys).loseEachMachine},
	}
	rounds = append(rounds, cutRounds()...)
	return append(rounds, // these leave machines dead
		deployRound{"replace", (*deploys).replaceMachine},
		deployRound{"disaster", (*deploys).restoreFromFarCopy})
}

func forEach(round func(*deploys, *deployed)) func(*deploys) {
	return func(d *deploys) {
		for _, a := range d.programs {
			d.logf("%s:", a.name)
			round(d, a)
		}
	}
}

// smoothly types a command after which a release must be live, and which no visitor may notice.
func (d *deploys) smoothly(a *deployed, command string, number int) {
	d.t.Helper()
	a.visitDuring(func() { d.shell(command) })
	a.expectSmooth(a.chores)
	a.expectLive(number)
}

func (d *deploys) update(a *deployed) {
	a.edit(nil)
	d.smoothly(a, "honeyant deploy ./"+a.name, a.written)
}

func (d *deploys) updateBadly(a *deployed) {
	if a.broken == nil {
		return
	}
	a.edit(a.broken)
	a.visitDuring(func() {
		said := d.shell("if honeyant deploy ./" + a.name + "; then echo a bad release counts as a success; exit 1; fi")
		if !strings.Contains(said, a.lastWords) {
			d.t.Errorf("the failed deploy of %s does not say %q", a.name, a.lastWords)
		}
	})
	a.expectLive(a.live)
}

func (d *deploys) rollBack(a *deployed) {
	earlier := a.live
	d.update(a)
	d.smoothly(a, "honeyant app rollback "+a.name, earlier)
}

// rollBackData must bring back what was written before the deploy, and nothing from after it. A
// write of several requests may fail, since its first ones are undone.
func (d *deploys) rollBackData(a *deployed) {
	earlier, before := a.live, maps.Clone(a.kept)
	d.update(a)
	clear(a.kept)
	a.visitDuring(func() {})
	after := maps.Clone(a.kept)

	a.visitDuring(func() { d.shell("honeyant app rollback " + a.name + " --data --yes") })
	a.expectSmooth(a.chores[:1])
	a.kept = before
	a.expectLive(earlier)
	gone := a.lacking(after)
	if len(gone) != len(after) {
		d.t.Errorf("%s still has %d writes from after the deploy", a.name, len(after)-len(gone))
	}
}

func (d *deploys) useTools(a *deployed) {
	if a.write == nil {
		return // static files run nothing
	}
	if !strings.Contains(d.shell("honeyant app logs --lines 200 "+a.name), a.logs) {
		d.t.Errorf("the log of %s lacks %q", a.name, a.logs)
	}
	d.keepSecret(a)
	d.smoothly(a, "honeyant app restart "+a.name, a.live)
	d.runJob(a)
}

const sesame = "open sesame 4711"

func (d *deploys) keepSecret(a *deployed) {
	d.smoothly(a, fmt.Sprintf(`printf %%s '%s' | honeyant app env %s --set SESAME`, sesame, a.name), a.live)
	if !strings.Contains(d.shell("honeyant app exec "+a.name+" -- env"), "SESAME="+sesame) {
		d.t.Errorf("a command of %s lacks its secret", a.name)
	}
	shown := d.shell(fmt.Sprintf("honeyant app env %s; honeyant app ls %[1]s; honeyant app ls; honeyant service ls; honeyant site ls", a.name))
	for _, c := range d.machines {
		shown += c.mustType("ps -efww; journalctl -q; systemctl cat 'honeyant*'")
	}
	if strings.Contains(shown, sesame) {
		d.t.Errorf("the secret of %s shows in a list, a log or a unit", a.name)
	}
}

// runJob lets each run note its minute, so two machines would note one twice.
func (d *deploys) runJob(a *deployed) {
	d.shell("honeyant app job add " + a.name + ` tick --schedule '* * * * *' -- sh -c 'echo "$(date +%R) $SESAME" >>~/ticks'`)
	readTicks := "honeyant app exec " + a.name + " -- sh -c 'grep . ~/ticks' 2>/dev/null"
	d.world.await("a run of the job", func() error {
		time.Sleep(lookPace)
		_, err := d.desk().typed(readTicks)
		return err
	})
	d.shell("honeyant app job ls; honeyant app job rm " + a.name + " tick")
	runs := strings.Split(strings.TrimSpace(d.desk().mustType(readTicks)), "\n")
	if !strings.Contains(runs[0], sesame) || len(slices.Compact(slices.Clone(runs))) != len(runs) {
		d.t.Errorf("the job of %s has noted %q", a.name, runs)
	}
}

func (d *deploys) loseEachMachine() {
	for place := range d.machines {
		d.mendUntilPromised()
		d.visitAllDuring(func() { d.strike(place) })
		d.revive()
	}
	d.mendUntilPromised()
}

// replaceMachine hands each service to the new machine, which has seen none of the deploys.
func (d *deploys) replaceMachine() {
	d.mendUntilPromised()
	d.visitAllDuring(func() {
		d.strike(0)
		d.rent()
		d.desk().until(time.Minute, "the death to be noticed", func() bool {
			said, _ := d.desk().typed("honeyant node ls")
			return strings.Contains(said, " down ")
		})
		d.shell("honeyant up --capacity 4GiB --replace box1 " + strings.Join(d.hosts[1:], " "))
		d.mendUntilPromised()
		d.desk().until(5*time.Minute, "box4 to have its images", func() bool {
			return !slices.ContainsFunc(d.status().Services, func(s api.ServiceStatus) bool {
				return s.Name != "box4" && !slices.Contains(s.Standby, "box4")
			})
		})
		for _, service := range d.status().Services {
			if service.Name != "box4" {
				d.shell("honeyant service handover --to box4 /srv/colony" + service.Path)
			}
		}
	})
	for _, a := range d.programs {
		a.edit(nil)
		d.smoothly(a, "honeyant deploy ./"+a.name+" --name "+a.name, a.written) // after a cut, it needs the name
	}
}
