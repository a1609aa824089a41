package systemd_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
)

const (
	domain    = "colony.test"
	driveName = "files." + domain
)

// world is what a site needs outside its machines: BIND, and Pebble as the certificate authority.
// Both run in the network of the person's machine.
type world struct {
	*fleet
	dir, address string
	key          string // the file with which one may change the zone
	dialer       localcluster.Dialer
	roots        *x509.CertPool
}

func newWorld(f *fleet) *world {
	f.t.Helper()
	w := &world{fleet: f, dialer: localcluster.Dialer{From: f.person}, dir: f.t.TempDir(), address: host(len(f.places))}
	w.key = w.at("key.conf")
	w.startNameServer()
	w.startAuthority()
	return w
}

func (w *world) at(name string) string { return filepath.Join(w.dir, name) }
func (w *world) nameServer() string    { return w.address + ":53" }

func (w *world) put(name, text string) {
	w.t.Helper()
	check(w.t, os.WriteFile(w.at(name), []byte(text), 0o644))
}

func (w *world) await(what string, try func() error) {
	w.t.Helper()
	began := time.Now()
	for err := try(); err != nil; err = try() {
		if time.Since(began) > stepLimit {
			w.t.Fatalf("%s: %v", what, err)
		}
		time.Sleep(500 * time.Millisecond)
	}
}

func (w *world) startNameServer() {
	key, err := exec.Command("tsig-keygen", "colony").Output()
	check(w.t, err)
	w.put("key.conf", string(key))
	w.put("zone", fmt.Sprintf("$TTL 30\n@ SOA ns root 1 60 60 600 1\n@ NS ns\nns A %s\n", w.address))
	w.put("named.conf", fmt.Sprintf(`%s
		options { directory %q; pid-file none; session-keyfile none; recursion no; dnssec-validation no; notify no; listen-on { %s; }; listen-on-v6 { none; }; };
		controls { };
		zone %q { type primary; file "zone"; update-policy { grant colony zonesub A AAAA; }; };`, key, w.dir, w.address, domain))
	w.person.Spawn(w.person.Command(w.t.Context(), "named", "-g", "-c", w.at("named.conf")), w.at("named.log"))
	w.await("the name server", func() error {
		_, err := w.lookUp(w.t.Context(), "ns."+domain)
		return err
	})
}

func (w *world) lookUp(ctx context.Context, name string) ([]string, error) {
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return w.dialer.DialContext(ctx, network, w.nameServer())
	}
	resolver := net.Resolver{PreferGo: true, Dial: dial}
	return resolver.LookupHost(ctx, name+".")
}

func (w *world) startAuthority() {
	run(w.t, "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=pebble",
		"-addext", "subjectAltName=IP:"+w.address, "-keyout", w.at("pebble.key"), "-out", w.at("pebble.crt"))
	w.startPebble("pebble", 14000, 15000)

	own := x509.NewCertPool()
	own.AppendCertsFromPEM([]byte(w.authorityCertificate()))
	client := http.Client{Transport: &http.Transport{DialContext: w.dialer.DialContext, TLSClientConfig: &tls.Config{RootCAs: own}}}
	w.roots = x509.NewCertPool()
	w.await("the authority", func() error {
		answer, err := client.Get("https://" + w.address + ":15000/roots/0")
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		root, err := io.ReadAll(answer.Body)
		if block, _ := pem.Decode(root); err != nil || block == nil {
			return fmt.Errorf("its root is %q: %w", root, err)
		}
		w.roots.AppendCertsFromPEM(root)
		return nil
	})
}

func (w *world) startPebble(name string, port, managementPort int) {
	w.put(name+".json", fmt.Sprintf(`{"pebble": {"listenAddress": "%s:%d", "managementListenAddress": "%[1]s:%[3]d",
		"certificate": %q, "privateKey": %q, "httpPort": 80, "tlsPort": 443}}`, w.address, port, managementPort, w.at("pebble.crt"), w.at("pebble.key")))
	cmd := w.person.Command(w.t.Context(), "pebble", "-config", w.at(name+".json"), "-dnsserver", w.nameServer())
	cmd.Env = append(os.Environ(), "PEBBLE_VA_NOSLEEP=1")
	w.person.Spawn(cmd, w.at(name+".log"))
}

func (w *world) authorityCertificate() string {
	text, err := os.ReadFile(w.at("pebble.crt"))
	check(w.t, err)
	return string(text)
}

// admit makes a machine use this name server and this authority instead of the public ones.
func (w *world) admit(c *container) {
	c.t.Helper()
	c.mustType("umount /etc/resolv.conf || true; rm -f /etc/resolv.conf; echo 127.0.1.1 $(hostname) >>/etc/hosts")
	c.write("/etc/resolv.conf", "nameserver "+w.address+"\n")
	c.write("/etc/pebble.crt", w.authorityCertificate())
	c.write("/etc/honeyant/Caddyfile", fmt.Sprintf("{\n\tacme_ca https://%s:14000/dir\n\tacme_ca_root /etc/pebble.crt\n}\n", w.address))
}

// packWordPress makes of Debian's package an archive like that of wordpress.org.
func (w *world) packWordPress(file string) {
	w.t.Helper()
	w.shell("tar -C /usr/share --dereference --exclude wp-config.php --exclude .htaccess -czf " + file + " wordpress")
}
