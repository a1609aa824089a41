package kubernetes

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/provision/localcluster"
)

const (
	patience = 4 * time.Minute // for each thing that a test awaits: the host may be busy
	// The first address of the service network is the first machine's, so pods need no kube-proxy.
	apiHost  = "203.0.113.1"
	services = "203.0.113.0/24"
	busybox  = "docker.io/library/busybox:stable"
	diskMiB  = 2048 // of each machine, for its kubelet and its store
	pause    = "localhost/pause:1"
)

// admission limits the system's priority classes, as GKE does.
const admission = `apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
  - name: ResourceQuota
    configuration:
      apiVersion: apiserver.config.k8s.io/v1
      kind: ResourceQuotaConfiguration
      limitedResources:
        - resource: pods
          matchScopes: [{scopeName: PriorityClass, operator: In, values: [system-node-critical, system-cluster-critical]}]`

// cluster has its control plane on n1.
type cluster struct {
	*localcluster.Colony
	n1, n2, n3 *localcluster.Machine
	holders    map[*localcluster.Machine]int // a process that keeps the machine's mount namespace
	kubelets   map[*localcluster.Machine]*localcluster.Process
	repository string
}

// newCluster makes machines that run nothing.
func newCluster(t *testing.T, machines int, needs ...string) *cluster {
	if os.Getenv("HONEYANT_BOX") == "" {
		t.Skip("make suite NAME=kubernetes runs this: outside box.sh, a kubelet would change this machine's settings")
	}
	for _, program := range append(needs, "containerd", "ctr", "runc", "busybox", "etcd", "kubelet", "ociimage") {
		if _, err := exec.LookPath(program); err != nil {
			t.Fatalf("%v; make help NAME=kubernetes says what it needs", err)
		}
	}
	k := &cluster{holders: map[*localcluster.Machine]int{}, kubelets: map[*localcluster.Machine]*localcluster.Process{}}
	k.repository, _ = os.Getwd()
	k.Colony = localcluster.New(t, localcluster.Options{Machines: machines, Namespaces: true, NoMounts: true, DiskMiB: diskMiB, Prepare: func(m *localcluster.Machine) {
		m.Configure(func(c *config.Config) { c.MetadataReserve = diskMiB << 20 / 20 }) // as on a large disk
		k.separate(m, m.Name)
	}})
	k.n1, k.n2, k.n3 = k.Machines[0], k.Machines[1], k.Machines[2]
	return k
}

// start makes a colony on the machines themselves, with kubelets on n2 and n3.
func start(t *testing.T) *cluster {
	k := newCluster(t, 3, "snapshot-controller")
	k.Found()
	for _, m := range k.Machines {
		k.run(m, "", m.Program, "mount", "/srv/colony")
	}
	k.startKubernetes(k.n2, k.n3)
	return k
}

func (k *cluster) startKubernetes(nodes ...*localcluster.Machine) {
	k.startControlPlane()
	k.makeImages()
	for _, m := range nodes {
		k.startContainerd(m)
		k.importImages(m, k.Dir+"/busybox.tar", k.Dir+"/busybox-pause.tar", k.repository+"/bin/csi/honeyant-csi.tar")
		k.startKubelet(m)
	}
	k.await("ready nodes", k.onEachNode("True"), "get", "nodes", "-o", `jsonpath={..conditions[?(@.type=="Ready")].status}`)
}

// onEachNode returns what kubectl prints if a field has that value for each node.
func (k *cluster) onEachNode(value string) string {
	return strings.TrimSpace(strings.Repeat(value+" ", len(k.kubelets)))
}

// separate gives a machine its own name, /run, /srv and /var, so that all has its usual path.
func (k *cluster) separate(m *localcluster.Machine, name string) {
	k.Must(os.RemoveAll(m.Dir + ".ready"))
	const script = `hostname "$1"
		mkdir -p "$2" "$2.var/lib/honeyant" "$2.var/log" && ln -sfn /run "$2.var/run"
		mount --bind "$2.var" /var && mount --bind "$2" /var/lib/honeyant
		mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /srv
		mount --make-rshared / && touch "$2.ready" && exec sleep infinity`
	p := m.Spawn(m.Command(context.Background(), "unshare", "--mount", "--uts", "sh", "-ec", script, "sh", name, m.Dir), m.Log)
	k.Until(patience, "the namespaces of "+m.Name, func() bool { _, err := os.Stat(m.Dir + ".ready"); return err == nil })
	k.holders[m], m.Enter = p.Pid(), []string{"nsenter", "--target", strconv.Itoa(p.Pid()), "--mount", "--uts", "--"}
}

