package spec

import (
	"fmt"
	"testing"
)

func TestAPortListIsCheckedAndJoined(t *testing.T) {
	for text, want := range map[string]string{
		"993, 25,25": "25,993", "10-20,15-30,31": "10-31", "65535,65534": "65534-65535",
		"0": "", "65536": "", "9-8": "", "25,": "", "smtp": "", "53/udp": "", "-1": "", "+25": "",
	} {
		if list, err := ParsePortList(text); list.String() != want || (err == nil) != (want != "") {
			t.Errorf("%q gives %v, %v", text, list, err)
		}
	}
}

func TestAServiceAdmitsWhomItNames(t *testing.T) {
	n := &Neighbours{conversion: Conversion{Done: true},
		Apps:     []App{{Name: "blog", UID: 70002}, {Name: "other", UID: 70009}},
		Services: []Service{{Path: "/wiki", UID: 70003}},
		Sites:    []Site{{PHP: "/forum/public", Home: "/forum", UID: 70004}}}
	for want, s := range map[string]Service{
		"&{[70001] [/a]}": {AllowFrom: []string{"absent", "/absent"}},
		"&{[70001 70002 70003 70004] [/a /apps/blog /wiki]}": {AllowFrom: []string{"blog", "/wiki", "/forum"}, OpenPorts: PortList{"25"}},
	} {
		s.Path, s.Port, s.UID = "/a", 80, 70001
		if got := fmt.Sprint(n.Callers(s)); got != want {
			t.Errorf("%v admits %s", s.AllowFrom, got)
		}
	}
	for _, s := range []Service{{Recipe: "redis"}, {AllowFrom: []string{AllCallers}}, {PortAccess: PortOpened}, {Port: 25, OpenPorts: PortList{"25"}}} {
		if got := n.Callers(s); got != nil {
			t.Errorf("%+v admits only %v", s, got)
		}
	}
}

func TestAnOlderServiceKeepsItsCallersUnlessTheySkipALogin(t *testing.T) {
	s := Service{Path: "/a", Port: 80}
	login := SiteOptions{Login: []string{"anna"}}
	planned, task := Conversion{Planned: []string{PortsStep}}, ConversionTask{Step: PortsStep, Subject: "/a"}
	done := task
	done.Done = true
	for name, c := range map[string]struct {
		n    Neighbours
		open bool
	}{
		"before level 9":    {Neighbours{Sites: []Site{{Follow: "/a:80"}, {Follow: "/ab:81", SiteOptions: login}}}, true},
		"a login":           {Neighbours{Sites: []Site{{Follow: "/a:80", SiteOptions: login}}}, false},
		"a login by --to":   {Neighbours{Sites: []Site{{To: []string{"http://127.0.0.1:80"}, SiteOptions: login}}}, false},
		"a denial":          {Neighbours{Sites: []Site{{Follow: "/a:80", SiteOptions: SiteOptions{Caddy: []string{"respond /admin* 403"}}}}}, false},
		"another line":      {Neighbours{Sites: []Site{{Follow: "/a:80", SiteOptions: SiteOptions{Caddy: []string{"encode gzip"}}}}}, true},
		"damaged sites":     {Neighbours{damaged: true}, false},
		"before its turn":   {Neighbours{conversion: planned, tasks: []ConversionTask{task}}, true},
		"after its turn":    {Neighbours{conversion: planned, tasks: []ConversionTask{done}}, false},
		"added since":       {Neighbours{conversion: planned}, false},
		"after all of them": {Neighbours{conversion: Conversion{Done: true}}, false},
	} {
		if open := c.n.Callers(s) == nil; open != c.open {
			t.Errorf("%s: everybody may call: %v", name, open)
		}
	}
}
