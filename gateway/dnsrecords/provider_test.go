package dnsrecords

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/libdns/libdns"
	"github.com/miekg/dns"

	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/host/socket"
)

const madeUpKey = "bWFkZSB1cCBmb3IgdGhpcyB0ZXN0LCBhbmQgbm90aGluZyBlbHNl"

// byHand is what both providers have at the start, in example.test.
var byHand = [][3]string{{"mixed", "A", "192.0.2.1"}, {"old", "A", "198.51.100.9"}, {"alias", "CNAME", "old.example.test."}, {"*.wild", "A", "192.0.2.1"}}

// editAll takes a provider through a gateway's arrival, a failure and a departure.
func editAll(t *testing.T, open func() (provider, error)) {
	t.Helper()
	e := &editor{registry: registrytest.New(), open: open, log: slog.New(slog.DiscardHandler), names: map[string]*nameState{}}
	six := netip.MustParseAddr("2001:db8::3")
	all, rest := []netip.Addr{address(0), address(1), six}, []netip.Addr{address(1)}
	const ours = "192.0.2.2"
	want := map[string]string{
		"example.test": ours, "a.b.example.test": ours, "*.s3.example.test": ours, "a.wild.example.test": ours,
		"mixed.example.test": "192.0.2.1 " + ours, "old.example.test": "198.51.100.9", "alias.example.test": "", "other.test": "",
	}
	for _, best := range [][]netip.Addr{all, rest} {
		verdicts := map[string]recordPlan{}
		for name := range want {
			verdicts[name] = recordPlan{best: best, add: best, keep: best, gateways: slices.Concat(all[:2], best)}
		}
		for len(e.dueNames(verdicts)) > 0 {
			err := e.pass(t.Context(), verdicts)
			if r := e.report(spec.DNSProvider{}); err != nil || r.Problem != nil {
				t.Fatal(err, r.Problem)
			}
		}
		p, _ := open()
		if l, err := p.lookup(t.Context(), "example.test"); !slices.Equal(texts(l.addresses), texts(best)) {
			t.Errorf("%v, want %v: %v", l, best, err)
		}
	}
	p, _ := open()
	for name, addresses := range want {
		l, err := p.lookup(t.Context(), name)
		if got := strings.Join(texts(l.addresses), " "); got != addresses || err != nil {
			t.Errorf("%s has %q, want %q: %v", name, got, addresses, err)
		}
		if note := e.names[name].shown.Note; (note == nil) != (addresses == ours) {
			t.Errorf("the note on %s: %v", name, note)
		}
	}
}

// startBIND serves example.test, which the key may update, and fixed.test.
func startBIND(t *testing.T) spec.DNSProvider {
	t.Helper()
	program, err := exec.LookPath("/usr/sbin/named")
	if err != nil {
		t.Skip("needs bind9")
	}
	dir, server := t.TempDir(), socket.FreeAddressFor(t, "127.0.0.1")
	_, port, _ := net.SplitHostPort(server)
	zone := "$TTL 60\n@ SOA ns.invalid. root.invalid. 1 60 60 60 60\n@ NS ns.invalid.\n"
	for _, r := range byHand {
		zone += strings.Join(r[:], " ") + "\n"
	}
	conf := fmt.Sprintf(`options { directory "%s"; listen-on port %s { 127.0.0.1; }; listen-on-v6 { none; }; pid-file none; session-keyfile none;
	recursion no; notify no; dnssec-validation no; allow-transfer { none; }; };
controls { };
key colony { algorithm hmac-sha256; secret "%s"; };
zone example.test { type primary; file "zone"; update-policy { grant colony zonesub A AAAA; }; };
zone fixed.test { type primary; file "fixed"; };`, dir, port, madeUpKey)
	for name, text := range map[string]string{"zone": zone, "fixed": zone, "conf": conf} {
		if err := os.WriteFile(dir+"/"+name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	named := exec.Command(program, "-f", "-n", "1", "-L", dir+"/log", "-c", dir+"/conf")
	if err := named.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		named.Process.Kill()
		named.Wait()
	})
	p := spec.DNSProvider{Kind: spec.RFC2136, Server: server, KeyName: "Colony", Algorithm: "hmac-sha256", Secret: madeUpKey}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		text, _ := os.ReadFile(dir + "/log")
		if strings.Contains(string(text), " running\n") {
			return p
		}
		if time.Now().After(deadline) {
			t.Fatalf("named does not start:\n%s", text)
		}
	}
}

