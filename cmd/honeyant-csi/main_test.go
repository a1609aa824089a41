package main

import (
	"os/exec"
	"regexp"
	"testing"

	"github.com/honeyant/honeyant/cmd/internal/command"
)

func TestWhatTheProgramsLink(t *testing.T) {
	links := func(program, pattern string) []string {
		out, err := exec.Command("go", "list", "-deps", program).Output()
		if err != nil {
			t.Fatalf("go list %s: %v", program, err)
		}
		return regexp.MustCompile(`(?m)^.*(`+pattern+`).*$`).FindAllString(string(out), -1)
	}
	const kubernetes, csi = `k8s\.io/|kubernetes`, `grpc|container-storage-interface|provision/csi`
	if found := links("../honeyant", kubernetes+"|"+csi); found != nil {
		t.Errorf("the daemon links %v", found)
	}
	if found := links(".", kubernetes); found != nil {
		t.Errorf("the driver links %v, which takes minutes to compile", found)
	}
	if links(".", csi) == nil {
		t.Error("the pattern misses what the driver links")
	}
}

func TestWrongUsageIsRefused(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	dir := t.TempDir()
	for _, args := range [][]string{{"controller"}, {"node", "--socket", dir + "/s", "--mount=colony"}, {"node", "--socket", dir + "/s", "--node="}, {"nodes"}} {
		if code := program().Run(t.Context(), append(args, "--dir", dir)); code != command.Refused {
			t.Errorf("%v: exit code %d", args, code)
		}
	}
}
