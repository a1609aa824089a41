// This test takes applications in three copies through deploys and faults, under steady load at
// each gateway. It prints how long visitors wait, and judges only what they get.

package systemd_test

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// allDeploys is how many of the rounds of TestCopies have a deploy.
const allDeploys = 20

var copiesDeploys = flag.Int("deploys", allDeploys, "after how many deploys of each application TestCopies ends")

// nobody stands for the place of a machine that is away, if none is.
const nobody = -1

// inCopies is a colony of three with its applications.
type inCopies struct {
	*week
	ledgers []*ledgerApp
	waits   strings.Builder // the rows of the table
}

type copiesRound struct {
	name   string
	happen func(*inCopies)
}

func TestCopies(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "copies" {
		t.Skip("deploys to machines that fail: run make suite NAME=copies")
	}
	apps, names := regexp.MustCompile(*survivalApps), regexp.MustCompile(*survivalRounds)
	programs := slices.DeleteFunc([]ledgerProgram{djangoLedger, tallyInImage}, func(p ledgerProgram) bool { return !apps.MatchString(p.name) })
	rounds := slices.DeleteFunc(copiesRounds(), func(r copiesRound) bool { return !names.MatchString(r.name) })
	if len(programs) == 0 || len(rounds) == 0 {
		t.Fatalf("no program matches %s, or no round %s", apps, names)
	}
	c := &inCopies{week: newWeek(t)}
	c.dice.Shuffle(len(rounds), func(i, j int) { rounds[i], rounds[j] = rounds[j], rounds[i] })
	left := *copiesDeploys
	rounds = slices.DeleteFunc(rounds, func(r copiesRound) bool {
		if r.name == killRound.name {
			return false
		}
		left--
		return left < 0
	})
	c.play(programs, rounds)
}

// runInCopies is the quick round of TestWeek.
func (w *week) runInCopies() {
	c := &inCopies{week: w}
	c.play([]ledgerProgram{tally}, []copiesRound{updateRound, badRound(crashAtStart), killRound})
	c.ledgers[0].leave()
	w.does("honeyant app rm " + tally.name)
}

var (
	updateRound = copiesRound{"update", func(c *inCopies) { c.deployEach("update", nobody, (*ledgerApp).update) }}
	killRound   = copiesRound{"kill", (*inCopies).killCopies}
)

func badRound(flaw string) copiesRound {
	name := "bad-" + flaw
	return copiesRound{name, func(c *inCopies) {
		c.deployEach(name, nobody, func(a *ledgerApp, place int) { a.deployBadly(place, flaw) })
	}}
}

func migrationRound(name string, isLive bool) copiesRound {
	return copiesRound{name, func(c *inCopies) {
		c.deployEach(name, nobody, func(a *ledgerApp, place int) {
			a.deployWithMigration(place, fmt.Sprint("--migrate-live=", isLive && !a.pausesToMigrate))
		})
	}}
}

func copiesRounds() []copiesRound {
	rounds := []copiesRound{
		migrationRound("migration", false),
		migrationRound("live-migration", true),
		{"cut-off", (*inCopies).cutOffDuringDeploy},
		{"power", (*inCopies).losePowerBeforeDeploy},
	}
	for _, flaw := range []string{serverErrors, crashAtStart, neverAnswers, failingCheck, wrongPort} {
		rounds = append(rounds, badRound(flaw))
	}
	for len(rounds) < allDeploys {
		rounds = append(rounds, updateRound)
	}
	return append(rounds, killRound)
}

func (c *inCopies) play(programs []ledgerProgram, rounds []copiesRound) {
	const head = "| round | application | requests | longest wait of a read | of a write |\n|---|---|---|---|---|"
	defer func() { c.t.Logf("\n%s\n%s", head, &c.waits) }()
	for _, p := range programs {
		c.ledgers = append(c.ledgers, c.goLiveInCopies(p))
	}
	for _, r := range rounds {
		c.logf("round %s", r.name)
		r.happen(c)
		for _, a := range c.ledgers {
			a.audit()
		}
	}
}

