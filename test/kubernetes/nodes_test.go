package kubernetes

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// member returns a machine as the colony lists it, or nothing.
func member(m *localcluster.Machine) api.NodeStatus {
	s, _ := m.Status()
	if i := slices.IndexFunc(s.Nodes, func(n api.NodeStatus) bool { return n.ID == s.Self }); i >= 0 {
		return s.Nodes[i]
	}
	return api.NodeStatus{}
}

// Two drains begin together. One ends, and the other says what it waits for.
func (k *daemonSet) twoDrains(t *testing.T) {
	k.await("the guards", k.onEachNode("Running"), "get", "pods", "-n", "honeyant", "-l", "app=honeyant-guard", "-o", "jsonpath={..status.phase}")
	names := []string{k.n2.Name, k.n3.Name}
	var drains []*localcluster.Process
	for _, name := range names {
		drains = append(drains, k.spawn(k.n1, "kubectl", "drain", name, "--ignore-daemonsets"))
	}
	first := -1
	k.until("a drain to end", func() bool {
		first = slices.IndexFunc(drains, func(p *localcluster.Process) bool { return p.Exited(0) })
		return first >= 0
	})
	second := 1 - first
	k.awaitEvent("node/"+names[second], "waits for "+names[first]+" to be uncordoned or deleted")
	if drains[second].Exited(0) {
		t.Fatal("both drains have ended")
	}
	k.kubectl("uncordon", names[first])
	if !drains[second].Exited(patience) || !drains[first].Cmd.ProcessState.Success() || !drains[second].Cmd.ProcessState.Success() {
		t.Fatal("a drain has not succeeded")
	}

	// The manual's override.
	k.kubectl("cordon", names[first])
	k.awaitEvent("node/"+names[first], "waits for "+names[second])
	k.kubectl("delete", "pod", "-n", "honeyant", "guard-"+names[first])
	k.kubectl("drain", names[first], "--ignore-daemonsets")
	k.kubectl(append([]string{"uncordon"}, names...)...)
	k.awaitColony()
}

// A member keeps its store under a taint. A new machine only mounts, until it has the label.
func (k *daemonSet) taints(t *testing.T) {
	k.kubectl("taint", "node", k.n3.Name, "spot=true:NoSchedule")
	k.kubectl("delete", "-n", "honeyant", k.podOf("daemon", k.n3))
	k.awaitColony()
	if n := member(k.n3); n.CapacityBytes == 0 || n.Laptop {
		t.Fatalf("a member has lost its store: %+v", n)
	}

	_, key := diskkey.Generate()
	k.kubectl("create", "secret", "generic", "-n", "honeyant", "disk-key", "--from-file=key="+k.write("disk.key", key))
	k.kubectl("delete", "-n", "honeyant", k.podOf("daemon", k.n3)) // a running pod would get the key a minute later
	k.awaitColony()
	old := k.idOf(k.n3)
	k.reinstall(k.n3)
	k.awaitRemoval(old)
	if n := member(k.n3); !n.Laptop || n.Encryption != "on" {
		t.Fatalf("the new member is %+v", n)
	}
	k.kubectl("label", "node", k.n3.Name, "honeyant/store=true")
	k.until("its store", func() bool { n := member(k.n3); return n.Voter && n.CapacityBytes > 0 && n.Zone == "" })
	k.awaitColony()
	k.kubectl("taint", "node", k.n3.Name, "spot-")
}

// The machine of a deleted Node registers again after the colony has removed it.
func (k *daemonSet) aDeletedNodeReturns(t *testing.T) {
	old := k.idOf(k.n2)
	k.powerOff(k.n2)
	k.kubectl("delete", "node", k.n2.Name)
	k.awaitRemoval(old)
	k.separate(k.n2, k.n2.Name)
	k.startContainerd(k.n2)
	k.startKubelet(k.n2)
	k.until("a new member", func() bool { return member(k.n2).Voter })
	k.awaitColony()
	k.readOldFiles(k.n2)
	if left := k.run(k.n2, "", "ls", "/var/lib/honeyant"); !strings.Contains(left, "removed-") {
		t.Errorf("its old data is gone: %s", left)
	}
}

// reinstall empties a machine whose pods stay the same, as when a node is installed anew under its
// name.
func (k *daemonSet) reinstall(m *localcluster.Machine) {
	k.kubelets[m].Signal(syscall.SIGSTOP)
	for _, pid := range []int{process(m, "container", "pod"), process(m, "container", "holder")} {
		if pid == 0 {
			k.T.Fatalf("%s lacks its daemon or holder", m.Name)
		}
		k.Must(syscall.Kill(pid, syscall.SIGKILL))
	}
	k.until("the daemon to die", func() bool { return process(m, "container") == 0 })
	k.wipe(m)
	k.kubelets[m].Signal(syscall.SIGCONT)
	k.until(m.Name+" to join", func() bool { return member(m).ID != "" })
}

func (k *daemonSet) awaitRemoval(id string) {
	k.until("the removal of "+id, func() bool {
		s, err := k.n1.Status()
		return err == nil && s.Leader != "" && !slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool { return n.ID == id })
	})
}
