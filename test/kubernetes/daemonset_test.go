package kubernetes

import (
	"encoding/base64"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/shown"
)

// daemonSet is a cluster whose machines have nothing of Honeyant but its images.
type daemonSet struct {
	*cluster
	manifest, image string
	colony          string // its ID
}

func TestDaemonSet(t *testing.T) {
	k := &daemonSet{cluster: newCluster(t, 3)}
	for _, m := range k.Machines {
		k.separate(m, m.Name)
	}
	k.startKubernetes(k.Machines...)
	for _, m := range k.Machines {
		k.importImages(m, k.repository+"/bin/csi/honeyant-image-"+runtime.GOARCH+".tar")
	}
	raw, err := os.ReadFile("bin/csi/honeyant.yaml")
	k.Must(err)
	k.manifest, k.image = string(raw), regexp.MustCompile(`localhost/honeyant:[^"]+`).FindString(string(raw))

	_ = k.step(t, "BadSettings", k.badSettings) &&
		k.step(t, "Install", k.install) &&
		k.step(t, "Memory", k.memory) &&
		k.step(t, "PodsWriteThroughUpdates", k.updates) &&
		k.step(t, "TwoDrains", k.twoDrains) &&
		k.step(t, "TheFounderComesBackEmpty", k.theFounderComesBackEmpty) &&
		k.step(t, "AnEmptyNodeWaitsWhenTheSecretIsLost", k.theSecretIsLost) &&
		k.step(t, "ADeletedNodeReturns", k.aDeletedNodeReturns) &&
		k.step(t, "Taints", k.taints)
}

func (k *daemonSet) uninstall() {
	k.run(k.n1, k.manifest, "kubectl", "delete", "-f", "-")
}

// podOf returns the pod of the DaemonSet daemon or holder on a machine.
func (k *daemonSet) podOf(set string, m *localcluster.Machine) (name string) {
	k.until("a "+set+" on "+m.Name, func() bool {
		name = k.kubectl("get", "pods", "-n", "honeyant", "-l", "app=honeyant-"+set, "--field-selector=spec.nodeName="+m.Name, "-o", "name")
		return name != ""
	})
	return name
}

// process returns the process of a machine whose arguments begin so, or 0.
func process(m *localcluster.Machine, args ...string) int {
	for _, pid := range m.Pids() {
		raw, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		if _, rest, _ := strings.Cut(string(raw), "\x00"); strings.HasPrefix(rest, strings.Join(args, "\x00")+"\x00") {
			return pid
		}
	}
	return 0
}

// awaitColony waits until three daemons are voters of the one colony. No log has its token.
func (k *daemonSet) awaitColony() {
	k.T.Helper()
	k.kubectl("rollout", "status", "-n", "honeyant", "daemonset/daemon")
	k.awaitDriver()
	for _, m := range k.Machines {
		k.until("three voters", func() bool { return m.Voters() == 3 })
		s, err := m.Status()
		k.Must(err)
		if k.colony == "" {
			k.colony = s.Cluster
		}
		if s.Cluster != k.colony {
			k.T.Fatalf("%s is in the colony %s, not in %s", m.Name, s.Cluster, k.colony)
		}
	}
	encoded := k.kubectl("get", "secret", "-n", "honeyant", "colony", "-o", "jsonpath={.data.token}")
	token, _ := base64.StdEncoding.DecodeString(encoded)
	logged := k.run(k.n1, "", "sh", "-ec", "kubectl logs -n honeyant -l app --tail=-1; kubectl get -n honeyant -o yaml pods,events")
	if len(token) == 0 || strings.Contains(logged, string(token)) || strings.Contains(logged, encoded) {
		k.T.Errorf("the token of %d bytes is missing, or is shown", len(token))
	}
}

