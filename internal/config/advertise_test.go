package config_test

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/internal/config"
)

func TestAnAddressMustFitInAHeartbeat(t *testing.T) {
	longest := strings.Repeat("h", 295) + ":7000"
	for _, key := range []string{"listen", "advertise"} {
		if _, err := config.Parse(t.TempDir(), key+" = '"+longest+"'"); err != nil {
			t.Error(err)
		}
		if _, err := config.Parse(t.TempDir(), key+" = 'h"+longest+"'"); err == nil || !strings.Contains(err.Error(), "at most 300") {
			t.Errorf("%s: %v", key, err)
		}
	}
}

func TestTheFileTakesWhatTheFlagTakes(t *testing.T) {
	for text, want := range map[string]string{
		"198.51.100.7": "198.51.100.7:7000", "ant.example": "ant.example:7000", "2001:db8::1": "[2001:db8::1]:7000",
		"https://ant.example:9/": "ant.example:9", "NAT": "nat", "": "",
	} {
		c, err := config.Parse(t.TempDir(), "listen = ':7000'\nadvertise = '"+text+"'")
		if err != nil || c.Advertise != want {
			t.Errorf("%q: %+v, %v", text, c, err)
		}
	}
	for text, says := range map[string]string{"seen": "only honeyant join", "0.0.0.0": "cannot connect", "7268": "not an address"} {
		if _, err := config.Parse(t.TempDir(), "advertise = '"+text+"'"); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestAPrivateAddressTowardsAPublicOneSeemsBehindNAT(t *testing.T) {
	for _, one := range []struct {
		listen, advertise, peer string
		want                    bool
	}{
		{"192.168.1.5:7268", "", "203.0.113.5", true},
		{"100.64.1.5:7268", "", "203.0.113.5:7268", true},
		{"192.168.1.5:7268", "nat", "203.0.113.5", false},
		{"192.168.1.5:7268", "", "10.0.0.1", false},
		{"192.168.1.5:7268", "", "127.0.0.1", false},
		{"198.51.100.7:7268", "", "203.0.113.5", false},
	} {
		c := config.Default()
		c.Listen, c.Advertise = one.listen, one.advertise
		if got := c.SeemsBehindNAT(t.Context(), one.peer); got != one.want {
			t.Errorf("%+v: %t", one, got)
		}
	}
}
