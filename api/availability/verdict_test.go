package availability

import (
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

// shop has a site on a and b, a service on a for which c stands by, and a database on a.
func shop() *Colony {
	c := &Colony{Settled: true, Sites: []Definition{{Name: ":80", Age: time.Hour}}}
	for _, id := range []string{"a", "b", "c"} {
		m := Machine{ID: id, Up: true, Fit: true, Heard: true, Uptime: time.Hour}
		m.Report.Allowed = spec.AllowedRoles{Sites: id != "c", Services: true}
		m.Report.Gateway = &spec.GatewayReport{Sites: []spec.SiteReport{{Name: ":80", Served: true, Probed: true}}}
		c.Machines = append(c.Machines, m)
	}
	for _, path := range []string{"/db", "/shop"} {
		c.Services = append(c.Services, Run{Definition: Definition{Name: path, Age: time.Hour}, Unit: "unit",
			Owner: "a", Present: true, Running: true, Standby: []string{"c"}, Memory: 100, Free: map[string]int64{"c": 200}})
	}
	return c
}

func TestAnApplicationIsAsWeakAsItsWeakestPart(t *testing.T) {
	cut := func(machine int, path, owner string) func(*Colony) {
		return func(c *Colony) {
			c.Machines[machine].Report.Unreached = []spec.Unreached{{Path: path, Owner: owner}}
		}
	}
	const survives = "It survives"
	for name, one := range map[string]struct {
		change       func(*Colony)
		command, php string // of an application with the service, and of one without
	}{
		"all is well":    {func(*Colony) {}, survives, survives},
		"a typing error": {func(c *Colony) { c.Services[0].Flawed = true }, "settings of its database", "settings of its database"},
		"they fit alone": {func(c *Colony) { c.Services[0].Free["c"], c.Services[1].Free["c"] = 199, 199 }, "may not fit", "may not fit"},
		"untried":        {func(c *Colony) { c.Services[1].Untried = []string{"c"} }, "service rehearse /shop", survives},
		"no stand-by":    {func(c *Colony) { c.Services[0].Standby = nil }, "stands by for its database", "stands by for its database"},
		"it keeps exiting": {func(c *Colony) { c.Services[0].Troubled = true },
			"It is down, because its database", "It is down, because its database"},
		"the server is removed": {func(c *Colony) { c.Services = c.Services[1:] }, "was removed", "was removed"},
		"one gateway":           {func(c *Colony) { c.Machines[1].Report.Gateway = nil }, "fewer than two", "fewer than two"},
		"damage":                {func(c *Colony) { c.Damage = "apps/shop is damaged" }, "cannot be read", "cannot be read"},

		"a gateway is cut off from the database":  {cut(1, "/db", "a"), survives, "b is cut off from its database"},
		"a stand-by is cut off from the database": {cut(2, "/db", "a"), "c is cut off from its database", survives},
		"a gateway is cut off from the service":   {cut(1, "/shop", "a"), "b is cut off from its service", survives},
		"it was cut off from an earlier owner":    {cut(1, "/db", "c"), survives, survives},
		"a gateway lacks the port": {func(c *Colony) { c.Machines[1].Report.Forwarding = []string{"taken"} },
			"b may not forward connections to its service", "b may not forward connections to its database"},
	} {
		c := shop()
		one.change(c)
		all := c.Assess()
		for service, want := range map[string]string{"/shop": one.command, "": one.php} {
			v := all.OfApp(App{Sites: []string{":80"}, Service: service, Database: "/db"}, Files{CanLose: 1, Certain: true})
			if !strings.Contains(v.Text+v.Do, want) || (v.CanLose > 0) != (want == survives) {
				t.Errorf("%s, with the service %q: %+v, want %q", name, service, v, want)
			}
		}
	}
}

func TestNothingSurvivesItsFiles(t *testing.T) {
	all := shop().Assess()
	for _, files := range []Files{{Certain: true}, {CanLose: 1}} {
		for _, v := range []*Verdict{all.OfApp(App{Sites: []string{":80"}}, files), all.Service("/db").Verdict(files), Unjudged()} {
			if v.CanLose > 0 || strings.Contains(v.Text, "survives") || v.Do == "" {
				t.Errorf("with %+v: %+v", files, v)
			}
		}
	}
}

func TestStandbysThatDoNotCountAreMarked(t *testing.T) {
	for want, change := range map[string]func(*Colony){
		"":       func(*Colony) {},
		Untried:  func(c *Colony) { c.Services[0].Untried = []string{"c"} },
		NoMemory: func(c *Colony) { c.Services[0].Free["c"] = 99 },
		Unfit:    func(c *Colony) { c.Machines[2].Fit = false },
		Failed: func(c *Colony) {
			c.Machines[2].Report.Services = []spec.ServiceReport{{Path: "/db", Doubts: []spec.Problem{{Text: "denied"}}}}
		},
	} {
		c := shop()
		change(c)
		all := c.Assess()
		v := all.Service("/db").Verdict(Files{CanLose: 1, Certain: true})
		if v.Marks["c"] != want || (v.CanLose > 0) != (want == "") {
			t.Errorf("%+v, want %q", v, want)
		}
	}
}
