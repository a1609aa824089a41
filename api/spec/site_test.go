package spec

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestASiteHasOneName(t *testing.T) {
	for want, spellings := range map[string]string{
		"example.org":             "example.org Example.ORG. https://example.org/ example.org:443 example.org:0443",
		"example.org:8443":        "example.org:8443 https://example.org:8443",
		"http://example.org":      "http://example.org example.org:80 HTTP://example.org:80/",
		"http://example.org:8080": "http://example.org:8080",
		":8080":                   ":8080 http://:8080",
		"[2001:db8::1]":           "[2001:db8::1] [2001:DB8:0::1]:443",
		"*.bücher.example":        "*.Bücher.example",
		"sftp":                    "sftp SFTP",
	} {
		for _, text := range strings.Fields(spellings) {
			if got, err := SiteName(text); got != want || err != nil || SiteKey(text) != SiteKey(want) {
				t.Errorf("%s is %q with the key %s (%v), want %s", text, got, SiteKey(text), err, want)
			}
		}
	}
	for _, text := range []string{"", "a b", "a,b", "a.org/path", "a..org", "{$HOME}", "import", "8080", ":0", ":443", "a:65536", "https://a:80", "http://a:443", "[1.2]", "-a", "a\n", "http://"} {
		if got, err := SiteName(text); err == nil {
			t.Errorf("%q is taken for %s", text, got)
		}
	}
}

// Any member can write the registry, so a gateway trusts no definition.
func TestAGatewayChecksEachDefinition(t *testing.T) {
	for says, s := range map[string]Site{
		"no path from the root":  {Root: "/../etc"},
		"of the colony":          {Dav: "files"},
		"cannot be stored":       {Root: "/{$HOME}"},
		"control characters":     {To: []string{"http://a\n}"}},
		"without {":              {Dav: "/d", Admins: []string{"}"}},
		"say what to serve":      {Root: "/a", PHP: "/b"},
		"added by itself":        {SFTP: "/a"},
		"not an origin":          {To: []string{"unix//run/docker.sock"}},
		"directory and port":     {Follow: "/app"},
		"only off":               {Dav: "/d", Dashboard: "/run/other.sock"},
		"together with --admin":  {Dav: "/d", Terminal: "root"},
		"snapshots and symlinks": {Root: "/a", Expose: []string{"all"}},
	} {
		s.Name = "example.org"
		value, _ := json.Marshal(s)
		if got, err := LoadSite(s.Key(), value, "/srv/colony"); err == nil || !strings.Contains(err.Error(), says) || got.Flags() != "" {
			t.Errorf("%s: %+v, %v", value, got, err)
		}
	}
	for _, value := range []string{`{"name":"a.org","root":"/","only_from":["10.0.0.1"]}`, `{"name":"b.org","root":"/"}`, `{`} {
		if s, err := LoadSite(SiteKey("a.org"), []byte(value), "/srv/colony"); err == nil || s.Name != "a.org" {
			t.Errorf("%s: %+v, %v", value, s, err)
		}
	}
}

func TestEachMachineMapsTheDirectories(t *testing.T) {
	for value, want := range map[string]string{
		`{"name":"a.org","follow":"/my app:8080"}`:      "--follow '/mnt/c/my app:8080'",
		`{"name":"a.org","dav":"/files","s3":"/"}`:      "--dav /mnt/c/files --s3 /mnt/c",
		`{"name":"a.org","to":["http://127.0.0.1:81"]}`: "--to http://127.0.0.1:81",
	} {
		if s, err := LoadSite(SiteKey("a.org"), []byte(value), "/mnt/c"); err != nil || s.Flags() != want {
			t.Errorf("%s: %s, %v", value, s.Flags(), err)
		}
		if _, err := LoadSite(SiteKey("a.org"), []byte(value), ""); (err == nil) != strings.HasPrefix(want, "--to") {
			t.Errorf("%s without a mount: %v", value, err)
		}
	}
}

func TestAnInternationalHostIsOneSite(t *testing.T) {
	for ascii, spellings := range map[string]string{
		"xn--bcher-kva.org":   "bücher.org BÜCHER.org. bu\u0308cher.org https://XN--BCHER-KVA.org/ bücher。org bü\u00adcher.org:443",
		"*.xn--bcher-kva.org": "*.bücher.org *.bu\u0308cher.org",
		"xn--p1b6ci4b4b3a.in": "उदाहरण.in https://उदाहरण.in./",
		"xn--strae-oqa.de":    "straße.de",
		"a_b--c.example.org":  "a_b--c.ｅｘａｍｐｌｅ．org",
	} {
		for _, text := range strings.Fields(spellings) {
			name, err := SiteName(text)
			s := Site{Name: name, Root: "/"}
			if err != nil || s.Check() != nil || s.DNSName() != ascii || SiteID(name) != SiteID(ascii) {
				t.Errorf("%s is %q, in DNS %q: %v, %v", text, name, s.DNSName(), err, s.Check())
			}
			if FindSite([]string{"a.org", ascii + ":8443", ascii}, text) != 2 || FindSite([]string{name}, ascii) != 0 {
				t.Errorf("%s and %s do not find each other", text, ascii)
			}
		}
	}
	for _, text := range []string{"bü cher.org", "bü\u00a0cher.org", "ü｛a｝.org", "\u0308a.org", "\xfc.org", "ü.org/path", "ｉｍｐｏｒｔ"} {
		if got, err := SiteName(text); err == nil {
			t.Errorf("%q is taken for %s", text, got)
		}
	}
}

func TestBothSpellingsOfAnOlderReleaseStay(t *testing.T) {
	names := []string{"bücher.org", "xn--bcher-kva.org"}
	for i, name := range names {
		s, err := LoadSite("sites/"+name, []byte(`{"name":"`+name+`","root":"/"}`), "/srv/colony")
		if err != nil || FindSite(names, name) != i || Respell([]Site{s}, names)[0].Name != name {
			t.Errorf("%s: %+v, %v", name, s, err)
		}
	}
}
