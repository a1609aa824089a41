package gateway_test

import (
	"crypto/tls"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

func TestAWildcardChangesNoOtherCertificate(t *testing.T) {
	_, plain, _ := net.SplitHostPort(free(t))
	secure, _ := port(t)
	nobody := "https://" + free(t) + "/directory"
	f := newFollower(t, "{\n\thttp_port "+plain+"\n\tacme_ca "+nobody+"\n}\nown.example.org"+secure+" {\n\ttls internal\n}\nown-public.example.org"+secure+" {\n}\n")
	site := func(label string, internal bool) spec.Site {
		return spec.Site{Name: label + ".example.org" + secure, To: origin(t, label), Internal: internal}
	}
	f.put(site("inner", true))
	if r := f.put(site("*", false)); !r.Refused || !strings.Contains(r.Problem.Text, "DNS challenge") {
		t.Errorf("a wildcard that gets no certificate: %+v", r)
	}
	if r := f.put(site("*", true)); r.Refused {
		t.Fatal(r.Problem)
	}
	f.put(site("public", false))
	f.kill() // so that nothing comes from Caddy's cache
	f.launch()
	for label, want := range map[string]string{"own": "own.example.org Caddy", "inner": "inner.example.org Honeyant", "any": "*.example.org Honeyant"} {
		eventually(t, want, time.Minute, func() bool {
			c, err := tls.Dial("tcp", "127.0.0.1"+secure, &tls.Config{ServerName: label + ".example.org", InsecureSkipVerify: true})
			if err != nil {
				return false
			}
			defer c.Close()
			leaf := c.ConnectionState().PeerCertificates[0]
			return strings.HasPrefix(leaf.DNSNames[0]+" "+leaf.Issuer.CommonName, want)
		})
	}
	// The killed gateway may have held the locks of the name and of the account, for 30 s each.
	const orderDeadline = 2 * time.Minute
	for _, label := range []string{"public.", "own-public."} {
		eventually(t, "an order for "+label, orderDeadline, func() bool {
			return slices.ContainsFunc(f.report.Load().Sites, func(r spec.SiteReport) bool {
				return strings.HasPrefix(r.Name, label) && strings.Contains(r.CertificateError, nobody) && r.CertificateUntil.IsZero()
			})
		})
	}
}
