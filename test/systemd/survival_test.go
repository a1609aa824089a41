// This test cuts the power whenever `status` promises survival, and types the steps that `status`
// prints. Visitors judge the result by promises 11 to 14 of guarantees.md.

package systemd_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/seedtest"
)

var (
	survivalRounds   = flag.String("rounds", "", "TestSurvival, TestDeploys and TestGreed run only the rounds that match")
	survivalApps     = flag.String("apps", "", "TestSurvival, TestDeploys and TestFrameworks run only the applications that match; the first always has two plain commands")
	survivalPrograms = flag.String("programs", "../../bin", "the directory with the two programs for TestSurvival")
)

const (
	// admitTime is how long visitors may fail before status must say so.
	admitTime = 2 * time.Minute
	// noticeTime is how long status may count on what a stand-by has lost.
	noticeTime = time.Minute
	// lookPace leaves the processors to the machines.
	lookPace = 2 * time.Second
)

// mendingStep finds the command in a finding's advice. Commands that only show something are left.
var mendingStep = regexp.MustCompile(`: (honeyant (?:service (?:rehearse|handover|data .* --move-in)|site rm).*)$`)

func TestSurvival(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "survival" {
		t.Skip("runs applications on machines that fail: run make suite NAME=survival")
	}
	random := rand.New(rand.NewPCG(seedtest.One(t), 0))
	wanted := regexp.MustCompile(*survivalRounds)
	chosen := slices.DeleteFunc(slices.Clone(mishaps), func(m mishap) bool { return !wanted.MatchString(m.name) })
	if len(chosen) == 0 {
		t.Fatalf("no round matches %s", wanted)
	}
	programs, err := filepath.Abs(*survivalPrograms)
	check(t, err)
	s := newSurvival(t, programs)
	s.addApplications(regexp.MustCompile(*survivalApps))
	s.awaitPromise()
	for _, i := range random.Perm(len(chosen)) {
		s.logf("round %s", chosen[i].name)
		chosen[i].happen(s, random)
		s.awaitPromise()
	}
}

func (s *survival) addApplications(wanted *regexp.Regexp) {
	finishDeploy := s.beginDeploy()
	s.addCommand("plain", plainPort, "exec "+plainServer)
	if wanted.MatchString("compose") {
		s.addCompose()
	}
	for _, d := range readRecipes(s.t).databases {
		if wanted.MatchString(d.name) {
			s.addRecipe(d)
		}
	}
	finishDeploy()
	s.world.await("the first visitors", s.served)
	s.awaitWrites()
}

// logf has the time, to match the machines' journals.
func (s *survival) logf(format string, args ...any) {
	s.t.Helper()
	s.t.Log(time.Now().Format(time.TimeOnly), fmt.Sprintf(format, args...))
}

func promises(status api.Status) bool { return status.Availability.CanLose > 0 }

// followAdvice types each step that status prints.
func (s *survival) followAdvice(status api.Status) {
	for _, finding := range status.Findings {
		step := mendingStep.FindStringSubmatch(finding.Do)
		if step != nil {
			s.logf("%s %s", finding.Title, finding.Cause)
			_ = s.attempt(s.desk(), step[1]) // its effect is judged
		}
	}
}

// awaitPromise does what status says until it promises survival, and visitors are served.
func (s *survival) awaitPromise() {
	s.t.Helper()
	s.mendUntilPromised()
	s.awaitVisitors()
}

func (s *survival) mendUntilPromised() {
	s.t.Helper()
	s.world.await("a promise of survival", func() error {
		status := s.status()
		if promises(status) && status.Whole() {
			return nil
		}
		s.followAdvice(status)
		time.Sleep(lookPace)
		return fmt.Errorf("%s %+v", status.Headline, status.Findings)
	})
}

// awaitVisitors gives the colony admitTime to serve them by itself. After that, status must admit
// the failure, and its steps must mend it.
func (s *survival) awaitVisitors() {
	s.t.Helper()
	began := time.Now()
	for err := s.served(); err != nil; err = s.served() {
		if time.Since(began) > admitTime {
			s.mendByStatus(err)
			break
		}
		time.Sleep(lookPace)
	}
	s.logf("visitors are served after %.0f s", time.Since(began).Seconds())
	s.awaitWrites()
}

func (s *survival) mendByStatus(failure error) {
	s.t.Helper()
	status := s.status()
	s.logf("%v\n%s", failure, status.Headline)
	admits := slices.ContainsFunc(status.Findings, func(f api.Finding) bool { return f.Effect == "failing" })
	if !admits && s.served() != nil {
		s.t.Fatalf("visitors have failed for %s, and status has only %+v", admitTime, status.Findings)
	}
	s.followAdvice(status)
	s.world.await("visitors, after the steps of status", s.served)
}

// kill cuts a machine's power. Visitors must be served again without any step.
func (s *survival) kill(place int) {
	s.t.Helper()
	s.logf("box%d loses power", place+1)
	s.cutPower(place)
	s.dead = place
	s.world.await("visitors, after a failure that status said they would survive", s.served)
	s.awaitWrites()
	s.logf("box%d gets power", place+1)
	s.restorePower(place)
	s.dead = -1
}

// callBluff kills a service's machine, unless status withdraws its promise in time.
func (s *survival) callBluff(name string) {
	s.t.Helper()
	time.Sleep(noticeTime)
	status := s.status()
	s.logf("%s %+v", status.Headline, status.Findings)
	if promises(status) {
		s.kill(s.owner(name))
	}
}
