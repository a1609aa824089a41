package systemd_test

import (
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/provision/cloud"
)

// machineJoins: the script that `honeyant vm create` gives a new machine, as cloud-init runs it
// there, beside a colony of one.
func machineJoins(c *container) {
	const first, port = "/srv/first", "7300"
	at := "127.0.0.1:" + port
	c.do("honeyant", "init", "--dir", first, "--name", "first", "--listen", at, "--advertise", at, "--capacity", "64MiB")
	c.do("systemd-run", "--unit=first", "honeyant", "serve", "--dir", first)
	colony := api.NewClient(filepath.Join(c.root, first))
	var offer api.ProgramOffer
	var join api.Join
	c.until(30*time.Second, "the colony", func() bool {
		return colony.Call(c.t.Context(), "program", api.ProgramRequest{Seconds: 300}, &offer) == nil &&
			colony.Call(c.t.Context(), "token.create", api.TokenRequest{TTLSeconds: 300, Uses: 1}, &join) == nil
	})

	// A new machine has nothing of honeyant.
	c.do("rm", "-rf", "/usr/local/bin/honeyant", "/var/lib/honeyant")
	for _, file := range dist.Files("systemd", dist.Program) {
		c.do("rm", file.Path)
	}
	c.do("systemctl", "daemon-reload")
	script := cloud.Script("ssh-ed25519 AAAA me@home", &cloud.Joining{Program: "https://" + at + offer.Path, SHA256: offer.SHA256, Address: at, Token: join.Token, Name: "ant-1", Capacity: "64MiB"})
	if out, err := c.try("sh", "-c", cloud.Line(script)); err != nil {
		log, _ := os.ReadFile(filepath.Join(c.root, cloud.JoinLog))
		c.t.Fatalf("%v: %s\n%s", err, out, log)
	}
	if s := c.property(nodeUnit, "ActiveState") + " " + c.property(nodeUnit, "UnitFileState"); s != "active enabled" {
		c.t.Errorf("the unit is %s", s)
	}
	for _, file := range dist.Files("systemd", dist.Program) {
		if got := c.read(file.Path); got != file.Text {
			c.t.Errorf("%s is:\n%s", file.Path, got)
		}
	}
	c.until(30*time.Second, "the machine in the colony", func() bool {
		var s api.Status
		err := colony.Call(c.t.Context(), "status", nil, &s)
		return err == nil && len(s.Nodes) == 2 && s.Nodes[1].Name == "ant-1" && s.Nodes[1].Address == "127.0.0.1:7268" && s.Nodes[1].State == "up"
	})
	keys := c.do("sh", "-c", `cat "$(getent passwd "$(getent passwd 1000 | cut -d: -f1 | grep . || echo root)" | cut -d: -f6)/.ssh/authorized_keys"`)
	if !strings.HasSuffix(keys, "ssh-ed25519 AAAA me@home\n") {
		c.t.Errorf("who may log in: %q", keys)
	}
	c.do("honeyant", "node", "remove", "ant-1", "--yes", "--dir", first)
	c.rests("was removed from the colony")
	c.do("systemctl", "stop", nodeUnit, "first")
}
