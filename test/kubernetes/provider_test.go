package kubernetes

// Some providers refuse an update while any disruption budget is closed. The manual's steps must
// pass that check, and at no moment may a drain end that the colony cannot afford. The API server,
// kubectl, the controller and the colony are real. No kubelet is needed, so the test plays them.

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/provision/drain"
	"github.com/honeyant/honeyant/provision/kubeapi"
	"github.com/honeyant/honeyant/provision/localcluster"
)

const guardsPath = "/api/v1/namespaces/honeyant/pods"

// managed is a cluster on loopback that has only a control plane.
type managed struct {
	*cluster
	url string
}

func TestAProviderUpdatesWithoutForce(t *testing.T) {
	if _, err := exec.LookPath("kube-apiserver"); err != nil {
		t.Skip("make suite NAME=kubernetes runs this")
	}
	k := &managed{cluster: &cluster{Colony: localcluster.Start(t, localcluster.Options{NoMounts: true})}}
	k.n1 = k.Machines[0]
	k.n1.Enter = []string{"env"}
	t.Cleanup(func() { k.explain(t) })
	k.startAPI()
	k.install()
	hold, open, restore := k.manualSteps()
	first := k.awaitGuards("n1 n2 n3")[0]
	k.await("closed budgets", "0 0", "get", "pdb", "-n", "honeyant", "-o", "jsonpath={..disruptionsAllowed}")

	// Without the policy, the second step must leave the budgets alone.
	_, err := k.shell(open)
	if err == nil || k.budgets() == "" {
		t.Fatal("the budgets were deleted without the policy")
	}
	// The controller of 0.5.0 lets a budget own its guards.
	k.apply(fmt.Sprintf(`{apiVersion: v1, kind: Pod, spec: {containers: [{name: guard, image: guard}]}, metadata: {name: old, namespace: honeyant,
  ownerReferences: [{apiVersion: policy/v1, kind: PodDisruptionBudget, name: spare, uid: %q, controller: true}]}}`,
		k.kubectl("get", "pdb", "-n", "honeyant", "spare", "-o", "jsonpath={.metadata.uid}")))
	_, err = k.shell(hold)
	k.Must(err)
	k.until("the second step", func() bool { _, err := k.shell(open); return err == nil })
	if left := k.budgets(); left != "" {
		t.Fatalf("a provider may refuse %s", left)
	}

	k.await("a pod that a budget owns to stay", "old", "get", "pod", "-n", "honeyant", "old", "-o", "jsonpath={.metadata.name}{.metadata.ownerReferences}{.metadata.deletionTimestamp}")
	k.kubectl("delete", "pod", "-n", "honeyant", "old")

	// The provider is faster than the user. A lost guard is still replaced.
	k.kubectl("delete", "pod", "-n", "honeyant", "guard-n3")
	k.awaitGuards("n1 n2 n3")
	k.refused("n2", "Honeyant holds")
	k.awaitEvent("node/n2", "budget spare is missing")
	k.refused("n2", "Honeyant holds")

	_, err = k.shell(restore)
	k.Must(err)
	k.until("the drain", func() bool { _, err := k.try(k.n1, "", "kubectl", "drain", "n2"); return err == nil })
	k.refused("n3", "disruption budget")
	k.awaitEvent("node/n3", "waits for n2")
	if k.awaitGuards("n1 n3")[0] != first {
		t.Error("the guard of n1 went with the budgets")
	}
}

func (k *managed) budgets() string { return k.kubectl("get", "pdb", "-A", "-o", "name") }

// refused wants a drain to fail for that reason.
func (k *managed) refused(node, why string) {
	k.T.Helper()
	out, err := k.try(k.n1, "", "kubectl", "drain", node, "--timeout=8s")
	if err == nil || !strings.Contains(out, why) {
		k.T.Fatalf("the drain of %s was not refused with %q: %s", node, why, out)
	}
}

// awaitGuards returns the UIDs of the guards once those of these nodes run.
func (k *managed) awaitGuards(nodes string) []string {
	running := []string{"get", "pods", "-n", "honeyant", "--field-selector=status.phase=Running", "-o"}
	k.await("the guards", "<"+nodes+">", append(running, "jsonpath=<{..nodeName}>")...)
	return strings.Fields(k.kubectl(append(running, "jsonpath={.items[*].metadata.uid}")...))
}

func (k *managed) manualSteps() (hold, open, restore string) {
	page, err := os.ReadFile(k.repository + "/doc/access/kubernetes.md")
	k.Must(err)
	_, section, _ := strings.Cut(string(page), "### A provider refuses to update")
	section, _, _ = strings.Cut(section, "\n#")
	steps := regexp.MustCompile("(?s)```\n(.*?)```").FindAllStringSubmatch(section, -1)
	if len(steps) != 3 {
		k.T.Fatalf("the manual has %d steps", len(steps))
	}
	return steps[0][1], strings.ReplaceAll(steps[1][1], "NODE", "n1"), steps[2][1]
}

