package sim_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/test/sim"
)

func lacks(t *testing.T, r *api.RestoreReport, unchecked uint64, want ...string) {
	t.Helper()
	var got []string
	for _, f := range r.LostFiles {
		got = append(got, f.Path)
	}
	if slices.Sort(got); !slices.Equal(got, want) || int(r.Lost) != len(want) || r.Unchecked != unchecked || r.Fault != "" {
		t.Errorf("%+v, want %q lost and %d unchecked", r, want, unchecked)
	}
}

func TestARestoreFromABucketNamesWhatItLacks(t *testing.T) {
	withBucket(t, 1, func(b *bucketColony) {
		b.must(b.policy("d", "placement=pinned:cold"))
		b.must(b.write("d/expired"))
		expired := b.objects()[0]
		for _, name := range []string{"d/whole", "local"} {
			b.must(b.write(name))
		}
		b.must(b.Leader().Command("alerts.set", alerts.SetRequest{Set: []string{"webhook=http://127.0.0.1:0/hook"}}, nil))
		b.must(b.Leader().Command("snapshot.begin", snapshot.Request{Path: "/", Name: "s"}, nil))
		b.await("the snapshot", func() bool {
			var all []snapshot.Snapshot
			return b.Leader().Command("snapshot.ls", nil, &all) == nil && len(all) == 1 && all[0].State == snapshot.Ready
		})
		b.must(b.Leader().Command("backup.make", handlers.BackupRequest{}, nil))
		source := b.source()
		b.Kill(1)
		b.s3.Delete(expired)

		var h *sim.Host
		for _, trial := range []bool{true, false} {
			var report *api.RestoreReport
			source.Trial = trial
			h, report = b.RebuildWithReport(source)
			lacks(t, report, 0, "/d/expired", "/local")
			var alerts json.RawMessage
			b.await("the alerts", func() bool { return h.Command("alerts.ls", nil, &alerts) == nil })
			if strings.Contains(string(alerts), "webhook") == trial || strings.Contains(fmt.Sprint(report.Again), "alerts set") != trial {
				t.Errorf("trial: %v; %s, %+v", trial, alerts, report.Again)
			}
			if source.Trial = false; trial {
				b.Stop(2)
				if err := h.RestoreFromBucket(source); !errors.Is(err, honeyant.Exist) {
					t.Errorf("a second restore on a machine that the backup does not know: %v", err)
				}
			}
		}

		// The snapshot and the trash have the name of a lost file, and say that this is all.
		var old snapshot.Restored
		b.must(h.Command("snapshot.bring", snapshot.Wanted{Path: "/local", Name: "s", To: "/old"}, &old))
		b.await("the restore", func() bool {
			return h.Command("snapshot.restored", snapshot.RestoredRequest{ID: old.ID}, &old) == nil && old.Done
		})
		b.must(h.Volume().Unlink(b.TB.Context(), honeyant.RootIno, "local"))
		b.must(h.Volume().Sync(b.TB.Context()))
		var deleted trash.Restored
		b.must(h.Command("trash.undelete", trash.Wanted{Path: "/local"}, &deleted))
		if old.Missing != 1 || deleted.Missing != 1 || deleted.Files != 1 {
			t.Errorf("%+v, %+v", old, deleted)
		}
	})
}

func TestARestoreFromStoresTellsLostFromUnchecked(t *testing.T) {
	restore := func(b *bucketColony, h *sim.Host) *api.RestoreReport {
		done, err := h.Restore()
		b.must(err)
		return done.Report
	}
	t.Run("a far zone", func(t *testing.T) {
		withFar(t, ids(1), ids(2), func(f *farColony) {
			f.start("d", "")
			f.must(f.policy("near", "copies=1"))
			f.must(f.write("d/f"))
			f.must(f.write("near/f"))
			sim.Sleep(3 * farEvery)
			f.awaitCurrent()
			f.Kill(1)
			f.Stop(2)
			report := restore(f.bucketColony, f.Host(2))
			if lacks(t, report, 0, "/near/f"); len(report.Again) != 1 || report.Again[0].Command != "honeyant node remove n1 --force" {
				t.Errorf("%+v", report.Again)
			}
		})
	})
	t.Run("one of two", func(t *testing.T) {
		sim.Run(t, sim.Options{Nodes: 2}, func(c *sim.Cluster) {
			b := &bucketColony{Cluster: c, files: map[string][]byte{}}
			b.must(b.policy("other", "placement=pinned:s2"))
			b.must(b.write("other/f"))
			b.must(b.write("both"))
			b.must(b.Leader().Command("backup.make", handlers.BackupRequest{}, nil))
			b.Kill(2)
			b.Kill(1)
			report := restore(b, b.Host(1))
			if lacks(t, report, 1); !slices.Equal(report.UncheckedOn, []string{"n2"}) {
				t.Errorf("%+v", report)
			}
		})
	})
}
