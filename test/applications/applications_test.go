package applications_test

import (
	"flag"
	"os"
	"regexp"
	"testing"
	"time"
)

var selected = flag.String("apps", "", "a regular expression that selects applications")

// The limits only end a run that hangs: the host may be very busy.
const (
	commandLimit = 10 * time.Minute
	answerLimit  = 5 * time.Minute
	stateLimit   = 5 * time.Minute
)

// application is served as https://NAME.test.
type application struct {
	name string
	// layout is a script that puts its files into the current directory.
	layout string
	// serve makes both sides answer.
	serve func(w *world, apache, colony *side)
	// life makes the same requests on each side.
	life        func(v *visitor)
	differences []difference
}

// Django comes last: once its service has ended, the probes of its site hang.
var applications = []application{dokuWiki, wordPress, wordPressInBlog, wordPressNetwork, mediaWiki, roundcube, django}

func TestApplications(t *testing.T) {
	if os.Getenv("HONEYANT_APPLICATIONS") == "" {
		t.Skip("run by make suite NAME=applications")
	}
	pattern, err := regexp.Compile(*selected)
	if err != nil {
		t.Fatal(err)
	}
	var chosen []application
	for _, app := range applications {
		if pattern.MatchString(app.name) {
			chosen = append(chosen, app)
		}
	}
	if len(chosen) == 0 {
		t.Fatalf("no application matches %q", *selected)
	}
	w := newWorld(t)
	for _, app := range chosen {
		t.Run(app.name, func(t *testing.T) { app.try(t, w) })
	}
}

func (app application) try(t *testing.T, w *world) {
	w.enter(t)
	apache, colony := w.layOut(app)
	app.serve(w, apache, colony)

	var expected transcript
	app.life(newVisitor(apache, expected.recorder(t)))

	c := newComparison(t, expected, app.differences)
	app.life(newVisitor(colony, c.judge))
	c.finish()
}
