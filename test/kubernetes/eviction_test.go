package kubernetes

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant/provision/localcluster"
)

// free returns the percentage of a machine's disk that is free.
func (k *cluster) free(m *localcluster.Machine) float64 {
	var st syscall.Statfs_t
	k.Must(syscall.Statfs(m.Disk, &st))
	return 100 * float64(st.Bavail) / float64(st.Blocks)
}

// fill leaves that percentage of a machine's disk free until the step ends.
func (k *cluster) fill(t *testing.T, m *localcluster.Machine, percent float64) {
	var st syscall.Statfs_t
	k.Must(syscall.Statfs(m.Disk, &st))
	bytes := int64((k.free(m)-percent)/100*float64(st.Blocks)) * st.Bsize
	k.Must(localcluster.Run("fallocate", "-l", fmt.Sprint(bytes), m.Disk+"/other"))
	t.Cleanup(func() { k.Must(os.Remove(m.Disk + "/other")) })
}

// A pod writes and deletes more than would take each disk from 24 % free to the kubelet's 15 %.
func (k *cluster) deletedFiles(t *testing.T) {
	for _, m := range k.Machines {
		k.fill(t, m, 24)
	}
	k.claim("churn", "ReadWriteOnce", "100Mi", "")
	k.await("the claim", "Bound", "get", "pvc", "churn")
	k.run(k.n1, "", k.n1.Program, "policy", "set", "/srv/colony/volumes/"+k.volumeOf("churn"), "copies=3", "min_copies=3")
	k.pod("churn", k.n2, "churn", `for n in $(seq 16); do
  until dd if=/dev/urandom of=/data/$n bs=1M count=16 conv=fsync 2>/dev/null; do sleep 1; done
  rm /data/$n; echo "deleted $n"
done
while sleep 0.2; do echo "$0 lives"; done`)
	least := 100.0
	await := func(what, word string, lines int) {
		k.until(what, func() bool {
			least = min(least, k.free(k.n2), k.free(k.n3))
			return least < 15 || len(k.printed("churn", word)) >= lines
		})
	}
	for n := 1; n <= 16; n++ { // the stores fill several times, and purged files take a while to leave them
		await(fmt.Sprint("the pod to delete file ", n), "deleted", n)
	}
	await("the pod to live on", "churn", 76) // a kubelet looks every 10 s
	if t.Logf("at least %.1f %% was free", least); least < 15 {
		t.Error("deleted files have taken a node past the kubelet's limit")
	}
	if events := k.kubectl("events", "-A"); strings.Contains(events, "Evict") || strings.Contains(events, "HasDiskPressure") {
		t.Error(events)
	}
	if out := k.run(k.n2, "", "sh", "-c", `"$0" doctor; true`, k.n2.Program); !strings.Contains(out, "so stores leave 20 %") {
		t.Error(out)
	}
	k.kubectl("delete", "pod", "churn")
}

// Eviction is on. This comes last, since the kubelet also deletes its images.
func (k *cluster) otherFiles(t *testing.T) {
	k.pod("evicted", k.n3, "afterwards", "sleep 1000")
	k.await("the pod", "Running", "get", "pod", "evicted")
	k.fill(t, k.n3, 12)
	k.await("its eviction", "Evicted", "get", "pod", "evicted", "-o", "jsonpath={.status.reason}")
}
