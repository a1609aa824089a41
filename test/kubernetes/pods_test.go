package kubernetes

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/provision/localcluster"
)

// A writer appends its name and a rising number to two files: one that it keeps open, and one that
// it opens each time. It prints the lines that fsync has confirmed, and goes on after errors.
const writer = `exec 3>>/data/kept; n=0
while sleep 0.2; do
  n=$((n+1))
  echo "$0 $n" >&3 || echo "refused $n"
  if echo "$0 $n" >>/data/log && sync /data/log; then echo "$0 $n"; else echo "refused $n"; fi
done 2>/dev/null`

func (k *cluster) claim(name, mode, size, more string) {
	k.apply(fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: %s},
  spec: {storageClassName: honeyant, accessModes: [%s], resources: {requests: {storage: %s}}, %s}}`, name, mode, size, more))
}

// pod runs a script as an ordinary user, with a claim at /data.
func (k *cluster) pod(name string, m *localcluster.Machine, claim, script string) {
	command, _ := json.Marshal([]string{"sh", "-c", strings.ReplaceAll(script, "$", "$$"), name})
	k.apply(fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: %s}, spec: {nodeSelector: {kubernetes.io/hostname: %s},
  hostNetwork: true, terminationGracePeriodSeconds: 1, securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 2000},
  volumes: [{name: data, persistentVolumeClaim: {claimName: %s}}],
  containers: [{name: main, image: %q, command: %s, volumeMounts: [{name: data, mountPath: /data}]}]}}`, name, m.Name, claim, busybox, command))
}

// printed returns the lines of a pod's output that begin with a word.
func (k *cluster) printed(pod, word string) []string {
	out, _ := k.try(k.n1, "", "kubectl", "logs", pod)
	return slices.DeleteFunc(strings.Split(out, "\n"), func(line string) bool { return !strings.HasPrefix(line, word+" ") })
}

// awaitWrites waits until each writer has confirmed further lines.
func (k *cluster) awaitWrites(pods ...string) {
	k.T.Helper()
	for _, pod := range pods {
		before := len(k.printed(pod, pod))
		k.until(pod+" to write", func() bool { return len(k.printed(pod, pod)) >= before+5 })
	}
}

func (k *cluster) awaitEvent(about, text string) {
	k.T.Helper()
	k.await("an event with "+text, text, "events", "--for", about)
}

func (k *cluster) volumeOf(claim string) string {
	return k.kubectl("get", "pvc", claim, "-o", "jsonpath={.spec.volumeName}")
}

// lines reads a file of a volume on n1, where no pod writes.
func (k *cluster) lines(volume, file string) []string {
	return strings.Split(k.run(k.n1, "", "cat", "/srv/colony/volumes/"+volume+"/"+file), "\n")
}

func (k *cluster) awaitDriver() {
	k.T.Helper()
	k.kubectl("rollout", "status", "-n", "honeyant", "daemonset/node")
	k.kubectl("rollout", "status", "-n", "honeyant", "deployment/controller")
	k.await("the kubelets to know the driver", k.onEachNode("honeyant"), "get", "csinodes", "-o", "jsonpath={..drivers[*].name}")
}

// examples returns the YAML of the manual's page.
func (k *cluster) examples() (all []string) {
	page, err := os.ReadFile("doc/access/kubernetes.md")
	k.Must(err)
	for _, m := range regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		all = append(all, m[1])
	}
	return all
}

// clock returns the first example, on its node's network.
func (k *cluster) clock() string {
	return strings.Replace(k.examples()[0], "      containers:", "      hostNetwork: true\n      terminationGracePeriodSeconds: 1\n      containers:", 1)
}

func (k *cluster) startClock() {
	k.apply(k.clock())
	k.kubectl("rollout", "status", "deployment/clock")
	k.await("the example to write", "UTC", "exec", "deployment/clock", "--", "cat", "/data/times")
}

func TestPods(t *testing.T) {
	k := start(t)
	if !k.step(t, "Install", func(*testing.T) {
		k.kubectl("apply", "--validate=strict", "-f", k.repository+"/bin/csi/honeyant-csi.yaml")
		k.awaitDriver()
	}) {
		return
	}
	k.step(t, "ThePagesExamples", k.thePagesExamples)
	k.step(t, "BadClaims", k.badClaims)
	k.step(t, "SizeAndUsage", k.sizeAndUsage)
	k.step(t, "Reclaim", k.reclaim)
	k.step(t, "ReadWriteManyThroughCrashes", k.readWriteMany)
	k.step(t, "ReadWriteOnceIsFenced", k.readWriteOnce)
	k.step(t, "AStoppedDaemon", k.aStoppedDaemon)
	k.step(t, "ARestartedKubelet", k.aRestartedKubelet)
	k.step(t, "DeletedFilesEvictNoPod", k.deletedFiles)
	k.step(t, "ADeadNode", k.aDeadNode)
	k.step(t, "OtherFilesDo", k.otherFiles)
}

