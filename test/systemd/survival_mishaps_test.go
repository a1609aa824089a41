// This file has the rounds of TestSurvival: failures of machines, and mistakes of their owner. Each
// begins while survival is promised, and repairs only what the colony cannot.

package systemd_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

const plainPort = 8081

var plainServer = serving(plainPort, "$PWD/notes")

type mishap struct {
	name   string
	happen func(*survival, *rand.Rand)
}

var mishaps = []mishap{
	{"power", (*survival).losePower},
	{"firewall", (*survival).closePort},
	{"cut-off", (*survival).cutOff},
	{"one-way", (*survival).cutOneWay},
	{"home", (*survival).saveAtHome},
	{"module", (*survival).lackModule},
	{"engine", (*survival).lackEngine},
	{"image", (*survival).lackImage},
	{"exits", (*survival).changeExits},
	{"mute", (*survival).changeIsMute},
	{"hang-up", (*survival).hangUp},
	{"wildcard", (*survival).addWildcard},
	{"crowd", (*survival).crowd},
}

func (s *survival) anyOwner(random *rand.Rand) int {
	return s.owner(s.apps[random.IntN(len(s.apps))].name)
}

// losePower goes on until each application has lost its machine.
func (s *survival) losePower(random *rand.Rand) {
	struck := map[*application]bool{}
	for _, i := range random.Perm(len(s.apps)) {
		if struck[s.apps[i]] {
			continue
		}
		s.awaitPromise()
		place := s.owner(s.apps[i].name)
		for _, a := range s.apps {
			struck[a] = struck[a] || s.owner(a.name) == place
		}
		s.kill(place)
	}
}

// endure judges a fault at once, and again when the colony has had time to react wrongly.
func (s *survival) endure() {
	s.t.Helper()
	later := time.After(noticeTime)
	s.awaitVisitors()
	<-later
	s.awaitVisitors()
}

func (s *survival) closePort(random *rand.Rand) {
	m := s.places[s.anyOwner(random)]
	m.ClosePort(true)
	s.endure()
	m.ClosePort(false)
}

func (s *survival) cutOff(random *rand.Rand) {
	place := s.anyOwner(random)
	s.part(place, true)
	s.endure()
	s.part(place, false)
}

// part cuts a machine off from the others, but not from the visitors, or joins it again.
func (s *survival) part(place int, lost bool) {
	m := s.places[place]
	for _, other := range s.places {
		if other != m {
			m.Lose(other, lost)
			other.Lose(m, lost)
		}
	}
}

func (s *survival) cutOneWay(random *rand.Rand) {
	from := s.anyOwner(random)
	to := (from + 1 + random.IntN(2)) % len(s.places)
	s.places[from].Lose(s.places[to], true)
	s.endure()
	s.places[from].Lose(s.places[to], false)
}

func (s *survival) saveAtHome(*rand.Rand) {
	s.addCommand("home", 8083, "mkdir -p /home/app/.notebook; exec "+serving(8083, "/home/app/.notebook/notes"))
	s.awaitWrites()
	s.awaitPromise()
	s.kill(s.owner("home"))
	s.withdraw()
}

func (s *survival) lackModule(random *rand.Rand) {
	only := random.IntN(len(s.machines))
	s.machines[only].mustType("touch /opt/module")
	s.addCommand("needy", 8084, "cat /opt/module && exec "+serving(8084, "$PWD/notes"))
	s.awaitWrites()
	s.followAdvice(s.status())
	s.callBluff("needy")
	s.onOthers(only, "touch /opt/module")
	s.awaitPromise()
	s.kill(s.owner("needy"))
	s.withdraw()
}

func (s *survival) lackEngine(*rand.Rand) {
	owner := s.owner("compose")
	s.onOthers(owner, "systemctl stop docker")
	s.callBluff("compose")
	s.onOthers(owner, "systemctl start docker")
}

func (s *survival) lackImage(*rand.Rand) {
	s.registryOff.Store(true)
	s.onOthers(s.owner("compose"), "docker system prune --all --force")
	s.callBluff("compose")
	s.registryOff.Store(false)
}

// changeBadly makes a change that the colony must take back by itself.
func (s *survival) changeBadly(command string) {
	s.t.Helper()
	err := s.attempt(s.desk(), command)
	if err == nil {
		s.t.Fatal("a bad change counts as a success")
	}
	s.world.await("the earlier definition", s.served)
}

// changeExits answers at first, as Gunicorn does with a syntax error.
func (s *survival) changeExits(*rand.Rand) {
	s.changeBadly(adding("plain", plainPort, "timeout 3 "+plainServer))
}

func (s *survival) changeIsMute(*rand.Rand) {
	s.changeBadly(adding("plain", plainPort, "exec "+serving(8099, "$PWD/notes")))
}

// hangUp closes the terminal as soon as the bad change is stored.
func (s *survival) hangUp(*rand.Rand) {
	s.changeBadly(adding("plain", plainPort, "touch /srv/colony/plain/typo; exit 1") + ` &
		until [ -e /srv/colony/plain/typo ]; do kill -0 $!; sleep 0.2; done
		kill -HUP $!; wait $!`)
}

// addWildcard asks for a certificate that this authority cannot give.
func (s *survival) addWildcard(*rand.Rand) {
	const name = "'*." + domain + "'"
	_ = s.attempt(s.desk(), "honeyant site add "+name+" --root /srv/colony/static") // it may refuse
	for _, c := range s.machines {
		c.do("systemctl", "restart", "honeyant-gateway") // which forgets the certificates in memory
	}
	s.world.await("the sites below the wildcard", s.served)
	_ = s.attempt(s.desk(), "honeyant site rm "+name)
}

// crowd adds six services of 190 MiB, and hands each over. No machine may get most of them.
func (s *survival) crowd(*rand.Rand) {
	const hog = `exec /usr/bin/python3 -Bc "import signal; held = b\"x\" * (190 << 20); signal.pause()"`
	names := strings.Fields("hog1 hog2 hog3 hog4 hog5 hog6")
	for _, name := range names {
		s.enter(fmt.Sprintf("honeyant service add /srv/colony/%s -- sh -c '%s'", name, hog))
	}
	for _, name := range names {
		s.enter("honeyant service handover /srv/colony/" + name)
	}
	counts := make([]int, len(s.machines))
	for _, name := range names {
		counts[s.owner(name)]++
	}
	for _, count := range counts {
		if count == 0 || count > len(names)/2 {
			s.t.Fatalf("the machines run %v of the services", counts)
		}
	}
	for _, name := range names {
		s.enter("honeyant service rm /srv/colony/" + name)
	}
}
