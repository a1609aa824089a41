package fleet

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
)

const missingPackage = "lacks" // the command that installs what a machine needs for a service

func (m fakeMachine) consent() spec.AllowedRoles {
	allowed, _ := spec.LoadAllowedRoles(m.at(nodeDir))
	return allowed
}

func (m fakeMachine) actAllow(args []string) int {
	if !slices.Contains(args, "--all") {
		allowed, err := spec.ParseAllowedRoles(union(args, m.consent().Words()))
		fmt.Println("allows", allowed.Words())
		return fail(errors.Join(err, allowed.Save(m.at(nodeDir))))
	}
	var all []spec.Machine
	for _, one := range m.fleetOf() {
		report := spec.Report{Allowed: one.consent(), Services: []spec.ServiceReport{{Path: "/db"}}}
		if one.has(missingPackage) {
			report.Services[0].Lacks = []spec.Problem{{Text: "it has no server", Do: one.read(missingPackage)}}
		}
		all = append(all, spec.Machine{ID: one.name(), Heard: one.runs(), Report: report})
	}
	return fail(json.NewEncoder(os.Stdout).Encode(all))
}

func TestAReplacementInheritsOnlyWhatThePersonGave(t *testing.T) {
	_, machines := newMachines(t, "one", "two", "three")
	var said strings.Builder
	o := withGateway(t, options(t, machines[:2]), &said)
	o.Remember = filepath.Join(t.TempDir(), "colony.json")
	if _, err := Up(t.Context(), o, Plan{AllowSites: true, Client: true}); !errors.Is(err, honeyant.NotPermitted) || machines[0].has(member) {
		t.Fatalf("clients that allow sites: %v", err)
	}
	if _, err := Up(t.Context(), o, Plan{Gateway: true}); err != nil || machines[0].has(consentFile) {
		t.Fatalf("it has agreed without being asked: %v", err)
	}
	if _, err := Up(t.Context(), o, Plan{AllowSites: true}); err != nil || !strings.Contains(said.String(), "two allows [sites]") {
		t.Fatalf("%v; it said:\n%s", err, &said)
	}

	machines[1].write(consentFile, "sites services") // or a member has forged its entry
	machines[1].kill(t)
	machines[2].write(missingPackage, "apt-get install server")
	o.Hosts = []string{"one", "three"}
	if _, err := Up(t.Context(), o, Plan{Replace: "two"}); err != nil {
		t.Fatal(err)
	}
	if got := machines[2].consent(); got != (spec.AllowedRoles{Sites: true}) || !machines[2].has(gatewayFile) {
		t.Errorf("the new machine allows %v, and has a gateway: %v", got.Words(), machines[2].has(gatewayFile))
	}
	for _, want := range []string{"--allow services", "apt-get install server"} {
		if !strings.Contains(said.String(), want) {
			t.Errorf("it has not said %q:\n%s", want, &said)
		}
	}
}

func TestAGatewayThatWasThereGetsItsService(t *testing.T) {
	_, machines := newMachines(t, "one")
	var said strings.Builder
	o, m := withGateway(t, options(t, machines), &said), machines[0]
	if _, err := Up(t.Context(), o, Plan{}); err != nil {
		t.Fatal(err)
	}
	if err := os.Link(m.at("usr/local/bin/honeyant"), m.at(gatewayFile)); err != nil {
		t.Fatal(err)
	}
	m.write("run/systemd/system/booted", "")
	m.write("bin/systemctl", "#!/bin/sh\n")
	if err := os.Chmod(m.at("bin/systemctl"), 0o755); err != nil {
		t.Fatal(err)
	}
	const unit = "etc/systemd/system/honeyant-gateway.service"
	if _, err := Up(t.Context(), o, Plan{Gateway: true}); err != nil || !m.has(unit) {
		t.Errorf("there is no unit: %v\n%s", err, &said)
	}
}

func TestDownEndsTheServicesBeforeTheirMount(t *testing.T) {
	_, machines := newMachines(t, "one", "two")
	if _, err := Up(t.Context(), options(t, machines), Plan{Mount: "/srv/colony", AllowServices: true}); err != nil {
		t.Fatal(err)
	}
	err := Down(t.Context(), options(t, machines[1:]), true)
	if mount := machines[1].read("denied"); err != nil || mount != "/srv/colony" || machines[0].has("denied") {
		t.Errorf("it has withdrawn its consent with the mount %q: %v", mount, err)
	}
}
