package kubernetes

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/lifetime"
)

const (
	sqlite = "localhost/sqlite:1"
	// statementDeadline ends a statement whose node has died.
	statementDeadline = 30 * time.Second
)

// releases are the directories with the images and the manifest.
var releases = map[lifetime.Release]string{lifetime.Previous: "bin/csi-0.8.0", lifetime.Current: "bin/csi"}

const database = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {storageClassName: honeyant, accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: db}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      hostNetwork: true
      terminationGracePeriodSeconds: 1
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      containers: [{name: db, image: "` + sqlite + `", volumeMounts: [{name: data, mountPath: /data}]}]`

// pool is a node pool as a provider runs it: the control plane lies outside, and a new node has a
// new name.
type pool struct {
	*cluster
	whole   *testing.T
	release lifetime.Release
	names   map[int]string // of the nodes that exist, by machine
	made    int
}

func TestLifetime(t *testing.T) {
	k := &pool{cluster: newCluster(t, 1+lifetime.Machines, "sqlite3"), whole: t, names: map[int]string{}}
	k.separate(k.n1, k.n1.Name)
	k.startControlPlane()
	k.makeImages()
	tree := k.Dir + "/sqlite"
	k.run(k.n1, "", "sh", "-ec", `cp -a "$1" "$0"; sqlite=$(command -v sqlite3); cp "$sqlite" "$0/bin"
		ldd "$sqlite" | grep -o '/[^ ]*' | xargs cp -L --parents -t "$0"`, tree, k.Dir+"/busybox")
	k.run(k.n1, "", "ociimage", tree+".tar", sqlite, "/bin/sleep 1000000", runtime.GOARCH+"="+tree)
	lifetime.Run(t, k)
}

func (k *pool) machine(i int) *localcluster.Machine { return k.Machines[1+i] }

func (k *pool) machines(numbers []int) (all []*localcluster.Machine) {
	for _, i := range numbers {
		all = append(all, k.machine(i))
	}
	return all
}

func (k *pool) Begin(t *testing.T) {
	k.T = t
	if t != k.whole {
		t.Cleanup(func() { k.explain(t) })
	}
}

func (k *pool) boot(i int) {
	k.separate(k.machine(i), k.names[i])
	k.startContainerd(k.machine(i))
}

func (k *pool) importRelease(i int) {
	dir := k.repository + "/" + releases[k.release]
	k.importImages(k.machine(i), dir+"/honeyant-csi.tar", dir+"/honeyant-image-"+runtime.GOARCH+".tar")
}

// create makes a node with the images.
func (k *pool) create(i int) {
	k.made++
	k.names[i] = fmt.Sprint("node-", k.made)
	k.boot(i)
	k.importImages(k.machine(i), k.Dir+"/busybox-pause.tar", k.Dir+"/sqlite.tar")
	k.importRelease(i)
	k.startKubelet(k.machine(i))
	k.await("a ready node", "True", "get", "node", k.names[i], "-o", `jsonpath={..conditions[?(@.type=="Ready")].status}`)
}

func (k *pool) manifest(r lifetime.Release) string {
	text, err := os.ReadFile(releases[r] + "/honeyant.yaml")
	k.Must(err)
	return string(text)
}

func (k *pool) Install(r lifetime.Release) {
	k.release = r
	for i := range 3 {
		k.create(i)
	}
	k.apply(k.manifest(r))
	k.awaitRollout()
}

func (k *pool) awaitRollout() {
	for _, set := range []string{"daemonset/daemon", "daemonset/node", "deployment/controller"} {
		k.kubectl("rollout", "status", "-n", "honeyant", set)
	}
}

func (k *pool) InstallForRestore() {
	k.release = lifetime.Current
	k.create(0)
	k.apply(strings.Replace(k.manifest(k.release), `HONEYANT_RESTORE, value: "no"`, `HONEYANT_RESTORE, value: "yes"`, 1))
	k.await("the daemon to wait", "waits for a restore", "logs", "-n", "honeyant", "daemonset/daemon")
	k.kubectl("exec", "-n", "honeyant", "daemonset/daemon", "--", "honeyant", "daemon", "stop")
}

func (k *pool) Switch(r lifetime.Release) {
	k.release = r
	for i := range k.names {
		k.importRelease(i)
	}
	k.apply(k.manifest(k.release))
	k.awaitRollout()
}

func (k *pool) drain(i int) {
	began := time.Now()
	k.kubectl("drain", k.names[i], "--ignore-daemonsets")
	k.T.Logf("the drain of %s took %.0f s", k.names[i], time.Since(began).Seconds())
}

// Reboot drains a single node. Several lose their power, since no drain can end then.
func (k *pool) Reboot(machines ...int) {
	if len(machines) == 1 {
		k.drain(machines[0])
		stores, err := k.Honeyant(machines[0], "", "store", "ls")
		k.Must(err)
		if strings.Contains(stores, "draining") {
			k.T.Errorf("a reboot moves data:\n%s", stores)
		}
	}
	k.powerOff(k.machines(machines)...)
	for _, i := range machines {
		k.boot(i)
		k.startKubelet(k.machine(i))
		k.kubectl("uncordon", k.names[i])
	}
}

// Add returns when the node has its daemon. No provider waits longer.
func (k *pool) Add(i int) {
	k.create(i)
	k.await("its daemon", "True", append(k.daemonOf(i), "-o", `jsonpath={..conditions[?(@.type=="Ready")].status}`)...)
}

func (k *pool) daemonOf(i int) []string {
	return []string{"get", "pods", "-n", "honeyant", "-l", "app=honeyant-daemon", "--field-selector=spec.nodeName=" + k.names[i]}
}

// Retire cordons all nodes but the newest first, as providers do with an old pool.
func (k *pool) Retire(i int) {
	newest := fmt.Sprint("node-", k.made)
	var others []string
	for other, name := range k.names {
		if other != i && name != newest {
			others = append(others, name)
		}
	}
	k.kubectl(append([]string{"cordon"}, others...)...)
	k.drain(i)
	k.Destroy(i)
	k.kubectl(append([]string{"uncordon"}, others...)...)
}

func (k *pool) Destroy(machines ...int) {
	k.powerOff(k.machines(machines)...)
	for _, i := range machines {
		m := k.machine(i)
		k.Must(localcluster.Run("rm", "-rf", "--one-file-system", m.Dir, m.Dir+".var"))
		k.kubectl("delete", "node", k.names[i])
		delete(k.names, i)
	}
	if len(k.names) == 0 { // etcd lies in memory
		k.n1.Kill()
		k.separate(k.n1, k.n1.Name)
		k.startControlPlane()
	}
}

// Uninstall follows the manual's last commands.
func (k *pool) Uninstall() {
	page, err := os.ReadFile("doc/access/kubernetes.md")
	k.Must(err)
	line := regexp.MustCompile(`(?m)^umount .*`).Find(page)
	k.kubectl("delete", "deployment/db", "--cascade=foreground")
	k.run(k.n1, k.manifest(k.release), "kubectl", "delete", "-f", "-")
	for i, name := range k.names {
		left := k.run(k.machine(i), "", "sh", "-ec", string(line)+"\nls -A /srv")
		if left != "" {
			k.T.Errorf("%s still has %s in /srv", name, left)
		}
	}
}

// output runs a program beside the control plane. It uses nothing that a test changes.
func (k *pool) output(limit time.Duration, stdin, name string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	var stderr bytes.Buffer
	cmd := k.n1.Command(ctx, name, args...)
	cmd.Env, cmd.Stdin, cmd.Stderr = k.environ(), strings.NewReader(stdin), &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%w: %s", err, &stderr)
	}
	return string(out), err
}

func (k *pool) Honeyant(i int, stdin string, args ...string) (string, error) {
	pod, err := k.output(patience, "", "kubectl", append(k.daemonOf(i), "-o", "name")...)
	if err != nil {
		return "", err
	}
	return k.output(patience, stdin, "kubectl", slices.Concat([]string{"exec", "-i", "-n", "honeyant", strings.TrimSpace(pod), "--", "honeyant"}, args)...)
}

func (k *pool) Type(_ int, line string) (string, error) {
	return k.output(patience, "", "sh", "-c", line)
}

func (k *pool) Serve(h http.Handler) string {
	defer func(step localcluster.T) { k.T = step }(k.T)
	k.T = k.whole
	return k.Colony.Serve(h)
}

func (k *pool) StartDatabase() {
	k.kubectl("delete", "--ignore-not-found", "--cascade=foreground", "deployment/db")
	k.apply(database)
	k.kubectl("rollout", "status", "deployment/db")
}

// SQL uses SQLite's defaults, so a commit is the deletion of its journal. Only the last line shows
// that it has ended: kubectl exec also exits with 0 when the node dies.
func (k *pool) SQL(statement string) (string, error) {
	out, err := k.output(statementDeadline, "", "kubectl", "exec", "deployment/db", "--", "/bin/sqlite3",
		"-cmd", ".timeout 10000", "/data/life.db", statement+"; select 'ended'")
	out, ended := strings.CutSuffix(out, "ended\n")
	if err == nil && !ended {
		err = errors.New("kubectl exec has lost its connection")
	}
	return out, err
}
