package sim_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/test/sim"
)

const deletedLetters = 6

// withDeletedLetters runs a test on stores of 32 MiB, whose trash begins with files in /letters.
func withDeletedLetters(t *testing.T, nodes int, test func(*bucketColony)) {
	tune := func(c *config.Config) { c.OutAfter = 30 * time.Second }
	sim.Run(t, sim.Options{Nodes: nodes, Capacity: 32 << 20, Tune: tune}, func(c *sim.Cluster) {
		b := &bucketColony{Cluster: c, files: map[string][]byte{}}
		awaitTrash(c)
		b.must(b.at().Mkdir(c.TB.Context(), "letters"))
		for n := range deletedLetters {
			b.must(b.write(fmt.Sprint("letters/", n)))
			b.must(b.at().Remove(c.TB.Context(), fmt.Sprint("letters/", n)))
		}
		test(b)
	})
}

func (b *bucketColony) expectLetters() {
	b.TB.Helper()
	var l trash.Listing
	b.must(b.Leader().Command("trash.ls", handlers.TrashRequest{Limit: 1000}, &l))
	left := 0
	for _, e := range l.Entries {
		if strings.HasPrefix(e.Path, "/letters/") {
			left++
		}
	}
	if left != deletedLetters {
		b.TB.Errorf("%d letters are left among %d entries", left, l.Files)
	}
}

// save replaces a file of 1 MiB by rename.
func (b *bucketColony) save(name string) {
	b.TB.Helper()
	b.must(b.at().Put(b.TB.Context(), "new", randomBytes(1<<20)))
	b.must(b.at().Rename(b.TB.Context(), "new", name, true))
}

func TestSavesDoNotPushDeletionsOutOfTheTrash(t *testing.T) {
	for _, pause := range []time.Duration{0, 10 * time.Second} {
		withDeletedLetters(t, 1, func(b *bucketColony) {
			for range 45 {
				b.save("dump")
				sim.Sleep(pause)
			}
			sim.Sleep(30 * time.Second)
			b.expectLetters()
		})
	}
}

// loseAMachine leaves two stores with 28 MiB of files to hold.
func (b *bucketColony) loseAMachine(name func(int) string) {
	for n := range 28 {
		b.save(name(n))
	}
	lost := b.other()
	b.PowerOff(lost.ID)
	sim.Sleep(90 * time.Second)
}

func TestRepairWaitsForDeletedFiles(t *testing.T) {
	withDeletedLetters(t, 3, func(b *bucketColony) {
		b.loseAMachine(func(n int) string { return fmt.Sprint("photo", n) })
		b.awaitFinding("would push deleted files out of the trash")
		b.expectLetters()
		emptyTrash(b.Cluster)
		b.await("the repair", func() bool { return status(b.Cluster).Chunks.UnderReplicated == 0 })
	})
}

func TestVersionsYieldToRepair(t *testing.T) {
	withDeletedLetters(t, 3, func(b *bucketColony) {
		b.loseAMachine(func(int) string { return "dump" })
		b.await("the repair", func() bool { return status(b.Cluster).Chunks.UnderReplicated == 0 })
		b.expectLetters()
	})
}

func TestTheTrashGivesUpTheFilesOfThoseWhoFillIt(t *testing.T) {
	for _, pause := range []time.Duration{0, 10 * time.Second} {
		withDeletedLetters(t, 1, func(b *bucketColony) {
			ctx, limit := b.TB.Context(), int64(8<<20)
			b.must(b.at().Mkdir(ctx, "limited"))
			b.must(b.at().Mkdir(ctx, "private"))
			b.must(b.at().Sync(ctx))
			b.must(b.Leader().Command("quota.set", api.QuotaRequest{PathRequest: api.PathRequest{Path: "/limited", InVolume: true}, Bytes: &limit}, nil))
			private, err := b.at().Stat(ctx, "private")
			b.must(err)
			_, err = b.at().Host.Volume().SetAttr(ctx, &meta.SetAttr{Ino: private.Ino, Valid: meta.SetMode, Mode: 0o700})
			b.must(err)
			for n := range 30 {
				for _, dir := range []string{"limited/", "private/"} {
					b.must(b.at().Put(ctx, fmt.Sprint(dir, n), randomBytes(1<<20)))
					b.must(b.at().Remove(ctx, fmt.Sprint(dir, n)))
					sim.Sleep(pause)
				}
			}
			sim.Sleep(30 * time.Second)
			b.expectLetters()
		})
	}
}