// The examples are an application, a storage class, a snapshot, and a claim made from it.
func (k *cluster) thePagesExamples(t *testing.T) {
	examples := k.examples()
	k.startClock()

	k.apply(examples[1])
	k.apply(`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: three},
  spec: {storageClassName: three-copies, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1M}}}}`)
	k.await("a claim of the new class", "Bound", "get", "pvc", "three")
	if policy := k.run(k.n1, "", k.n1.Program, "policy", "get", "/srv/colony/volumes/"+k.volumeOf("three")); !strings.Contains(policy, "copies=3") {
		t.Errorf("the policy is %s", policy)
	}

	// Until here, the driver has worked without the definitions of snapshots.
	k.kubectl("create", "-f", k.repository+"/bin/snapshot-crds")
	k.kubectl("wait", "--for=condition=Established", "crd", "--all")
	k.spawn(k.n1, "snapshot-controller", "--kubeconfig="+k.Dir+"/kubeconfig")
	k.kubectl("exec", "deployment/clock", "--", "sh", "-c", "echo before >/data/note; sync /data/note")
	k.apply(examples[2])
	k.await("the snapshot", "true", "get", "volumesnapshot", "monday", "-o", "jsonpath={.status.readyToUse}")
	k.kubectl("exec", "deployment/clock", "--", "sh", "-c", "echo after >/data/note; sync /data/note")
	k.kubectl("delete", "deployment/clock", "pvc/data")
	k.apply(examples[3])
	k.pod("reader", k.n3, "restored", "echo note $(cat /data/note); touch /data/new && echo writable; sleep 1000")
	k.await("the restored volume", "note before\nwritable", "logs", "reader")
	k.kubectl("delete", "pod/reader", "volumesnapshot/monday")
	k.until("the snapshot to go", func() bool { return k.kubectl("get", "volumesnapshotcontents", "-o", "name") == "" })
	if left := k.n1.OK("snapshot", "ls").Out; strings.Contains(left, "snapshot-") {
		t.Errorf("the colony still has %s", left)
	}
}

func (k *cluster) badClaims(*testing.T) {
	k.apply(`{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: typo}, provisioner: honeyant, parameters: {copys: "3"}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: typo},
  spec: {storageClassName: typo, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1M}}}}`)
	k.claim("block", "ReadWriteOnce", "1M", "volumeMode: Block")
	k.claim("clone", "ReadWriteOnce", "1M", "dataSource: {kind: PersistentVolumeClaim, name: block}")
	k.awaitEvent("pvc/typo", "copys")
	k.awaitEvent("pvc/block", "volumeMode: Filesystem")
	k.awaitEvent("pvc/clone", "make a VolumeSnapshot")
	k.kubectl("delete", "pvc", "typo", "block", "clone")
}

func (k *cluster) sizeAndUsage(t *testing.T) {
	const fill = "dd if=/dev/urandom of=/data/file bs=1M count=12 conv=fsync"
	k.claim("small", "ReadWriteOnce", "8Mi", "")
	k.pod("filler", k.n2, "small", fill+"; sleep 1000")
	k.await("the volume to be full", "quota exceeded", "logs", "filler")
	k.kubectl("patch", "pvc", "small", "-p", `{"spec": {"resources": {"requests": {"storage": "64Mi"}}}}`)
	k.await("the new size", "64Mi", "get", "pvc", "small", "-o", "jsonpath={.status.capacity.storage}")
	k.kubectl("exec", "filler", "--", "sh", "-c", fill)
	k.until("the kubelet's figures", func() bool {
		type figures struct {
			Name                                 string
			CapacityBytes, UsedBytes, InodesUsed int64
		}
		var summary struct{ Pods []struct{ Volume []figures } }
		out, _ := k.try(k.n1, "", "kubectl", "get", "--raw=/api/v1/nodes/n2/proxy/stats/summary")
		_ = json.Unmarshal([]byte(out), &summary) // the kubelet may have none yet
		for _, pod := range summary.Pods {
			for _, v := range pod.Volume {
				if v.Name == "data" && v.CapacityBytes == 64<<20 && v.UsedBytes == 12<<20 && v.InodesUsed > 0 && v.InodesUsed < 3 {
					return true
				}
			}
		}
		return false
	})
	k.kubectl("delete", "pod", "filler")
}

