package howto

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// typed runs a line in a shell whose docker and kubectl print their arguments.
func typed(t *testing.T, line string) string {
	t.Helper()
	const tools = `docker() { echo "$@"; }; kubectl() { if [ $1 = get ]; then echo "pod/$8"; else echo "$@"; fi; }; `
	out, err := exec.Command("sh", "-c", tools+line).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", line, err, out)
	}
	return string(out)
}

func TestAPromotionStopsAndStartsTheDaemonInItsContainer(t *testing.T) {
	t.Setenv("HONEYANT_IMAGE", "yes")
	for server, prefix := range map[string]string{"": "compose exec honeyant", "10.96.0.1": "exec -it -n honeyant pod/spec.nodeName=web-2 --"} {
		t.Setenv("KUBERNETES_SERVICE_HOST", server)
		_, line, _ := strings.Cut(Promote("n2 (web-2)"), ": ")
		want := strings.ReplaceAll("@ daemon stop\n@ node promote\n@ daemon start\n", "@", prefix+" honeyant")
		if got := typed(t, line); got != want {
			t.Errorf("%s\nruns\n%s", line, got)
		}
	}
}

func TestOnlyTheNameOfANodeReachesTheShell(t *testing.T) {
	t.Setenv("HONEYANT_NAME", "own")
	for machine, want := range map[string]string{Here: "own", "n2": "n2", "n2 (a.b)": "a.b", "n2 (a;b)": "NODE", "that machine": "NODE"} {
		if got := typed(t, "echo "+pod(machine)); got != "pod/spec.nodeName="+want+"\n" {
			t.Errorf("%q: %s", machine, got)
		}
	}
}

func TestNoServiceStartsAnotherDirectory(t *testing.T) {
	t.Setenv("HONEYANT_IMAGE", "yes")
	if got := StartFor(os.TempDir()); got != "honeyant serve" {
		t.Error(got)
	}
	if got := StartFor("/var/lib/honeyant/honeyant.sock"); !strings.HasSuffix(got, "honeyant daemon start") {
		t.Error(got)
	}
}
