package gateway_test

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
)

const namedConf = `options { directory "%s"; listen-on port 5300 { any; }; listen-on-v6 { none; }; pid-file none; session-keyfile none;
	recursion no; notify no; dnssec-validation no; };
controls { };
%s
zone example.test { type primary; file "zone"; update-policy { grant colony zonesub A AAAA; }; };
`

func TestRecordsFollowTheGateways(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a colony")
	}
	need(t, "named", "dig")
	c := localcluster.Start(t, localcluster.Options{Namespaces: true, MountFlags: []string{"--once"}})
	a := member{c.Machines[0], t}
	host, _, _ := net.SplitHostPort(a.Address)
	const key = "key \"colony\" {\n\talgorithm hmac-sha256;\n\tsecret \"bWFkZSB1cCBmb3IgdGhpcyB0ZXN0\";\n};\n"
	dir, server := t.TempDir(), net.JoinHostPort(host, "5300")
	check(t, os.WriteFile(dir+"/conf", fmt.Appendf(nil, namedConf, dir, key), 0o644))
	check(t, os.WriteFile(dir+"/zone", []byte("$TTL 60\n@ SOA ns.invalid. root.invalid. 1 60 60 60 60\n@ NS ns.invalid.\n"), 0o644))
	a.Spawn(a.Command(t.Context(), "named", "-g", "-n", "1", "-c", dir+"/conf"), a.Log+".named")
	t.Setenv("HONEYANT_RESOLVER", server)
	var addresses []string
	var gateways []*os.Process
	for _, machine := range c.Machines {
		address, _, _ := net.SplitHostPort(machine.Address)
		addresses = append(addresses, address)
		gateways = append(gateways, member{machine, t}.serve())
	}
	pointsTo := func(limit time.Duration, want []string) {
		t.Helper()
		began := time.Now()
		c.Until(limit, fmt.Sprint("the records ", want), func() bool {
			out, _ := a.Command(t.Context(), "dig", "+short", "-p", "5300", "@"+host, "www.example.test").Output()
			return slices.Equal(slices.Sorted(strings.FieldsSeq(string(out))), want)
		})
		t.Logf("%v after %v", want, time.Since(began))
	}
	giveKey := func(key string) (string, error) {
		cmd := a.Command(t.Context(), a.Program, "--dir", a.Dir, "site", "dns", "rfc2136", "--server", server)
		cmd.Stdin = strings.NewReader(key)
		out, err := cmd.CombinedOutput()
		t.Logf("%s", out)
		return strings.Join(strings.Fields(string(out)), " "), err
	}

	a.says(0, "IN A "+addresses[2], "site", "add", "http://www.example.test:8080", "--root", a.Mount)
	if out, err := giveKey(strings.Replace(key, "bWFk", "bGFk", 1)); err == nil || !strings.Contains(out, "does not accept the key") {
		t.Errorf("a wrong key: %v", err)
	}
	a.says(0, "has no record for", "site", "ls")
	if _, err := giveKey(key); err != nil {
		t.Fatal(err)
	}
	pointsTo(time.Minute, addresses)
	c.Until(time.Minute, "a name that is right", func() bool { return strings.Contains(a.OK("site", "ls", "--json").Out, `"ok"`) })
	a.says(0, strings.Join(addresses, " "), "site", "dns")

	// The gateway that keeps the records hangs. Its ports still accept connections.
	state := strings.Fields(a.OK("site", "dns").Out)
	i := slices.IndexFunc(c.Machines, func(m *localcluster.Machine) bool { return slices.Contains(state, m.Name+".") })
	check(t, gateways[i].Signal(syscall.SIGSTOP))
	pointsTo(time.Minute, slices.Delete(slices.Clone(addresses), i, i+1))
	check(t, gateways[i].Signal(syscall.SIGCONT))
	pointsTo(time.Minute, addresses)
	a.says(0, "stay as they are", "site", "dns", "off")
}
