package sim_test

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/sim"
)

// A store makes a checkpoint after its first chunk, so after a power cut it counts that chunk
// again. The backup lists it there too. The moved copy must not pass for one too many (J12).
func TestRestoreWhenAStoreCountsADeletedCopy(t *testing.T) {
	withFiles(t, sim.Options{Nodes: 2}, func(b *bucketColony) {
		b.must(b.policy("d", "copies=1 placement=pinned:s2"))
		b.must(b.write("d/f"))
		b.job("pause", "inventory") // until both stores are up again
		b.backUpNow()
		b.must(b.policy("d", "placement=spread"))
		b.drain(2)
		b.PowerOff(1, 2)
		b.Host(1).LoseMetadata()
		b.Host(2).LoseMetadata()
		_, err := b.Host(1).Restore()
		b.must(err)
		b.Start(1)
		b.Start(2)
		sim.Sleep(5 * time.Second)
		b.job("resume", "inventory")
		sim.Sleep(15 * time.Second)
		b.readAll(b.Host(1))
	})
}
