package sim_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

// A reading of the marker allows deletions for 10 s, not for a whole round of them.
func TestDeletionsStopWhenTheMarkerGoes(t *testing.T) {
	withBucket(t, 1, func(b *bucketColony) {
		awaitTrash(b.Cluster)
		b.must(b.policy("d", "placement=pinned:cold"))
		const files = 64 // more than are deleted in 10 s
		for i := range files {
			b.must(b.write(fmt.Sprint("d/", i)))
		}
		var begun atomic.Int32
		b.s3.Inject(func(method, key string) buckettest.Fault {
			if method != http.MethodDelete || !strings.HasPrefix(key, "c/chunks/") {
				return buckettest.Fault{}
			}
			begun.Add(1)
			return buckettest.Fault{Delay: 8 * time.Second}
		})
		for name := range b.files {
			b.must(b.at().Remove(b.TB.Context(), name))
		}
		sim.Sleep(5 * time.Second)
		emptyTrash(b.Cluster)
		b.await("the first deletion", func() bool {
			if begun.Load() == 0 {
				b.backUp(b.Leader()) // objects stay until a backup does without them
			}
			return begun.Load() > 0
		})
		b.s3.Delete("c/honeyant.json")
		sim.Sleep(11 * time.Second)
		allowed := begun.Load()
		sim.Sleep(time.Minute)
		if all := begun.Load(); all != allowed || allowed >= files {
			t.Errorf("%d deletions began within the proof's time, and %d after it", allowed, all-allowed)
		}
	})
}
