package agent

import (
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

func (c *colony) mark(number int, unvisited bool) {
	c.put(spec.ChangePrefix+"x", spec.Change{App: "shop", Release: number, Unvisited: unvisited})
}

// admit plays a leader that believes the gateway of a.
func (c *colony) admit(r spec.Release) bool {
	site := c.machines()[0].SiteReport("sites/shop.test")
	works := site != nil && site.Release == r && site.Problem == nil
	if works {
		c.mark(r.Number, false)
	}
	return works
}

func TestOnlyProbesReachAReleaseUntilTheLeaderAdmitsVisitors(t *testing.T) {
	play(t, func(c *colony) {
		finds := func(number int, problem *spec.Problem) {
			site := spec.SiteReport{Name: "shop.test", Release: numbered(number), Problem: problem}
			c.a.Reporter.SetGateway(spec.GatewayReport{Sites: []spec.SiteReport{site}})
		}
		c.deploy(numbered(1))
		c.after(time.Second, "files 1, 1/1, 1/1")
		c.mark(2, true)
		c.deploy(numbered(2))
		c.after(time.Second, "files 2, 0/2, 0/2")
		finds(2, &spec.Problem{Text: "it answers 500"})
		c.b.stop()
		c.b.start(c.b.NodeDir)
		c.after(time.Minute, "files 2, 0/2, 0/2")

		probe, _, err := c.b.gate().EnterAsProbe(c.Context())
		if err != nil {
			c.Fatal(err)
		}
		c.deploy(numbered(1))
		c.after(time.Second, "files 2, 0/, 0/2") // a probe may write too
		probe.Close()
		c.after(time.Second, "files 1, 1/1, 1/1")

		c.mark(3, true)
		c.deploy(numbered(3))
		c.put(spec.ReleaseKey("shop", 3), spec.ReleaseRecord{Env: map[string]string{"N": "3"}, Fronts: []string{"shop.test"}})
		c.after(time.Second, "files 3, 0/3, 0/3")
		finds(3, nil)
		c.after(5*quickPace, "files 3, 3/3, 3/3")
		var note spec.GateNote
		c.b.gate().Opened(&note)
		if !slices.Equal(note.Fronts, []string{"shop.test"}) {
			c.Errorf("the gate does not name the pages: %+v", note)
		}
	})
}

func TestAGateNamesTheLastOtherFilesUnlessTheyWereGuarded(t *testing.T) {
	play(t, func(c *colony) {
		guarded := spec.AppSpec{Options: spec.SiteOptions{Login: []string{"anna"}}}
		for i, step := range []struct {
			files   string
			spec    spec.AppSpec
			earlier string
		}{{files: "a"}, {files: "b", earlier: "a"}, {files: "b", earlier: "a"}, {"c", guarded, "b"}, {files: "d"}} {
			r := spec.ReleaseRecord{App: "shop", Number: i + 1, Previous: i, Files: step.files, Spec: step.spec}
			c.put(spec.ReleaseKey("shop", r.Number), r)
			p := &passage{Gates: c.a.Gates, wanted: wanted{release: r.Named()}}
			note, err := p.gateNote(c.Context())
			if err != nil || note.Earlier != step.earlier {
				c.Errorf("release %d: %+v, %v", r.Number, note, err)
			}
		}
	})
}
