package drill

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

func TestSampleHasItsSize(t *testing.T) {
	for _, total := range []uint64{1, 99, 100, 101, 150, 12345} {
		for _, start := range []uint64{0, total / 2, total - 1} {
			s, picked := sample{total, start}, uint64(0)
			for range total {
				if s.next() {
					picked++
				}
			}
			if picked != min(total, sampleSize) {
				t.Errorf("%d of %d from %d", picked, total, start)
			}
		}
	}
}

func TestRetriesSlowDown(t *testing.T) {
	var r Record
	began := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	now := began
	for _, hours := range []time.Duration{1, 2, 4, 8, 16, 24, 24} {
		r.try(now)
		unfinished := r.Next
		r.end(&api.VerifyReport{At: now, Sources: []api.VerifySource{{State: api.VerifyUnchecked}}})
		if r.Next != unfinished || r.Next.Sub(now) != hours*time.Hour || r.Since != began {
			t.Fatalf("want %d hours after %v: %+v", hours, now, r)
		}
		now = r.Next
	}
}

func TestRecordFitsASetting(t *testing.T) {
	report := api.VerifyReport{At: time.Now()}
	for range 1000 {
		report.Sources = append(report.Sources, api.VerifySource{Kind: "zone", Name: strings.Repeat("<", 64), State: api.VerifyUnchecked, Problem: strings.Repeat("<", 5000)})
	}
	report.Sources[999].State = api.VerifyFailed
	var r Record
	r.end(&report)
	if raw, _ := json.Marshal(r); len(raw) > limit.MaxSetting || r.Status().State != api.VerifyFailed {
		t.Errorf("%d bytes, %+v", len(raw), r.Status())
	}
}

func TestLostFilesAreCountedBeyondTheirRoom(t *testing.T) {
	c := check{room: 1000}
	for range 500 {
		c.lose(api.LostFile{Path: strings.Repeat("\x01", 50)})
	}
	if c.report.Lost != 500 || len(c.report.LostFiles) != 3 {
		t.Errorf("%d lost, %d named", c.report.Lost, len(c.report.LostFiles))
	}
}

func TestWhatABucketIsPromised(t *testing.T) {
	const b = 7
	s := source{place: honeyant.FarPlace{Bucket: b}}
	pinned := func(copies uint8, stores ...honeyant.StoreID) honeyant.Policy {
		return honeyant.Policy{Copies: copies, Placement: honeyant.PlacePinned, Pinned: stores}
	}
	cold := meta.ChunkInfo{Policy: honeyant.Policy{Tier: b}}
	cold.Cold = true
	for name, c := range map[string]meta.ChunkInfo{
		"+far":             {Policy: honeyant.Policy{Far: s.place}},
		"-far elsewhere":   {Policy: honeyant.Policy{Far: honeyant.FarPlace{Zone: "osaka"}}},
		"+another user":    {Also: []honeyant.Policy{{Bucket: b}}},
		"+cold":            cold,
		"-warm":            {Policy: cold.Policy},
		"+pinned":          {Policy: pinned(2, 1, b)},
		"-one of two":      {Policy: pinned(1, 1, b)},
		"+one of two, set": {Policy: pinned(1, 1, b), Replicas: []record.ReplicaInfo{{Replica: honeyant.Replica{Store: b}}}},
	} {
		if s.promises(&c) != (name[0] == '+') {
			t.Error(name)
		}
	}
}
