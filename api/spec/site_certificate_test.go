package spec

import (
	"strings"
	"testing"
)

func TestANameMustBeAbleToGetACertificate(t *testing.T) {
	long := strings.Repeat("a", maxLabel)
	for _, c := range []struct {
		public, internal bool
		names            []string
	}{
		{true, true, []string{"example.org", "1.example.org:8443", "bücher.org", "*.example.org", long + ".org", "10.0.0.1", "[2001:db8::1]",
			"localhost", "my_nas.local", "http://my_shop.example.org", "http://shop", ":8080", SFTP}},
		{false, true, []string{"my_shop.example.org", "shop._x.org:8443", "shop-.example.org", "shop"}},
		{false, false, []string{long + "a.org", strings.Repeat(long+".", 4) + "org", strings.Repeat("ü", 60) + ".org", "10.0.0.256", "10.0.1"}},
	} {
		for _, name := range c.names {
			for internal, want := range map[bool]bool{false: c.public, true: c.internal} {
				if err := (Site{Name: name, Internal: internal}).CheckCertifiable(); (err == nil) != want {
					t.Errorf("%s, internal %t: %v", name, internal, err)
				}
			}
		}
	}
	if _, err := LoadSite("sites/my_shop.example.org", []byte(`{"name":"my_shop.example.org","root":"/www"}`), "/srv/colony"); err != nil {
		t.Errorf("a stored site does not open: %v", err)
	}
}
