package alerts_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/daemon/alerts"
)

// addShop adds an application in copies. The words are their states on the three machines, or "-".
// Three more are those of a release on trial.
func (h hosts) addShop(asked spec.CopyCount, states string) {
	r := spec.Release{App: "shop", Number: 4, Copies: asked}
	c := &spec.Copies{Served: r}
	for i, state := range strings.Fields(states) {
		r.Number = 4 + i/3
		c.Live = r
		if m := h.Hosting.Machines[i%3]; state != "-" {
			c.All = append(c.All, spec.Copy{Node: m.ID, Machine: m.Name, Release: r, State: spec.CopyState(state), Memory: 100 << 20, Failure: "it exited with code 3"})
		}
	}
	run := availability.RunOfCopies(c)
	run.Definition, run.Unit = availability.Definition{Name: "/apps/shop", App: "shop", Age: time.Hour}, "shop"
	h.Hosting.Services = append(h.Hosting.Services, run)
}

func TestTheAlertsOfCopies(t *testing.T) {
	const key, all = "serving/shop", spec.OnEachMachine
	const warns, shown, down = key + " warning", key + " shown", "runner//apps/shop critical failing"
	lacks := func(machines ...int) func(hosts) {
		return func(h hosts) {
			for _, i := range machines {
				h.report(i).Services = []spec.ServiceReport{{Path: "/apps/shop", Lacks: []spec.Problem{{Text: "it has no node", Do: "apt-get install nodejs"}}}}
			}
		}
	}
	kill := func(h hosts) { h.kill(2) }
	for name, c := range map[string]struct {
		asked                spec.CopyCount
		states               string
		change               func(hosts)
		standing, keys, says string
	}{
		"all serve":               {asked: 3, states: "serving serving serving", says: promised},
		"one and spares":          {asked: 1, states: "serving spare spare", says: promised},
		"too few machines":        {asked: 5, states: "serving serving serving", keys: shown, says: "--copies all"},
		"that ends an alert":      {asked: 5, states: "serving serving serving", standing: key},
		"a machine is down":       {asked: 3, states: "serving serving -", change: kill, keys: warns, says: "Only 2 of 3 copies of the application shop serve. n3 (eve) is down."},
		"a spare is down":         {asked: 2, states: "serving serving -", change: kill},
		"one of all is down":      {asked: all, states: "serving serving -", change: kill},
		"a program is missing":    {asked: 3, states: "serving serving -", change: lacks(2), keys: warns, says: "apt-get install nodejs"},
		"one of all lacks it":     {asked: all, states: "serving serving -", change: lacks(2), keys: shown, says: "n3 (eve) cannot run a copy"},
		"two of all lack it":      {asked: all, states: "serving - -", change: lacks(1, 2), keys: warns, says: "But 1 service may not."},
		"all lack it":             {asked: all, states: "- - -", change: lacks(0, 1, 2), keys: down, says: "apt-get install nodejs"},
		"a unit does not report":  {asked: all, states: "serving serving -", keys: warns, says: "does not report on n3"},
		"a copy exits":            {asked: 3, states: "serving serving failing", keys: warns + " failing", says: "code 3. Read its log on n3 (eve): honeyant app logs shop"},
		"a spare has replaced it": {asked: 2, states: "serving serving failing", keys: shown, says: "keeps exiting"},
		"all exit":                {asked: 2, states: "failing failing starting", keys: down, says: "No copy of the application shop serves. Its copies keep exiting."},
		"others start":            {asked: 3, states: "serving starting cramped"},
		"that ends no alert":      {asked: 3, states: "serving serving starting", standing: key, keys: key + " keep"},
		"a bad release is tried":  {asked: 3, states: "serving serving serving failing failing -", change: lacks(2), says: promised},
		"a trial ends no alert":   {asked: 3, states: "serving serving - ready ready ready", standing: key, keys: key + " keep"},
		"the leader is new":       {asked: 3, states: "serving - -", change: func(h hosts) { h.Hosting.Settled = false }},
		"the deploy is new":       {asked: 3, states: "serving serving -", change: func(h hosts) { h.Hosting.Services[1].Age = 0 }},
		"a machine fetches": {asked: 3, states: "serving serving -",
			change: func(h hosts) { h.report(2).Services = []spec.ServiceReport{{Path: "/apps/shop", Preparing: true}} }},
		"the spare is full": {asked: 1, states: "serving spare -", keys: warns, says: "It needs 100 MiB of memory. Free: 24 MiB on n2 (bob).",
			change: func(h hosts) { h.Machines[1].Facts.Memory, h.Machines[1].Facts.MemoryUsed = 1<<30, 1000<<20 }},
		"a pause": {asked: 3, states: "- - -", change: func(h hosts) { h.Hosting.Services = h.Hosting.Services[:1] }, standing: key, keys: key + " drop"},
		"a migration": {asked: 3, states: "- - -", says: dbAlone, change: func(h hosts) {
			h.Hosting.Services, h.db().Migrates, h.db().Untried = h.Hosting.Services[:1], true, h.db().Standby
		}},
		"it had no copies before": {asked: 2, states: "serving serving -", standing: "standby//apps/shop", keys: "standby//apps/shop drop"},
	} {
		h := newHosts()
		h.addShop(c.asked, c.states)
		if c.change != nil {
			c.change(h)
		}
		v, keys := h.judge(1, strings.Fields(c.standing)...)
		text := v.Headline
		for _, f := range alerts.Judge(h.Snapshot, &alerts.Settings{}, nil) {
			text += fmt.Sprint("\n", f.Title, " ", f.Cause, " ", f.Do)
		}
		if keys != c.keys || !strings.Contains(text, c.says) || strings.Contains(text, "untried") || strings.Contains(text, "rehearse") {
			t.Errorf("%s: %q, want %q and %q in:\n%s", name, keys, c.keys, c.says, text)
		}
	}
}
