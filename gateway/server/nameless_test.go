package server

import (
	"bytes"
	"strings"
	"testing"
)

func TestOnlyAnHTTPSPortWithPHPGetsADefaultName(t *testing.T) {
	for site, want := range map[string]string{
		"bücher.test": "xn--bcher-kva.test", "a.test:8443": "a.test", "https://a.test:8443": "a.test",
		"http://a.test": "", "a.test:80": "", "http://a.test:8080": "", ":8080": "",
	} {
		proxy, _, err := Source{Site: []string{site}, To: []string{"http://b"}}.read()
		if err != nil {
			t.Fatal(err)
		}
		// The directive php can be registered only once in a process.
		for handler, want := range map[string]string{"honeyant_php": want, "file_server": ""} {
			config, err := finish(bytes.ReplaceAll(proxy, []byte("reverse_proxy"), []byte(handler)), 0)
			_, got, _ := strings.Cut(string(config), `"default_sni":"`)
			got, _, _ = strings.Cut(got, `"`)
			if err != nil || got != want {
				t.Errorf("%s with %s has the default name %q: %v", site, handler, got, err)
			}
		}
	}
}
