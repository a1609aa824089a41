package deploy

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/remote"
	"github.com/honeyant/honeyant/hosting/source"
)

func TestALiveMigrationPausesNothingAndUndoesNothing(t *testing.T) {
	r := newRigForCopies(t)
	live := source.Request{Migrate: new("sh migrate"), MigrateLive: new(true)}
	r.deploy("serve=1", inCopies(0))
	r.refuses("serve=1", live, "add --copies 1")
	r.deploy("serve=1", inCopies(1))
	r.refuses("serve=1", source.Request{MigrateLive: new(true)}, "add --migrate 'COMMAND'")

	var code int
	var lost error
	r.Colony.Run = func(_ context.Context, c remote.Command, s remote.Streams) (int, error) {
		s.Started("web1")
		fmt.Fprintln(s.Out, "Applying 0002")
		r.events = append(r.events, fmt.Sprintf("%s of %d beside %d", c.Args, c.Next, r.live().Release.Number))
		return code, lost
	}
	r.deployer = func(a *Application, next *spec.ReleaseRecord) (Outcome, error) {
		return Deploy(t.Context(), a, next, controller.Request{}, nil)
	}
	r.events = nil
	r.deploy("serve=3", live)
	r.says("  Applying 0002\n")
	code = 3
	r.refuses("serve=4", source.Request{}, "exit code 3\nRelease 4 was not started, and release 3 serves on")
	code, lost = 0, errors.New("web1: it does not answer")
	r.refuses("serve=5", source.Request{}, "cut off: web1: it does not answer\nRelease 5 was not started")
	r.refuses("serve=6 media/a=1", source.Request{Data: []string{"media"}}, "new data directory media")
	r.runs(3, "serve=3")
	var want []string
	for _, numbers := range [][2]int{{3, 2}, {4, 3}, {5, 3}} {
		want = append(want, "save "+spec.FilesSnapshot("shop", numbers[0]), fmt.Sprintf("[sh migrate] of %d beside %d", numbers[0], numbers[1]))
	}
	if got := strings.Join(r.events, ", "); got != strings.Join(want, ", ") {
		t.Errorf("got %s, want %s", got, want)
	}
}