// path returns where this process finds a file of a machine.
func (k *cluster) path(m *localcluster.Machine, file string) string {
	return fmt.Sprintf("/proc/%d/root%s", k.holders[m], file)
}

func (k *cluster) command(ctx context.Context, m *localcluster.Machine, line ...string) *exec.Cmd {
	cmd := m.Command(ctx, m.Enter[0], append(m.Enter[1:len(m.Enter):len(m.Enter)], line...)...)
	cmd.Env = k.environ()
	return cmd
}

func (k *cluster) environ() []string {
	return append(os.Environ(), "HOME="+k.Dir, "KUBECONFIG="+filepath.Join(k.Dir, "kubeconfig"))
}

func (k *cluster) spawn(m *localcluster.Machine, line ...string) *localcluster.Process {
	return m.Spawn(k.command(context.Background(), m, line...), filepath.Join(k.Dir, m.Name+"-"+line[0]+".log"))
}

func (k *cluster) try(m *localcluster.Machine, input string, line ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	cmd := k.command(ctx, m, line...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", strings.Join(line, " "), err, out)
	}
	return strings.TrimSpace(string(out)), err
}

func (k *cluster) run(m *localcluster.Machine, input string, line ...string) string {
	k.T.Helper()
	out, err := k.try(m, input, line...)
	k.Must(err)
	return out
}

func (k *cluster) kubectl(args ...string) string {
	k.T.Helper()
	return k.run(k.n1, "", append([]string{"kubectl"}, args...)...)
}

func (k *cluster) apply(yaml string) {
	k.T.Helper()
	k.run(k.n1, "# YAML, although it may begin with a brace\n"+yaml, "kubectl", "apply", "--validate=strict", "-f", "-")
}

// until is Until for conditions that cost a process.
func (k *cluster) until(what string, ready func() bool) {
	k.T.Helper()
	k.Until(patience, what, func() bool {
		ok := ready()
		if !ok {
			time.Sleep(time.Second)
		}
		return ok
	})
}

// await repeats a command of kubectl until it succeeds and prints want.
func (k *cluster) await(what, want string, args ...string) {
	k.T.Helper()
	k.until(what, func() bool {
		out, err := k.try(k.n1, "", append([]string{"kubectl"}, args...)...)
		return err == nil && strings.Contains(out, want)
	})
}

func (k *cluster) write(name, text string) string {
	k.Must(os.WriteFile(filepath.Join(k.Dir, name), []byte(text), 0o600))
	return filepath.Join(k.Dir, name)
}

func (k *cluster) startControlPlane() {
	private, err := rsa.GenerateKey(rand.Reader, 2048)
	k.Must(err)
	key := k.write("accounts.key", string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(private)})))
	token, authority := rand.Text(), filepath.Join(k.Dir, "apiserver.crt")
	access := "--kubeconfig=" + k.write("kubeconfig", fmt.Sprintf(`apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: admin}}]
clusters: [{name: test, cluster: {server: "https://%s", certificate-authority: %q}}]
users: [{name: admin, user: {token: %q}}]`, apiHost, authority, token))
	k.spawn(k.n1, "etcd", "--data-dir=/run/etcd")
	k.spawn(k.n1, "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--cert-dir="+k.Dir, "--secure-port=443",
		"--advertise-address="+apiHost, "--service-cluster-ip-range="+services, "--kubelet-preferred-address-types=InternalIP",
		"--authorization-mode=RBAC", "--token-auth-file="+k.write("tokens", token+",admin,admin,system:masters"), "--allow-privileged",
		"--admission-control-config-file="+k.write("admission.yaml", admission),
		"--service-account-issuer=https://"+apiHost, "--service-account-key-file="+key, "--service-account-signing-key-file="+key)
	k.await("the API server", "ok", "get", "--raw=/readyz")
	k.spawn(k.n1, "kube-controller-manager", access, "--leader-elect=false", "--secure-port=0", "--root-ca-file="+authority,
		"--flex-volume-plugin-dir=/run/flex")
	k.spawn(k.n1, "kube-scheduler", access, "--leader-elect=false", "--secure-port=0")
}