func TestRFC2136WithBIND(t *testing.T) {
	p := startBIND(t)
	editAll(t, func() (provider, error) { return newProvider(p, nil) })

	wrong, unknown := p, p
	wrong.Secret, unknown.KeyName = "d3Jvbmc=", "nobody"
	for _, bad := range []spec.DNSProvider{wrong, unknown} {
		if err := (&rfc2136{bad}).check(t.Context()); err == nil || !strings.Contains(err.Error(), "does not accept the key") {
			t.Errorf("a wrong key: %v", err)
		}
	}
	_, err := (&rfc2136{p}).AppendRecords(t.Context(), "fixed.test", []libdns.Record{libdns.Address{Name: "@", IP: address(0)}})
	if err == nil || !strings.Contains(err.Error(), "REFUSED") {
		t.Errorf("a zone without updates: %v", err)
	}

	t.Setenv(resolverVariable, p.Server)
	r := newResolver()
	for name, want := range map[string][]string{"alias.example.test": {"198.51.100.9"}, "*.s3.example.test": {"192.0.2.2"}, "none.example.test": {}, "refused.test": nil} {
		sites := []spec.SiteReport{{Name: name + ":8443"}, {Name: "sftp"}, {Name: "10.0.0.1"}}
		r.fill(sites)
		r.note(name, r.lookup(t.Context(), name))
		r.fill(sites)
		if sites[0].Resolved != (want != nil) || !slices.Equal(sites[0].PointsTo, want) || len(r.answers) != 1 {
			t.Errorf("%s: %+v, want %v", name, sites[0], want)
		}
	}
}

type mockRecord struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Type    string `json:"type"`
	Content string `json:"content"`
	TTL     int    `json:"ttl"`
	Proxied bool   `json:"proxied"`
}

// cloudflareMock has the zone example.test, in pages of two records. It opens no connection.
type cloudflareMock struct {
	records []mockRecord
	made    int
	room    int // for records; 0: any number
}

func (c *cloudflareMock) add(r mockRecord) mockRecord {
	c.made++
	r.ID, r.Name = strconv.Itoa(c.made), strings.ToLower(r.Name)
	c.records = append(c.records, r)
	return r
}

func (c *cloudflareMock) RoundTrip(r *http.Request) (*http.Response, error) {
	w, reply, query := httptest.NewRecorder(), map[string]any{}, r.URL.Query()
	wants := func(key, value string) bool { return !query.Has(key) || query.Get(key) == value }
	switch id, one := strings.CutPrefix(r.URL.Path, "/client/v4/zones/z/dns_records/"); {
	case r.Header.Get("Authorization") != "Bearer "+madeUpKey:
		w.WriteHeader(http.StatusForbidden)
		reply["errors"] = []any{map[string]any{"message": "Invalid access token"}}
	case r.URL.Path == "/client/v4/zones":
		if wants("name", "example.test") {
			reply["result"] = []any{map[string]string{"id": "z", "name": "example.test"}}
		}
	case r.Method == http.MethodDelete && one:
		c.records = slices.DeleteFunc(c.records, func(r mockRecord) bool { return r.ID == id })
		reply["result"] = map[string]string{"id": id}
	case r.Method == http.MethodPost && c.room > 0 && len(c.records) >= c.room:
		w.WriteHeader(http.StatusBadRequest)
		reply["errors"] = []any{map[string]any{"message": "Record quota exceeded."}}
	case r.Method == http.MethodPost:
		var record mockRecord
		if err := json.NewDecoder(r.Body).Decode(&record); err != nil || record.TTL < 60 && !record.Proxied {
			return nil, fmt.Errorf("%+v: %v", record, err)
		}
		reply["result"] = c.add(record)
	default:
		found := slices.DeleteFunc(slices.Clone(c.records), func(r mockRecord) bool {
			return !wants("name", r.Name) || !wants("type", r.Type) || !wants("content.exact", r.Content)
		})
		page, _ := strconv.Atoi(query.Get("page"))
		from := 2 * max(page-1, 0)
		reply["result"], reply["result_info"] = found[from:min(from+2, len(found))], map[string]int{"per_page": 2, "total_count": len(found)}
	}
	err := json.NewEncoder(w).Encode(reply)
	return w.Result(), err
}

