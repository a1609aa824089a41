package server

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
)

func TestOneBadSiteAmongAThousand(t *testing.T) {
	var all []colonySite
	for i := range 1000 {
		all = append(all, colonySite{entry: registry.Entry{Key: fmt.Sprintf("%03d", i), Value: []byte("good")}})
	}
	base, bad := all[700:701:701], all[700]
	bad.entry.Value = []byte("bad")
	tries, refused := 0, []string{}
	served := admit(base, merged(all, []colonySite{bad}), func(sites []colonySite) error {
		tries++
		if _, ok := byKey(sites)["700"]; !ok {
			t.Fatal("a site that was served is left out of a load")
		}
		if slices.ContainsFunc(sites, bad.same) {
			return errors.New("no")
		}
		return nil
	}, func(s colonySite, _ error) { refused = append(refused, s.entry.Key) })
	if !slices.EqualFunc(served, all, colonySite.same) || !slices.Equal(refused, []string{"700"}) || tries > 21 {
		t.Errorf("%d sites are served and %v refused, after %d tries", len(served), refused, tries)
	}
}

func TestAStaticSiteKeepsFoldersClosedWithoutItsDrive(t *testing.T) {
	f := &follower{monitor: new(monitor), d: &Daemon{Options: Options{Log: slog.New(slog.DiscardHandler)}}, dir: t.TempDir(), registry: registrytest.New()}
	f.listed.Store(&siteList{Mount: "/srv/colony"})
	p := &parts{ctx: t.Context(), f: f}
	defer p.close()
	const adapted = `{"apps":{"http":{"servers":{"s":{"listen":[":8080"],"routes":[{"handle":[{"handler":"file_server"}]}]}}}}}`
	for drive, want := range map[string]int{"/www": 1, "/www/home": 1, "/": 1, "/www2": 0} {
		f.wanted = f.resolve(siteList{Mount: "/srv/colony", Entries: []registry.Entry{
			{Key: spec.SiteKey(":8080"), Value: []byte(`{"name":":8080","root":"/www"}`)},
			{Key: spec.SiteKey(":8081"), Value: fmt.Appendf(nil, `{"name":":8081","dav":%q}`, drive)}}})
		text, err := p.configure([]byte(adapted), f.wanted[:1])
		if err == nil {
			text, err = finish(text, time.Second)
		}
		if err != nil {
			t.Fatal(err)
		}
		config := string(text)
		if strings.Count(config, `"`+filesHandler+`"`) != 1 || strings.Count(config, usersFileIn(f.dir)) != want {
			t.Errorf("beside a drive in %s: %s", drive, config)
		}
	}
}

func TestAddressesForVisitors(t *testing.T) {
	for _, test := range []struct{ advertised, local, want string }{
		{"10.0.0.2", "127.0.0.1 172.17.0.1 10.0.0.2 203.0.113.5 203.0.113.6 fe80::1 2001:db8::5", "203.0.113.5 2001:db8::5"},
		{"203.0.113.9", "127.0.0.1 10.0.0.2", "203.0.113.9"},
		{"100.100.1.1", "100.100.1.1 fd7a::1 203.0.113.5", "203.0.113.5"},
		{"192.168.1.5", "127.0.0.1 172.17.0.1 192.168.1.5", "192.168.1.5"},
		{"192.168.1.5", "192.168.1.5 2001:db8::5", "192.168.1.5 2001:db8::5"},
		{"2001:db8::5", "172.17.0.1 2001:db8::5", "2001:db8::5"},
		{"nat", "127.0.0.1 ::1", ""},
	} {
		advertised, _ := netip.ParseAddr(test.advertised)
		var local []netip.Addr
		for _, text := range strings.Fields(test.local) {
			local = append(local, netip.MustParseAddr(text))
		}
		if got := strings.Join(chooseAddresses(advertised, local), " "); got != test.want {
			t.Errorf("%+v: %s", test, got)
		}
	}
}

func TestASiteWithoutItsDirectoryNamesRestore(t *testing.T) {
	dir := t.TempDir() + "/www"
	_, err := target{add: Addition{Root: dir}}.probe(t.Context(), "", true)
	p := problemOf(err)
	if p == nil || !strings.HasSuffix(p.Do, "honeyant restore "+dir) {
		t.Errorf("%+v", p)
	}
}

func TestANotedAddressComesFirst(t *testing.T) {
	dir := t.TempDir()
	err := os.WriteFile(dir+"/"+spec.AddressFile, []byte("203.0.113.7\r\n"), 0o600)
	if got := publicAddresses(dir); err != nil || slices.Index(got, "203.0.113.7") != 0 {
		t.Error(got, err)
	}
}