// judge waits until all visitors are served, but for those of a machine that is away. Of their
// requests since the last call, only those may have failed that began before a moment.
func (c *inCopies) judge(title string, away int, excusedUntil time.Time) {
	c.t.Helper()
	for _, a := range c.ledgers {
		visitors := a.visitors.without(away)
		visitors.awaitServed(c.world)
		reads, writes := visitors.only(false).take(), visitors.only(true).take()
		fmt.Fprintf(&c.waits, "| %s | %s | %d | %s | %s |\n", title, a.name, reads.requests+writes.requests, reads, writes)
		c.logf("%s: a read of %s has waited %s from %s, and a write %s from %s", title, a.name,
			reads, reads.since.Format(time.StampMilli), writes, writes.since.Format(time.StampMilli))
		failed := slices.DeleteFunc(slices.Concat(reads.failed, writes.failed), func(one attempt) bool { return one.began.Before(excusedUntil) })
		if len(failed) > 0 {
			c.t.Errorf("%s: %d requests to %s have failed, such as %v", title, len(failed), a.name, failed[0].err)
		}
	}
}

// excuse is judge after a machine's fault, during which any request may fail.
func (c *inCopies) excuse(title string, away int) {
	c.t.Helper()
	c.judge(title, away, time.Now().Add(stepLimit))
}

func (c *inCopies) awaitAllCopies() {
	c.t.Helper()
	for _, a := range c.ledgers {
		c.awaitCopies(a.name, 3)
	}
}

// deployEach lets no request fail, also of the applications whose turn it is not.
func (c *inCopies) deployEach(title string, away int, deploy func(a *ledgerApp, place int)) {
	c.t.Helper()
	for _, a := range c.ledgers {
		place := c.dice.IntN(3)
		if place == away {
			place = (place + 1) % 3
		}
		deploy(a, place)
	}
	if away == nobody {
		c.awaitAllCopies()
	}
	c.judge(title, away, time.Time{})
}

// killCopies may cost only the requests that were under way.
func (c *inCopies) killCopies() {
	for _, a := range c.ledgers {
		place := c.dice.IntN(3)
		a.killCopy(place)
		killed := time.Now()
		c.machines[place].until(stepLimit, "a new copy of "+a.name, func() bool {
			time.Sleep(copiesPace)
			_, err := c.machines[place].try("pgrep", "-f", "copy-of-"+a.name)
			return err == nil
		})
		c.awaitAllCopies()
		c.judge("kill of "+a.name, nobody, killed)
	}
}

// cutOffDuringDeploy parts a machine from the others, but not from its visitors.
func (c *inCopies) cutOffDuringDeploy() {
	place := c.dice.IntN(3)
	c.deployWithout("cut-off", place, func() { c.part(place, true) }, func() { c.part(place, false) })
}

// losePowerBeforeDeploy strikes the database's machine, if there is one.
func (c *inCopies) losePowerBeforeDeploy() {
	place := c.dice.IntN(3)
	if c.ledgers[0].name == djangoLedger.name {
		place = c.owner("postgres")
	}
	c.deployWithout("power", place, func() {
		c.cutPower(place)
		c.dead = place
	}, func() {
		c.restorePower(place)
		c.dead = nobody
		for _, a := range c.ledgers {
			a.visitors.reload(place)
		}
	})
}

// deployWithout deploys while a machine is away. Its visitors keep asking, and must never get the
// release that it has.
func (c *inCopies) deployWithout(title string, place int, leave, comeBack func()) {
	c.mendUntilPromised()
	c.judge("before "+title, nobody, time.Time{})
	c.logf("%s: box%d goes away", title, place+1)
	leave()
	c.excuse(title, place)
	c.deployEach(title+": update", place, (*ledgerApp).update)
	c.logf("%s: box%d comes back", title, place+1)
	comeBack()
	c.awaitAllCopies()
	c.mendUntilPromised()
	c.judge(title+": return", place, time.Time{})
	c.excuse(title+": with its own visitors", nobody)
}