func (k *managed) shell(script string) (string, error) {
	return k.try(k.n1, "", "sh", "-c", `cd "$0" || exit; `+script, k.Dir)
}

func (k *managed) port() string {
	port, err := socket.FreePort()
	k.Must(err)
	return fmt.Sprint(port)
}

func (k *managed) startAPI() {
	private, err := rsa.GenerateKey(rand.Reader, 2048)
	k.Must(err)
	key := k.write("accounts.key", string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(private)})))
	token, port, etcd := rand.Text(), k.port(), "http://127.0.0.1:"+k.port()
	k.url = "https://127.0.0.1:" + port
	k.write("admin.token", token)
	config := k.write("kubeconfig", fmt.Sprintf(`apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: admin}}]
clusters: [{name: test, cluster: {server: %q, certificate-authority: apiserver.crt}}]
users: [{name: admin, user: {token: %q}}]`, k.url, token))
	k.spawn(k.n1, "etcd", "--data-dir="+k.Dir+"/etcd", "--unsafe-no-fsync", "--listen-client-urls="+etcd, "--advertise-client-urls="+etcd,
		"--listen-peer-urls=http://127.0.0.1:"+k.port())
	k.spawn(k.n1, "kube-apiserver", "--etcd-servers="+etcd, "--cert-dir="+k.Dir, "--bind-address=127.0.0.1", "--secure-port="+port,
		"--advertise-address="+apiHost, "--endpoint-reconciler-type=none", "--service-cluster-ip-range="+services,
		"--authorization-mode=RBAC", "--token-auth-file="+k.write("tokens", token+",admin,admin,system:masters"), "--allow-privileged",
		"--service-account-issuer="+k.url, "--service-account-key-file="+key, "--service-account-signing-key-file="+key)
	k.until("its certificate", func() bool { _, err := os.Stat(k.Dir + "/apiserver.key"); return err == nil })
	k.await("the API server", "ok", "get", "--raw=/readyz")
	k.spawn(k.n1, "kube-controller-manager", "--kubeconfig="+config, "--leader-elect=false", "--secure-port=0",
		"--controllers=disruption,garbagecollector,resourcequota,serviceaccount")
}

func (k *managed) api(tokenFile string) *kubeapi.API {
	authority, err := os.ReadFile(k.Dir + "/apiserver.crt")
	k.Must(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	return &kubeapi.API{URL: k.url, Namespace: "honeyant", TokenFile: tokenFile,
		HTTP: &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}}
}

// install applies the manifest, and runs the controller with the rights that it grants.
func (k *managed) install() {
	here, _ := os.Getwd()
	k.repository = strings.TrimSuffix(here, "/test/kubernetes") // go test runs there, and make at the top
	var manifest []byte
	for _, name := range []string{"honeyant-csi.yaml", "daemons.yaml"} {
		text, err := os.ReadFile(filepath.Join(k.repository, "dist/kubernetes", name))
		k.Must(err)
		manifest = append(manifest, text...)
	}
	k.kubectl("apply", "-f", k.write("honeyant.yaml", string(manifest)))
	for _, m := range k.Machines {
		k.apply(fmt.Sprintf(`{apiVersion: v1, kind: Node, metadata: {name: %s},
  status: {addresses: [{type: InternalIP, address: 127.0.0.1}], conditions: [{type: Ready, status: "True"}]}}`, m.Name))
	}
	token := k.write("controller.token", k.kubectl("create", "token", "-n", "honeyant", "controller"))
	controller := &drain.Controller{API: k.api(token), Call: api.NewClient(k.n1.Dir).Call, Log: slog.New(slog.NewTextHandler(os.Stderr, nil))}
	kubelets := k.api(k.Dir + "/admin.token")
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { controller.Run(ctx) })
	running.Go(func() { playKubelets(ctx, kubelets) })
	k.T.Cleanup(func() { cancel(); running.Wait() })
}

// playKubelets starts new pods and ends deleted ones. The next round repeats what has failed.
func playKubelets(ctx context.Context, api *kubeapi.API) {
	type fields = map[string]any
	for wait.For(ctx, 300*time.Millisecond) == nil {
		var pods struct {
			Items []struct {
				Metadata struct{ Name, UID, DeletionTimestamp string }
				Status   struct{ Phase string }
			}
		}
		_ = api.Get(ctx, guardsPath, &pods)
		for _, p := range pods.Items {
			path := guardsPath + "/" + p.Metadata.Name
			switch {
			case p.Metadata.DeletionTimestamp != "":
				_ = api.Call(ctx, http.MethodDelete, path, fields{"gracePeriodSeconds": 0, "preconditions": fields{"uid": p.Metadata.UID}}, nil)
			case p.Status.Phase == "Pending":
				_ = api.Patch(ctx, path+"/status", fields{"status": fields{"phase": "Running", "conditions": []fields{{"type": "Ready", "status": "True"}}}})
			}
		}
	}
}