// makeImages makes images of BusyBox for the pods and their sandboxes. Nothing can be pulled.
func (k *cluster) makeImages() {
	tree := filepath.Join(k.Dir, "busybox")
	k.run(k.n1, "", "sh", "-ec", `mkdir -p "$0/bin"; cd "$0/bin"; cp "$(command -v busybox)" .
		for name in $(./busybox --list); do [ -e "$name" ] || ln -s busybox "$name"; done`, tree)
	k.run(k.n1, "", "ociimage", tree+".tar", busybox, "/bin/sh", runtime.GOARCH+"="+tree)
	k.run(k.n1, "", "ociimage", tree+"-pause.tar", pause, "/bin/sleep 1000000", runtime.GOARCH+"="+tree)
}

func (k *cluster) startContainerd(m *localcluster.Machine) {
	// Neither it nor the kubelet may lower OOM scores: root lacks that right in many containers.
	k.spawn(m, "containerd", "--config", k.write(m.Name+".toml", `version = 2
disabled_plugins = ["io.containerd.snapshotter.v1.aufs", "io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "`+pause+`"
restrict_oom_score_adj = true
disable_apparmor = true
disable_hugetlb_controller = true
cni.conf_dir = "/var/lib/cni"
`))
	// No node is ready without a pod network. The pods use their machine's, so this one is idle.
	k.Must(os.MkdirAll(k.path(m, "/var/lib/cni"), 0o755))
	k.Must(os.WriteFile(k.path(m, "/var/lib/cni/idle.conf"), []byte(`{"cniVersion": "0.3.1", "name": "idle", "type": "loopback"}`), 0o644))
	k.until("containerd", func() bool { _, err := k.try(m, "", "ctr", "version"); return err == nil })
}

func (k *cluster) importImages(m *localcluster.Machine, images ...string) {
	for _, image := range images {
		k.run(m, "", "ctr", "-n", "k8s.io", "images", "import", image)
	}
}

func (k *cluster) startKubelet(m *localcluster.Machine) {
	host, _, _ := strings.Cut(m.Address, ":")
	k.kubelets[m] = k.spawn(m, "kubelet", "--kubeconfig="+k.Dir+"/kubeconfig", "--node-ip="+host, "--config="+k.write(m.Name+".yaml", `
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
cgroupsPerQOS: false
enforceNodeAllocatable: []
failSwapOn: false
makeIPTablesUtilChains: false
oomScoreAdj: 0
resolvConf: ""
syncFrequency: 5s
volumePluginDir: /run/flex
volumeStatsAggPeriod: 3s
`))
}

// powerOff also removes the control groups of the machines' containers. A kubelet that finds them
// empty takes so long to start that it may give up.
func (k *cluster) powerOff(machines ...*localcluster.Machine) {
	var containers []string
	for _, m := range machines {
		containers = append(containers, strings.Fields(k.run(m, "", "ctr", "-n", "k8s.io", "containers", "ls", "-q"))...)
	}
	for _, m := range machines {
		m.Kill()
	}
	for _, id := range containers {
		groups, _ := filepath.Glob("/sys/fs/cgroup/*/k8s.io/" + id) // the pattern is valid
		for _, group := range groups {
			_ = os.Remove(group) // one that stays costs a second
		}
	}
}

// step runs a subtest. A failed one shows what the cluster says.
func (k *cluster) step(t *testing.T, name string, f func(*testing.T)) bool {
	defer func() { k.T = t }()
	return t.Run(name, func(t *testing.T) {
		k.T = t
		t.Cleanup(func() { k.explain(t) })
		f(t)
	})
}

func (k *cluster) explain(t *testing.T) {
	if t.Failed() {
		out, _ := k.try(k.n1, "", "sh", "-c", `kubectl get -A -o wide nodes,pods,pvc,pv,pdb; kubectl events -A --types=Warning
			kubectl logs -n honeyant -l app --prefix --tail=20 --ignore-errors`)
		t.Log(out)
	}
}
