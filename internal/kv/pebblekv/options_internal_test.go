package pebblekv

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/kv"
)

// rewritten flushes 16 batches of new keys, and returns how many times compactions have written
// their bytes again. The first batch also has the key "s".
func rewritten(t *testing.T, o Options, key func(n uint64) uint64) float64 {
	d, err := Open(t.TempDir(), o)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	const flushes, keysOfFlush = 16, 500
	random := rand.NewChaCha8([32]byte{})
	for flush := range uint64(flushes) {
		var b kv.Batch
		if flush == 0 {
			b.Put([]byte("s"), nil)
		}
		for n := range uint64(keysOfFlush) {
			value := make([]byte, 100)
			random.Read(value)
			b.Put(binary.BigEndian.AppendUint64([]byte("e"), key(flush*keysOfFlush+n)), value)
		}
		if err := d.Apply(&b); err != nil {
			t.Fatal(err)
		}
		if err := d.Flush(); err != nil {
			t.Fatal(err)
		}
		for d.db.Metrics().Compact.NumInProgress > 0 { // or one compaction would take several flushes
			time.Sleep(time.Millisecond)
		}
	}
	total := d.db.Metrics().Total()
	return float64(total.TableBytesCompacted) / float64(d.db.Metrics().Levels[0].TableBytesFlushed)
}

func TestScatteredKeysAreNotRewrittenAfterEachFlush(t *testing.T) {
	scattered := func(n uint64) uint64 { return n * 0x9e3779b97f4a7c15 }
	if times := rewritten(t, Options{}, scattered); times == 0 || times > 4 {
		t.Errorf("compactions wrote the keys %.1f times", times)
	}
}

func TestALogIsNotRewritten(t *testing.T) {
	ascending := func(n uint64) uint64 { return n }
	if times := rewritten(t, Options{WAL: true, ApartFrom: []byte("s")}, ascending); times > 0.5 {
		t.Errorf("compactions wrote the entries %.1f times", times)
	}
}