func (k *daemonSet) badSettings(t *testing.T) {
	k.apply(strings.Replace(k.manifest, "value: 96MiB", "value: plenty", 1))
	for _, m := range k.Machines {
		k.await("the error", "HONEYANT_MEMORY", "get", "-n", "honeyant", k.podOf("daemon", m), "-o", "jsonpath={..terminated.message}")
		stored := strings.Fields(k.run(m, "", "ls", "/var/lib/honeyant"))
		if slices.ContainsFunc(stored, func(name string) bool { return !strings.HasPrefix(name, "holder") }) {
			t.Errorf("%s has stored %v", m.Name, stored)
		}
	}
	if data := k.kubectl("get", "secret", "-n", "honeyant", "colony", "-o", "jsonpath={.data}"); data != "" {
		t.Error("the Secret has data")
	}
	k.uninstall()
}

func (k *daemonSet) install(t *testing.T) {
	k.apply(k.manifest)
	k.awaitColony()
	k.typeThePage(t)
	k.startClock()
	k.kubectl("delete", "deployment/clock", "--cascade=foreground")
	k.until("the volume to know its claim", func() bool {
		list := k.kubectl("exec", "-n", "honeyant", "daemonset/daemon", "--", "honeyant", "volume", "ls")
		return regexp.MustCompile(`default +data +volumes/` + k.volumeOf("data")).MatchString(list)
	})
	out, _ := k.try(k.n1, "", "kubectl", "exec", "-n", "honeyant", "daemonset/daemon", "--", "honeyant", "doctor")
	if t.Log(out); !strings.Contains(out, "so stores leave") {
		t.Error("the daemon does not know the kubelet's disk")
	}
}

// typeThePage compares the runs that the manual shows with real ones.
func (k *daemonSet) typeThePage(t *testing.T) {
	k.until("a node to spare", func() bool {
		s, err := k.n1.Status()
		return err == nil && s.Health == "ok" && s.CanLose > 0
	})
	k.write("example.yaml", k.clock())
	shown.Type(t, "doc/access/kubernetes.md", func(r shown.Run) (printed string) {
		k.until(r.Command, func() bool { // a pod that has just started may not have written yet
			var err error
			printed, err = k.try(k.n1, "", "sh", "-ec", `cd "$0"; `+r.Command, k.Dir)
			return err == nil
		})
		return printed
	})
}

// memory prints the figures of the manual, and holds each program to its request.
func (k *daemonSet) memory(t *testing.T) {
	measure := func(when, field string) {
		for _, p := range []struct {
			args    []string
			request float64
		}{{[]string{"container", "pod"}, 96}, {[]string{"container", "holder"}, 40}, {[]string{"node"}, 32}, {[]string{"guard"}, 16}, {[]string{"controller"}, 32}} {
			most := 0.0
			for _, m := range k.Machines {
				status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", process(m, p.args...)))
				if found := regexp.MustCompile(field + `:\s*(\d+) kB`).FindSubmatch(status); found != nil {
					kib, _ := strconv.ParseFloat(string(found[1]), 64)
					most = max(most, kib/1024)
				}
			}
			if t.Logf("%v, %s: %.0f MiB", p.args, when, most); most == 0 || most > p.request {
				t.Errorf("it requests %.0f MiB", p.request)
			}
		}
	}
	measure("idle", "VmRSS")
	k.claim("big", "ReadWriteOnce", "1Gi", "")
	k.pod("big", k.n2, "big", `dd if=/dev/urandom of=/data/file bs=1M count=256 conv=fsync &&
for n in $(seq 2000); do echo $n >/data/$n; done && sync /data && echo written; sleep 1000`)
	k.await("the files", "written", "logs", "big")
	measure("at most", "VmHWM")
	k.kubectl("delete", "pod/big", "pvc/big")
}