func TestCloudflareWithAMock(t *testing.T) {
	mock := &cloudflareMock{}
	for _, r := range byHand {
		mock.add(mockRecord{Name: r[0] + ".example.test", Type: r[1], Content: r[2]})
	}
	open := func(token string) (provider, error) {
		return newProvider(spec.DNSProvider{Kind: spec.Cloudflare, Secret: token}, &http.Client{Transport: mock})
	}
	editAll(t, func() (provider, error) { return open(madeUpKey) })
	p, _ := open("wrong")
	if err := p.check(t.Context()); err == nil || !strings.Contains(err.Error(), "Invalid access token") {
		t.Errorf("a wrong token: %v", err)
	}
}

func TestOnlyAnAnswerCounts(t *testing.T) {
	start := func(begin func(*httptest.Server)) string {
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a probe has reached the site") }))
		s.Config.ErrorLog = log.New(io.Discard, "", 0)
		begin(s)
		t.Cleanup(s.Close)
		return s.Listener.Addr().String()
	}
	uncertified := func(s *httptest.Server) {
		s.TLS = &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return nil, io.EOF }}
		s.StartTLS()
	}
	hangs := start(func(*httptest.Server) {})
	for _, c := range []struct {
		name, address string
		want          bool
	}{
		{site, start((*httptest.Server).StartTLS), true}, {site, start(uncertified), true}, {"http://" + site, start((*httptest.Server).Start), true},
		{site, hangs, false}, {"http://" + site, hangs, false}, {site, socket.FreeAddressFor(t, "127.0.0.1"), false},
	} {
		limit := probeDeadline
		if !c.want {
			limit = 50 * time.Millisecond
		}
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		if got := probe(ctx, netip.MustParseAddrPort(c.address), spec.Site{Name: c.name}); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
		cancel()
	}
}

func TestAFullZoneBehindCloudflaresProxy(t *testing.T) {
	mock := &cloudflareMock{room: 3}
	mock.add(mockRecord{Name: site, Type: "NAPTR", Content: `100 10 "S" "SIP+D2U" "" .`})
	e := &editor{registry: registrytest.New(), log: slog.New(slog.DiscardHandler), names: map[string]*nameState{}}
	e.open = func() (provider, error) {
		return newProvider(spec.DNSProvider{Kind: spec.Cloudflare, Secret: madeUpKey}, &http.Client{Transport: mock})
	}
	all := []netip.Addr{address(0), address(1), address(2), address(3)}
	for dead, want := range []string{"[192.0.2.1 false 192.0.2.2 false]", "[192.0.2.2 true 192.0.2.3 true]"} {
		best := all[dead:]
		err := e.pass(t.Context(), map[string]recordPlan{site: {best: best, add: best, keep: best, gateways: all}})
		var got []any
		for i, r := range mock.records[1:] {
			got = append(got, r.Content, r.Proxied)
			mock.records[i+1].Proxied = true
		}
		if p := e.report(spec.DNSProvider{}).Problem; err != nil || fmt.Sprint(got) != want || !strings.Contains(fmt.Sprint(p), "quota") {
			t.Errorf("%v, want %s: %v, %v", got, want, err, p)
		}
	}
}

