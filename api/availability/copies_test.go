package availability

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

// copiesOf returns release 4 of shop. The words are the states on a, b and c, or "-". Three more
// are those of release 5, which is then on trial.
func copiesOf(asked spec.CopyCount, states string) *spec.Copies {
	r := spec.Release{App: "shop", Number: 4, Copies: asked}
	c := &spec.Copies{Served: r}
	for i, state := range strings.Fields(states) {
		r.Number = 4 + i/3
		c.Live = r
		if id := "abc"[i%3:][:1]; state != "-" {
			c.All = append(c.All, spec.Copy{Node: id, Machine: id, Release: r, State: spec.CopyState(state), Memory: 100})
		}
	}
	return c
}

func TestTheVerdictOfCopies(t *testing.T) {
	const keeps, waits = "keep serving", "has to start a copy"
	memory := func(free int64) func(*Colony) {
		return func(c *Colony) { c.Machines[1].FreeMemory, c.Machines[2].FreeMemory = free, free }
	}
	for name, one := range map[string]struct {
		asked         spec.CopyCount
		states        string
		change        func(*Colony)
		state         State
		canLose       int
		says, summary string
	}{
		"all serve":                     {spec.OnEachMachine, "serving serving serving", nil, Served, 2, keeps, "3 copies serve on a, b, c"},
		"a great wish":                  {5, "serving serving serving", nil, Served, 2, keeps, "3 of 5 copies serve on a, b, c"},
		"two and spare":                 {2, "serving serving spare", nil, Served, 2, keeps, "2 copies serve on a, b; spare: c"},
		"two, no memory":                {2, "serving serving spare", memory(99), Served, 1, keeps, ""},
		"one and spare":                 {1, "serving - spare", memory(200), Served, 1, waits, "1 copy serves on a; spare: c"},
		"one, no memory":                {1, "serving spare spare", memory(99), Served, 0, "may not fit", ""},
		"the database takes the memory": {1, "serving - spare", memory(199), Served, 0, "may not fit", ""},
		"alone":                         {3, "serving - -", nil, Served, 0, "only one copy serves", "1 of 3 copies serves on a"},
		"others start":                  {3, "serving starting cramped", nil, Served, 0, "still starting", "1 of 3 copies serves on a; starting on b; waits for memory on c"},
		"one is silent":                 {2, "serving silent -", nil, Served, 0, "only one copy", "1 of 2 copies serves on a; no report from b"},
		"one exits":                     {2, "serving failing -", nil, Served, 0, "keeps exiting", "1 of 2 copies serves on a; keeps exiting on b"},
		"one serves between its exits": {2, "serving serving -", func(c *Colony) { c.Services[1].Copies.All[1].Exits = spec.ManyCrashes },
			Served, 0, "keeps exiting", "2 copies serve on a, b; keeps exiting on b"},
		"one is unfit": {2, "serving - serving", func(c *Colony) { c.Machines[2].Fit = false }, Served, 0, "not fit", ""},
		"all exit":     {2, "failing failing starting", nil, Down, 0, "down, because its copies keep exiting", ""},
		"none reports": {2, "- - -", nil, Down, 0, "no copy of it runs", "no copy serves"},
		"all start":    {2, "starting ready spare", nil, Starting, 0, "are starting", "no copy serves; spare: c; starting on a, b"},
		"all fetch": {2, "- - -", func(c *Colony) {
			c.Machines[0].Report.Services = []spec.ServiceReport{{Path: "/shop", Preparing: true}}
		},
			Starting, 0, "are starting", ""},
		"a bad release is tried":   {2, "serving serving - failing ready -", nil, Served, 1, keeps, "2 copies serve on a, b; release 5 is on trial on a, b"},
		"a trial promises nothing": {2, "serving - - ready ready spare", nil, Served, 0, "on trial", ""},
		"a machine has made room":  {2, "serving spare - cramped ready -", nil, Served, 0, "on trial", "1 of 2 copies serves on a; release 5 is on trial on a, b"},
	} {
		c := shop()
		run := RunOfCopies(copiesOf(one.asked, one.states))
		run.Definition, run.Unit = Definition{Name: "/shop", App: "shop", Age: time.Hour}, "unit"
		c.Services[1] = run
		if one.change != nil {
			one.change(c)
		}
		all := c.Assess()
		v := all.OfApp(App{Service: "/shop"}, Files{CanLose: 2, Certain: true})
		if v.State != one.state || v.CanLose != one.canLose || !strings.Contains(v.Text, one.says) || v.KeepsServing != (one.says == keeps) ||
			one.summary != "" && v.Copies.Text != one.summary || strings.Contains(v.Do, "rehearse") {
			t.Errorf("%s: %+v, %+v", name, v, v.Copies)
		}
	}
}

func TestCopiesDoNotHideTheirDatabase(t *testing.T) {
	for want, change := range map[string]func(*Colony){
		"if its database has to move":    func(*Colony) {},
		"stands by for its database":     func(c *Colony) { c.Services[0].Standby = nil },
		"b is cut off from its database": func(c *Colony) { c.Machines[1].Report.Unreached = []spec.Unreached{{Path: "/db", Owner: "a"}} },
		// The copy on a would move to c as well.
		"its database may not fit": func(c *Colony) { c.Services[0].Free["c"] = 199 },
	} {
		c := shop()
		c.Apps = []App{{Service: "/shop", Database: "/db"}}
		c.Services[1] = RunOfCopies(copiesOf(2, "serving serving spare"))
		c.Services[1].Name = "/shop"
		change(c)
		all, files := c.Assess(), Files{CanLose: 1, Certain: true}
		if v := all.OfApp(c.Apps[0], files); !strings.Contains(v.Text, want) || v.KeepsServing || all.Service("/shop").Verdict(files).KeepsServing {
			t.Errorf("%+v, want %q", v, want)
		}
	}
}

func TestTheSummaryNamesTheReleaseThatStops(t *testing.T) {
	c := copiesOf(2, "stopping - - serving serving -")
	c.Served = c.Live
	if s := SumUpCopies(c); s.Release != 5 || s.Text != "2 copies serve on a, b; release 4 stops on a" {
		t.Errorf("after a deploy: %+v", s)
	}
	c = copiesOf(2, "serving stopping spare")
	c.Live = spec.Release{}
	if s := SumUpCopies(c); s.Text != "no copy serves; stopping on a, b" {
		t.Errorf("in a pause: %+v", s)
	}
}

func TestAPausePromisesNothing(t *testing.T) {
	all := shop().Assess()
	if v := all.OfApp(App{Sites: []string{":80"}, Paused: true}, Files{CanLose: 1, Certain: true}); v.State != Starting || v.CanLose > 0 {
		t.Errorf("%+v", v)
	}
}
