package sim_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

// withScratchFile runs a test with /scratch/f, which has one copy, and /keep, which asks for three.
func withScratchFile(t *testing.T, test func(*mix)) {
	withMix(t, func(m *mix) {
		m.mkdirAt("/keep")
		m.setPolicyAt("/keep", mixPolicy{copies: 3})
		m.mkdirAt("/scratch")
		m.setPolicyAt("/scratch", mixPolicy{copies: 1})
		m.createAt("/scratch/f", 300_000)
		m.rest()
		test(m)
	})
}

// The healer would soon hide a write with too few copies, so the test takes a machine away.
func TestWriteNeedsTheCopiesOfAllNames(t *testing.T) {
	withScratchFile(t, func(m *mix) {
		setPolicy(m.Cluster, "/keep", "min_copies=3")
		m.linkTo("/scratch/f", "/keep/f")
		m.rest()
		m.Stop(3)
		sim.Sleep(30 * time.Second)
		files := sim.Files{Host: m.host}
		m.must(files.Put(m.TB.Context(), "/scratch/other", m.random(300_000)))
		if files.Append(m.TB.Context(), "/scratch/f", m.random(300_000)) == nil {
			t.Error("two machines acknowledged a write that needs three")
		}
	})
}

func TestUndeletedFileGetsTheCopiesOfItsNewName(t *testing.T) {
	withScratchFile(t, func(m *mix) {
		m.removeAt("/scratch/f")
		m.must(m.fs().Sync(m.TB.Context()))
		sim.Sleep(5 * time.Second) // it enters the trash once nobody has it open
		m.command("trash.undelete", trash.Wanted{Path: "/scratch/f", To: "/keep/f"}, nil)
		m.names["/keep/f"] = m.deleted["/scratch/f"]
		delete(m.deleted, "/scratch/f")
		m.rest()
	})
}

// Three copies on machines do not satisfy a second name that asks for one in the bucket.
func TestWhyAndFsckMissTheCopyOfAnotherName(t *testing.T) {
	withScratchFile(t, func(m *mix) {
		expect := func(sentence string, short uint64) {
			t.Helper()
			var why api.WhyReport
			var r api.FsckReport
			m.command("file.why", api.PathRequest{Path: "/keep/f"}, &why)
			m.command("fsck", nil, &r)
			if !strings.Contains(fmt.Sprint(why.Sentences), sentence) || r.ShortChunks != short {
				t.Errorf("want %q and %d short: %q, %+v", sentence, short, why.Sentences, r)
			}
		}
		m.move("/scratch/f", "/keep/f")
		m.mkdirAt("/safe")
		m.setPolicyAt("/safe", mixPolicy{copies: 2, bucket: true})
		m.rest()
		m.s3.Inject(func(method, _ string) buckettest.Fault { return buckettest.Fault{Deny: method == http.MethodPut} })
		m.linkTo("/keep/f", "/safe/f")
		expect("fewer copies than the policy wants", 1)
		m.s3.Inject(nil)
		m.rest()
		expect("has all its copies", 0)
	})
}