const knotConf = `server:
  rundir: %[1]s
  listen: %[2]s
database:
  storage: %[1]s
key:
  - id: colony
    algorithm: hmac-sha256
    secret: %[3]s
acl:
  - id: colony
    key: colony
    action: update
zone:
  - domain: example.test
    file: %[1]s/zone
    acl: colony
`

func TestRFC2136WithKnot(t *testing.T) {
	program, err := exec.LookPath("/usr/sbin/knotd")
	if err != nil {
		t.Skip("needs knot")
	}
	dir, server := t.TempDir(), socket.FreeAddressFor(t, "127.0.0.1")
	zone := "$TTL 60\n@ SOA ns.invalid. root.invalid. 1 60 60 60 60\n@ NS ns.invalid.\n"
	for _, r := range byHand {
		zone += strings.Join(r[:], " ") + "\n"
	}
	for name, text := range map[string]string{"zone": zone, "conf": fmt.Sprintf(knotConf, dir, strings.Replace(server, ":", "@", 1), madeUpKey)} {
		if err := os.WriteFile(dir+"/"+name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	knot := exec.CommandContext(t.Context(), program, "-c", dir+"/conf")
	knot.Stderr = t.Output()
	if err := knot.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { knot.Wait() })
	p := &rfc2136{spec.DNSProvider{Server: server, KeyName: "colony", Algorithm: "hmac-sha256", Secret: madeUpKey}}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		found, err := p.zoneOf(t.Context(), site)
		if found != "" {
			break
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
	editAll(t, func() (provider, error) { return p, nil })
	p.Secret = "d3Jvbmc="
	if err := p.check(t.Context(), "other.test", site); !strings.Contains(fmt.Sprint(err), "does not accept the key") {
		t.Errorf("a wrong key: %v", err)
	}
}

// The server is both: a resolver that remembers the name as missing, and the zone's own.
func TestTheZoneOverrulesARememberedAbsence(t *testing.T) {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	known := map[bool][]string{true: {"example.test. NS ns.example.test.", "ns.example.test. A 127.0.0.1", "moved.example.test. A 192.0.2.9"},
		false: {site + ". A 192.0.2.1", "moved.example.test. A 192.0.2.1", "alias.example.test. CNAME " + site + "."}}
	go dns.ActivateAndServe(nil, conn, dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		answer := new(dns.Msg).SetReply(q)
		answer.RecursionAvailable, answer.Authoritative = true, !q.RecursionDesired
		for _, text := range known[q.RecursionDesired] {
			if r, _ := dns.NewRR(text); r.Header().Name == q.Question[0].Name && (r.Header().Rrtype == q.Question[0].Qtype || r.Header().Rrtype == dns.TypeCNAME) {
				answer.Answer = append(answer.Answer, r)
			}
		}
		w.WriteMsg(answer)
	}))
	t.Setenv(resolverVariable, conn.LocalAddr().String())
	r := newResolver()
	_, r.zonePort, _ = net.SplitHostPort(conn.LocalAddr().String())
	for name, want := range map[string]string{site: "[192.0.2.1]", "alias.example.test": "[192.0.2.1]", "none.example.test": "[]"} {
		if got := r.lookup(t.Context(), name); got == nil || fmt.Sprint(got) != want {
			t.Errorf("%s: %#v", name, got)
		}
	}
	for name, want := range map[string]string{site: "[192.0.2.1]", "moved.example.test": "[192.0.2.1]", "none.example.test": "[]"} {
		if got, known := r.lookupFresh(t.Context(), name); !known || fmt.Sprint(got) != want {
			t.Errorf("an order for %s sees %q, known: %t", name, got, known)
		}
	}
}
