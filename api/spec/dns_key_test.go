package spec

import (
	"fmt"
	"strings"
	"testing"
)

func TestKeysOfDNSProviders(t *testing.T) {
	const secret = "bWFkZSB1cA=="
	file := "key \"colony.\" {\r\n\talgorithm HMAC-SHA256;\r\n\tsecret \"" + secret + "\";\r\n};"
	for text, want := range map[string]string{
		file: "", "hmac-sha256:colony.:" + secret: "", "# hmac-sha256:colony.:" + secret + "\nkey:\n  - id: colony.\n    secret: " + secret: "",
		"": "no TSIG key", secret: "no TSIG key", file + "\n" + file: "several", "hmac-md5:a:" + secret: "algorithm", "hmac-sha256:a:" + secret[1:]: "base64",
	} {
		p := DNSProvider{Kind: RFC2136}
		err := p.ParseKey(text)
		right := p == DNSProvider{Kind: p.Kind, Algorithm: "hmac-sha256", KeyName: "colony.", Secret: secret}
		if want == "" && (err != nil || !right) || !strings.Contains(fmt.Sprint(err), want) || strings.Contains(fmt.Sprint(err), secret[1:]) {
			t.Errorf("%q: %+v, %v", text, p, err)
		}
	}
	if (&DNSProvider{Kind: Cloudflare}).ParseKey(file) == nil {
		t.Error("a key file is taken for a token")
	}
	for text, want := range map[string]string{"ns.test": "ns.test:53", "2001:db8::1": "[2001:db8::1]:53", "[::1]:54": "[::1]:54", "": "", "a:0": "", "dns://a": ""} {
		if got, _ := ParseNameServer(text); got != want {
			t.Errorf("--server %q gives %q", text, got)
		}
	}
}
