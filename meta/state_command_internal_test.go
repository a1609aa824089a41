package meta

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/kvtest"
	"github.com/honeyant/honeyant/meta/record"
)

// A leader of release 0.4.0 puts and deletes long keys whole. The state must read as if it had
// them, and have none: its snapshots and backups may go to that release.
func TestLongKeysOfAnOldLeaderAreApplied(t *testing.T) {
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	random := rand.New(rand.NewPCG(1, 2))
	key := func() []byte { // these differ and end around the ends of pieces
		rest := ""
		for range 1 + random.IntN(3) {
			rest += strings.Repeat("a", 894+random.IntN(2)) + []string{"", "\x00", "a", "\xff\xff"}[random.IntN(4)]
		}
		return record.TrashIndexKey(1, record.TrashByPath, rest)
	}
	into := func(list *[]string, most int) func(k, v []byte) bool {
		return func(k, v []byte) bool {
			*list = append(*list, string(k)+string(v))
			return len(*list) < most
		}
	}
	whole := kv.NewOverlay(kvtest.NewMem())
	s, err := OpenState(kvtest.NewMem())
	ok(err)
	_, err = s.Apply(1, 1, (&command{Kind: commandEpoch}).encode())
	ok(err)
	for seq := uint64(1); seq <= 1000; seq++ {
		ch := kv.Change{Key: key(), Value: []byte{byte(seq)}, Delete: random.IntN(3) == 0}
		m := command{Kind: commandBatch, Epoch: 1, Seq: seq, Batch: *kv.BatchOf([]kv.Change{ch})}
		whole.Apply(seq, &m.Batch)
		_, err = s.Apply(seq+1, 1, m.encode())
		ok(err)
		value, found, err := s.View().Get(record.StoredTrashKey(ch.Key))
		if err != nil || found == ch.Delete || found && !bytes.Equal(value, ch.Value) {
			t.Fatalf("step %d: got %v, %v, %v", seq, value, found, err)
		}
		var got, want []string
		lower, upper, most := key(), key(), 1+random.IntN(20)
		ok(whole.Scan(lower, upper, into(&want, most)))
		ok(record.ScanTrashIndex(s.View(), lower, upper, into(&got, most)))
		if !slices.Equal(got, want) {
			t.Fatalf("step %d: the scans differ, with %d and %d keys", seq, len(got), len(want))
		}
	}
	ok(s.View().Scan(nil, nil, func(k, _ []byte) bool {
		if len(k) > kv.MaxKey {
			t.Errorf("a key of %d bytes is stored", len(k))
		}
		return !t.Failed()
	}))
}