func (k *daemonSet) updates(t *testing.T) {
	k.claim("shared", "ReadWriteMany", "10Mi", "")
	k.claim("single", "ReadWriteOnce", "10Mi", "")
	k.pod("left", k.n2, "shared", writer)
	k.pod("right", k.n3, "shared", writer)
	k.pod("alone", k.n2, "single", writer)
	writers := []string{"left", "right", "alone"}
	k.awaitWrites(writers...)

	// An upgrade: the manifest with another image.
	const next = "localhost/honeyant:next"
	daemons := map[*localcluster.Machine]int{}
	for _, m := range k.Machines {
		k.run(m, "", "ctr", "-n", "k8s.io", "images", "tag", k.image, next)
		daemons[m] = process(m, "container", "pod")
	}
	began := time.Now()
	k.apply(strings.ReplaceAll(k.manifest, k.image, next))
	k.awaitColony()
	took := time.Since(began)
	for m, old := range daemons {
		if process(m, "container", "pod") == old {
			t.Errorf("the daemon of %s was not replaced", m.Name)
		}
	}
	k.awaitWrites(writers...)
	for _, pod := range writers {
		pause := k.longestPause(pod, began)
		if t.Logf("%s paused for at most %.0f s of the update's %.0f s", pod, pause.Seconds(), took.Seconds()); pause > took/2 {
			t.Errorf("%s did not keep writing", pod)
		}
	}

	// The daemon hands its mount to a new holder, which keeps it through a crash.
	k.kubectl("delete", "-n", "honeyant", k.podOf("holder", k.n2))
	k.await("a new holder", "a new one has the mounts", "logs", "-n", "honeyant", k.podOf("daemon", k.n2))
	pid := process(k.n2, "container", "pod")
	if pid == 0 {
		t.Fatal("n2 runs no daemon")
	}
	k.Must(syscall.Kill(pid, syscall.SIGKILL))
	k.awaitWrites(writers...)

	if restarts := k.kubectl("get", "pods", "-o", "jsonpath={..restartCount}"); restarts != "0 0 0" {
		t.Errorf("restarts: %s", restarts)
	}
	k.endWriters(t, "shared", "left", "right")
	k.endWriters(t, "single", "alone")
}

// longestPause returns the longest time for which a pod has printed nothing since a moment.
func (k *daemonSet) longestPause(pod string, since time.Time) (longest time.Duration) {
	for line := range strings.Lines(k.kubectl("logs", "--timestamps", pod)) {
		at, err := time.Parse(time.RFC3339Nano, strings.Fields(line)[0])
		if k.Must(err); at.After(since) {
			longest, since = max(longest, at.Sub(since)), at
		}
	}
	return longest
}

// wipe deletes all that a machine has of the colony. Its daemon does not run.
func (k *daemonSet) wipe(m *localcluster.Machine) {
	k.run(m, "", "find", "/var/lib/honeyant", "-mindepth", "1", "-delete")
}

// awaitReplacement waits until a machine that has joined anew has taken its predecessor's place.
func (k *daemonSet) awaitReplacement(m *localcluster.Machine, id string) {
	k.awaitRemoval(id)
	k.awaitColony()
	k.readOldFiles(m)
}

// readOldFiles reads what the step Install has written.
func (k *daemonSet) readOldFiles(m *localcluster.Machine) {
	k.pod("reader", m, "data", "head -n 1 /data/times; sleep 1000")
	k.await("the old files", "UTC", "logs", "reader")
	k.kubectl("delete", "pod", "reader")
	k.until("all copies", func() bool {
		s, err := m.Status()
		return err == nil && s.Whole()
	})
}

func (k *daemonSet) idOf(m *localcluster.Machine) string {
	s, err := m.Status()
	k.Must(err)
	return s.Self
}

func (k *daemonSet) theFounderComesBackEmpty(t *testing.T) {
	k.awaitColony()
	founder := k.Machines[slices.IndexFunc(k.Machines, func(m *localcluster.Machine) bool { return k.idOf(m) == "n1" })]
	k.reinstall(founder)
	k.awaitReplacement(founder, "n1")
}

// Removing the manifest takes the Secret along, and leaves the data.
func (k *daemonSet) theSecretIsLost(*testing.T) {
	old := k.idOf(k.n3)
	k.uninstall()
	k.wipe(k.n3)
	for _, m := range k.Machines[:2] {
		k.kubelets[m].Signal(syscall.SIGSTOP)
	}
	k.apply(k.manifest)
	k.await("the empty node to wait", "may have a colony", "logs", "-n", "honeyant", k.podOf("daemon", k.n3))
	for _, m := range k.Machines[:2] {
		k.kubelets[m].Signal(syscall.SIGCONT)
	}
	k.awaitReplacement(k.n3, old)
}