func (k *cluster) reclaim(t *testing.T) {
	volumes := map[string]string{}
	for _, name := range []string{"deleted", "backwards", "retained"} {
		k.claim(name, "ReadWriteMany", "1M", "")
		k.await("the claim", "Bound", "get", "pvc", name)
		volumes[name] = k.volumeOf(name)
		k.run(k.n1, name, "dd", "conv=fsync", "of=/srv/colony/volumes/"+volumes[name]+"/file")
	}
	k.kubectl("patch", "pv", volumes["retained"], "-p", `{"spec": {"persistentVolumeReclaimPolicy": "Retain"}}`)
	k.kubectl("delete", "--wait=false", "pv", volumes["backwards"])
	k.kubectl("delete", "pvc", "deleted", "backwards", "retained")
	k.kubectl("delete", "pv", volumes["retained"])
	k.kubectl("wait", "--for=delete", "--timeout="+patience.String(), "pv/"+volumes["deleted"], "pv/"+volumes["backwards"])
	for name, volume := range volumes {
		if _, err := os.Stat(k.path(k.n1, "/srv/colony/volumes/"+volume)); (err == nil) != (name == "retained") {
			t.Errorf("the volume of the claim %s: %v", name, err)
		}
	}
	k.run(k.n1, "", k.n1.Program, "restore", "/srv/colony/volumes/"+volumes["deleted"])
	if got := k.lines(volumes["deleted"], "file"); got[0] != "deleted" {
		t.Errorf("the trash had %q", got)
	}
}

func (k *cluster) readWriteMany(t *testing.T) {
	k.claim("shared", "ReadWriteMany", "10Mi", "")
	k.pod("left", k.n2, "shared", writer)
	k.pod("right", k.n3, "shared", writer)
	k.awaitWrites("left", "right")

	k.n2.Crash()
	k.n2.Start()
	k.awaitWrites("left", "right")

	killed := 0
	for _, pid := range k.n2.Pids() {
		if name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid)); string(name) == "honeyant-csi\n" {
			k.Must(syscall.Kill(pid, syscall.SIGKILL))
			killed++
		}
	}
	if killed == 0 {
		t.Fatal("n2 runs no driver")
	}
	k.awaitWrites("left", "right")
	k.kubectl("delete", "pods", "-n", "honeyant", "--all")
	k.awaitDriver()
	k.pod("late", k.n2, "shared", writer)
	k.awaitWrites("late", "left", "right")

	if restarts := k.kubectl("get", "pods", "left", "right", "-o", "jsonpath={..restartCount}"); restarts != "0 0" {
		t.Errorf("restarts: %s", restarts)
	}
	k.endWriters(t, "shared", "left", "right", "late")
	if mounts, _ := os.ReadFile(fmt.Sprintf("/proc/%d/mountinfo", k.holders[k.n2])); strings.Contains(string(mounts), k.volumeOf("shared")) {
		t.Errorf("the new driver has left mounts:\n%s", mounts)
	}
}

// endWriters deletes the writers of a claim. None was refused, and its files have each line once.
func (k *cluster) endWriters(t *testing.T, claim string, pods ...string) {
	confirmed := map[string]int{}
	for _, pod := range pods {
		if confirmed[pod] = len(k.printed(pod, pod)); len(k.printed(pod, "refused")) > 0 {
			t.Errorf("%s: %v", pod, k.printed(pod, "refused"))
		}
	}
	k.kubectl(append([]string{"delete", "pods"}, pods...)...)
	for _, file := range []string{"log", "kept"} {
		last := map[string]int{}
		for _, line := range k.lines(k.volumeOf(claim), file) {
			pod, n, _ := strings.Cut(line, " ")
			if last[pod]++; n != strconv.Itoa(last[pod]) {
				t.Fatalf("%s has %q in place of number %d", file, line, last[pod])
			}
		}
		for pod, n := range confirmed {
			if last[pod] < n {
				t.Errorf("%s has %d of the %d lines of %s", file, last[pod], n, pod)
			}
		}
	}
}

