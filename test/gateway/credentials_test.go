package gateway_test

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/gateway/selftest"
	"github.com/honeyant/honeyant/provision/localcluster"
)

func (m member) address() string {
	host, _, _ := net.SplitHostPort(m.Address)
	return host
}

// output runs a program on the machine.
func (m member) output(name string, args ...string) (string, error) {
	out, err := m.Command(m.t.Context(), name, args...).CombinedOutput()
	return string(out), err
}

// visit is the arguments of curl for a URL at the machine's own gateway.
func visit(url string, flags ...string) []string {
	return append([]string{"-s", "--noproxy", "*", "--connect-to", "::127.0.0.1:", "-o", "/dev/null", url}, flags...)
}

// certificate returns what the gateway shows for a name, or "".
func (m member) certificate(name string) string {
	out, _ := m.output("curl", visit("https://"+name+"/", "-k", "-m", "5", "-w", "%{certs}")...)
	return regexp.MustCompile(`(?s)-----BEGIN.*?-----END`).FindString(out)
}

func (m member) hostKey() string {
	out, _ := m.output("ssh-keyscan", "-T", "20", "-t", "ed25519", "-p", "2022", "127.0.0.1")
	return regexp.MustCompile(`AAAA\S+`).FindString(out)
}

// startPebble runs an authority and its name server on m. The name nN.example.org points to the
// machine nN alone. It returns a Caddyfile that uses the authority, and the authority's log.
func startPebble(m member) (caddyfile, log string) {
	t, dir, at := m.t, m.t.TempDir(), m.address()
	certificate, key, err := selftest.SelfSigned(at)
	check(t, err)
	config, _ := json.Marshal(map[string]any{"pebble": map[string]any{
		"listenAddress": at + ":14000", "certificate": dir + "/crt", "privateKey": dir + "/key", "httpPort": 80, "tlsPort": 443}})
	check(t, os.WriteFile(dir+"/crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}), 0o600))
	check(t, os.WriteFile(dir+"/key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
	check(t, os.WriteFile(dir+"/config", config, 0o600))
	m.Spawn(m.Command(t.Context(), "pebble-challtestsrv", "-dns01", "127.0.0.1:8053", "-management", "127.0.0.1:8055",
		"-defaultIPv4", "", "-defaultIPv6", "", "-http01", "", "-https01", "", "-tlsalpn01", ""), dir+"/dns.log")
	pebble := m.Command(t.Context(), "pebble", "-config", dir+"/config", "-dnsserver", "127.0.0.1:8053")
	pebble.Env = append(os.Environ(), "PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0")
	m.Spawn(pebble, dir+"/log")
	m.Colony.Until(time.Minute, "the authority", func() bool {
		_, err := m.output("curl", "-fsk", "--noproxy", "*", "https://"+at+":14000/dir")
		return err == nil
	})
	for _, to := range m.Colony.Machines {
		record := fmt.Sprintf(`{"host":"%s.example.org","addresses":[%q]}`, to.Name, member{to, t}.address())
		m.Colony.Until(time.Minute, "the name server", func() bool {
			_, err := m.output("curl", "-fsk", "--noproxy", "*", "-d", record, "http://127.0.0.1:8055/add-a")
			return err == nil
		})
	}
	return fmt.Sprintf("{\n\tacme_ca https://%s:14000/dir\n\tacme_ca_root %s/crt\n}\n", at, dir), dir + "/log"
}

func TestUsersAndCertificatesOfAColony(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a colony")
	}
	need(t, "curl", "pebble", "pebble-challtestsrv", "ssh-keyscan", "unshare")
	c := localcluster.Start(t, localcluster.Options{Namespaces: true, MountFlags: []string{"--once"}})
	all := []member{{c.Machines[0], t}, {c.Machines[1], t}, {c.Machines[2], t}}
	a, b := all[0], all[1]
	t.Setenv("PATH", filepath.Dir(program)+":"+os.Getenv("PATH"))
	t.Setenv("HONEYANT_GATEWAY_DIR", a.home())
	t.Setenv("HONEYANT_DIR", a.Dir)
	caddyfile, issued := startPebble(a)
	for _, m := range all {
		check(t, os.Mkdir(m.home(), 0o700))
		check(t, os.WriteFile(m.home()+"/Caddyfile", []byte(caddyfile), 0o600))
		m.serve()
	}
	t.Cleanup(func() {
		for _, m := range all {
			if log, _ := os.ReadFile(m.Log + ".gateway"); t.Failed() {
				t.Logf("%s:\n%s", m.Name, log)
			}
		}
	})
	files, www, own := a.Mount+"/files", a.Mount+"/www", a.home()+"/users"
	check(t, os.Mkdir(www, 0o755))
	check(t, os.Mkdir(files, 0o755))
	check(t, os.WriteFile(files+"/large", make([]byte, 24<<20), 0o644))

	// Each challenge reaches only one gateway, whichever has ordered.
	names := []string{"n1.example.org", "n2.example.org", "n3.example.org"}
	a.says(0, "n1, n2 and n3", append([]string{"site", "add", "--root", www}, names...)...)
	served := map[string]string{}
	for _, name := range names {
		c.Until(time.Minute, "one certificate for "+name, func() bool {
			got := a.certificate(name)
			served[name] = got
			return got != "" && b.certificate(name) == got && all[2].certificate(name) == got
		})
	}
	log, _ := os.ReadFile(issued)
	if count := strings.Count(string(log), "Issued certificate"); count != len(names) {
		t.Errorf("%d certificates for %d names:\n%s", count, len(names), log)
	}

	// A drive of one machine moves into the colony, and its visitors notice nothing.
	out, err := a.output(a.Program, "gateway", "add", "--config", a.home()+"/Caddyfile", "--site", "drive.example.org", "--internal",
		"--dav", files, "--sftp", files, "--users", own, "--user", "otto")
	password := regexp.MustCompile(`  (\w{5}(?:-\w{5}){3})  `)
	if err != nil || !password.MatchString(out) {
		t.Fatal(err, out)
	}
	otto, hostKey := "otto:"+password.FindStringSubmatch(out)[1], a.hostKey()
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	if out, err := a.output(a.Program, "gateway", "key", "otto", "--remove", "none"); err == nil || !strings.Contains(out, "--users "+own) {
		t.Errorf("a command does not name the users file in use: %v, %s", err, out)
	}
	a.says(0, "n1, n2 and n3", "site", "import", "--config", a.home()+"/Caddyfile")
	a.says(2, "DNS challenge", "site", "add", "--root", www, "*.example.org")
	a.says(0, "n1, n2 and n3", "site", "add", "--root", www, "*.example.org", "--internal")
	if b.certificate(names[0]) != served[names[0]] {
		t.Error("a wildcard has replaced the certificate of a site below it")
	}
	a.OK("site", "rm", "*.example.org")
	drive := func(login string, flags ...string) []string {
		return visit("https://drive.example.org/large", append(flags, "-u", login, "--cacert", a.home()+"/caddy/pki/authorities/local/root.crt", "-w", "%{http_code}")...)
	}
	answers := func(login, want string) {
		t.Helper()
		for _, m := range all {
			c.Until(20*time.Second, fmt.Sprint(want, " for ", login, " on ", m.Name), func() bool {
				got, _ := m.output("curl", drive(login, "-I")...)
				return got == want
			})
		}
	}
	answers(otto, "200")
	for _, m := range all {
		if got := m.hostKey(); got != hostKey || got == "" {
			t.Errorf("%s has the host key %q, not %q", m.Name, got, hostKey)
		}
	}

	// As in the browser's terminal, the machine's files are read-only.
	out, err = b.output("unshare", "-m", "sh", "-ec", `mount --bind -o ro "$1" "$1"; mount --bind -o ro /etc /etc; "$0" user add anna --dir "$1"`, b.Program, b.Dir)
	if err != nil || !password.MatchString(out) {
		t.Fatal(err, out)
	}
	anna := "anna:" + password.FindStringSubmatch(out)[1]
	answers(anna, "200")

	download := b.Spawn(b.Command(t.Context(), "curl", drive(otto, "--limit-rate", "100K")...), b.Log+".download")
	c.Until(time.Minute, "the download", func() bool {
		out, _ := b.output(program, "ps", "--json", "--control", b.home())
		return strings.Contains(out, "/large")
	})
	a.says(0, "Removed otto", "user", "rm", "otto")
	answers(otto, "401")
	c.Until(20*time.Second, "the end of the download", func() bool {
		out, err := b.output(program, "ps", "--json", "--control", b.home())
		return err == nil && !strings.Contains(out, "/large")
	})
	download.Signal(syscall.SIGTERM) // it still reads what the kernel holds
	b.says(0, "only their folders", "user", "folder", "anna", b.Mount+"/files/anna")
	answers(anna, "404")
	a.says(0, "anna password "+files+"/anna", "user", "ls")

	// One gateway starts alone.
	for _, m := range all {
		m.Kill()
	}
	b.launch()
	c.Until(time.Minute, "a gateway without the colony", func() bool {
		got, _ := b.output("curl", drive(otto, "-I", "-m", "20")...)
		return got == "401" && b.certificate(names[0]) == served[names[0]] && b.hostKey() == hostKey
	})
}

// A reload or a crash can come between the two files of the account at the authority.
func TestHalfAnAccountOnAMachineOfAColony(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a colony")
	}
	need(t, "curl", "pebble", "pebble-challtestsrv")
	c := localcluster.Start(t, localcluster.Options{Namespaces: true, MountFlags: []string{"--once"}})
	m := member{c.Machines[0], t}
	caddyfile, _ := startPebble(m)
	account := m.home() + "/caddy/acme/" + m.address() + "-14000-dir/users/default"
	check(t, os.MkdirAll(account, 0o700))
	check(t, os.WriteFile(account+"/default.json", []byte(`{"status":"valid"}`), 0o600))
	check(t, os.WriteFile(m.home()+"/Caddyfile", []byte(caddyfile+"n1.example.org {\n\trespond honey\n}\n"), 0o600))
	m.launch()
	c.Until(time.Minute, "a certificate", func() bool { return m.certificate("n1.example.org") != "" })
	if _, err := os.Stat(account + "/default.key"); err != nil {
		t.Errorf("the account is not whole: %v", err)
	}
}
