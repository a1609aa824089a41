package supervisor

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/isolation/isolationtest"
)

// bringing is a release that has all programs but one.
type bringing struct {
	noData
	asked int
}

func (b *bringing) Brings(_ context.Context, _ spec.Release, program string) (bool, error) {
	b.asked++
	return program != "absent", nil
}

func TestAProgramOfTheReleaseNeedNotBeInstalled(t *testing.T) {
	machine := t.TempDir()
	t.Setenv("PATH", machine)
	check(t, os.WriteFile(machine+"/python3", nil, 0o755))
	for _, c := range []struct {
		program string
		uid     uint32
		lacks   bool
	}{
		{"serve", 70001, false}, {"python", 70001, false}, {"absent", 70001, true}, {"node", 70001, true},
		{"serve", 0, true}, {"python", 0, true},
	} {
		data := &bringing{}
		h, s := &Host{Data: data}, &spec.Service{Command: []string{c.program}, UID: c.uid, Release: spec.Release{App: "shop", Number: 1}}
		for range 2 {
			if lack := h.checkProgram(t.Context(), s); (lack != nil) != c.lacks || data.asked > 1 {
				t.Errorf("%+v: %v, after %d questions", c, lack, data.asked)
			}
		}
		if start := StartCommand("/app", s); (start[0] == envProgram) != (c.uid != 0) {
			t.Errorf("%+v starts as %q", c, start)
		}
	}
}

func TestACommandAndAMigrationFindTheReleasesPrograms(t *testing.T) {
	if !isolationtest.OnMachine(t) {
		return
	}
	colony, release := isolationtest.Deploy(t, spec.CommandApp)
	bin := isolationtest.Mount + spec.AppDir(isolationtest.App) + "/node_modules/.bin"
	// The probe ends with mv, which only the release has here.
	script := "#!/bin/sh\necho own mv >>$1\nexec /bin/mv $1 $2\n"
	check(t, errors.Join(os.MkdirAll(bin, 0o755), os.WriteFile(bin+"/mv", []byte(script), 0o755)))
	t.Setenv("PATH", "/nowhere")
	for _, release.Paused = range []bool{false, true} {
		if got := launchProbe(t, colony, "n1", release, false); !strings.HasSuffix(got, "own mv") {
			t.Errorf("paused %t: %s", release.Paused, got)
		}
	}
}