func (k *cluster) readWriteOnce(t *testing.T) {
	k.claim("single", "ReadWriteOnce", "10Mi", "")
	k.pod("old", k.n2, "single", writer)
	k.awaitWrites("old")
	k.pod("new", k.n3, "single", writer)
	k.awaitEvent("pod/new", "in use on n2")
	k.awaitWrites("old")

	k.n2.Cut(true)
	k.awaitWrites("new")
	k.n2.Cut(false)
	k.until("the old pod's errors", func() bool { return len(k.printed("old", "refused")) > 10 })
	k.awaitEvent("pod/old", "has lost")
	k.awaitWrites("new")
	confirmed := append(k.printed("old", "old"), k.printed("new", "new")...)

	// The volume goes back to n2 only when the pod that lost it has gone.
	k.pod("third", k.n2, "single", writer)
	k.kubectl("delete", "pod", "new")
	// The kubelet has one retry timer per volume, so the event may go to either pod each time.
	refusals := func() int {
		return strings.Count(k.kubectl("logs", "-n", "honeyant", "-l", "app=honeyant-csi-node", "--tail=-1"), "has lost")
	}
	before := refusals()
	k.until("the driver to refuse again", func() bool { return refusals() > before })
	refused := len(k.printed("old", "refused"))
	k.until("more errors", func() bool { return len(k.printed("old", "refused")) > refused+10 })
	if phase := k.kubectl("get", "pod", "third", "-o", "jsonpath={.status.phase}"); phase != "Pending" {
		t.Errorf("the third pod is %s beside the one that lost the volume", phase)
	}
	k.kubectl("delete", "pod", "old")
	k.awaitWrites("third")
	k.kubectl("delete", "pod", "third")

	for _, file := range []string{"log", "kept"} {
		lines := k.lines(k.volumeOf("single"), file)
		var turns []string
		for _, line := range lines {
			pod, _, _ := strings.Cut(line, " ")
			turns = slices.Compact(append(turns, pod))
		}
		if !slices.Equal(turns, []string{"old", "new", "third"}) {
			t.Errorf("%s was written by %v", file, turns)
		}
		for _, line := range confirmed {
			if file == "log" && !slices.Contains(lines, line) {
				t.Errorf("the confirmed line %q is lost", line)
			}
		}
	}
}

// A daemon that is stopped takes its mount along. A container that ends then gets the new one.
func (k *cluster) aStoppedDaemon(*testing.T) {
	k.claim("renewed", "ReadWriteOnce", "10Mi", "")
	k.pod("victim", k.n3, "renewed", `while echo line >>/data/log; do echo "$0 writes"; sleep 0.2; done`)
	k.awaitWrites("victim")
	k.n3.Stop()
	k.n3.Start()
	k.until("the container to restart", func() bool { return k.kubectl("get", "pod", "victim", "-o", "jsonpath={..restartCount}") != "0" })
	k.awaitWrites("victim")
	k.kubectl("delete", "pod", "victim")
}

// A kubelet that was away while a pod was deleted still releases its volume.
func (k *cluster) aRestartedKubelet(*testing.T) {
	k.claim("orphan", "ReadWriteOncePod", "10Mi", "")
	k.pod("before", k.n2, "orphan", writer)
	k.awaitWrites("before")
	k.kubelets[k.n2].Signal(syscall.SIGKILL)
	k.kubelets[k.n2].Exited(patience)
	k.kubectl("delete", "pod", "before", "--force")
	k.pod("after", k.n3, "orphan", writer)
	k.awaitEvent("pod/after", "in use on n2")
	k.startKubelet(k.n2)
	k.awaitWrites("after")
	k.kubectl("delete", "pod", "after")
}

// Kubernetes itself moves the page's application, and the controller, from a machine that dies.
func (k *cluster) aDeadNode(t *testing.T) {
	k.kubectl("cordon", "n3")
	k.kubectl("delete", "pods", "-n", "honeyant", "-l", "app=honeyant-csi-controller")
	k.startClock()
	k.kubectl("uncordon", "n3")
	k.kubectl("exec", "deployment/clock", "--", "sh", "-c", "echo confirmed >/data/note; sync /data/note")
	k.n2.Kill()
	k.await("a pod on n3", "Running", "get", "pods", "-l", "app=clock", "--field-selector=spec.nodeName=n3")
	before := len(k.lines(k.volumeOf("data"), "times"))
	k.until("it to write", func() bool { return len(k.lines(k.volumeOf("data"), "times")) > before })
	if note := k.lines(k.volumeOf("data"), "note"); note[0] != "confirmed" {
		t.Errorf("the note is %q", note)
	}
	k.claim("afterwards", "ReadWriteOnce", "1M", "")
	k.await("a new volume", "Bound", "get", "pvc", "afterwards")
}
