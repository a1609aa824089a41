package meta_test

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
)

func FuzzLogRecord(f *testing.F) {
	for _, zeros := range []int{0, 1, 63, 64, 65, 127, 128, 4000} {
		for _, around := range [][]byte{nil, {1}, bytes.Repeat([]byte{1}, 64)} {
			f.Add(slices.Concat(around, make([]byte, zeros), around, make([]byte, zeros)))
		}
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		const offset = 1000
		var sent, got meta.LogRecord
		sent.Add(offset, data)
		encoded := wire.Newest.Marshal(sent.Fields)
		if err := wire.Unmarshal(encoded, got.Fields); err != nil || len(encoded) > len(data)+32 {
			t.Fatalf("%d bytes take %d: %v", len(data), len(encoded), err)
		}
		file, written := bytes.Repeat([]byte{0xff}, len(data)), 0
		for _, w := range got.Writes() {
			written += len(w.Data)
			copy(file[w.Offset-offset:], w.Data)
		}
		if written != len(data) || !bytes.Equal(file, data) {
			t.Errorf("%x comes back as %x, in writes of %d bytes", data, file, written)
		}
	})
}

func TestLogRecordMayEndBeforeItsZeros(t *testing.T) {
	var sent, got meta.LogRecord
	sent.Add(7, []byte("row"))
	encoded := wire.Newest.Marshal(sent.Fields)
	err := wire.Unmarshal(encoded[:len(encoded)-1], got.Fields)
	if w := got.Writes(); err != nil || len(w) != 1 || w[0].Offset != 7 || string(w[0].Data) != "row" {
		t.Errorf("writes %v: %v", w, err)
	}
}

func TestLogRecordWithTooManyZerosIsRefused(t *testing.T) {
	var sent, got meta.LogRecord
	sent.Add(0, make([]byte, honeyant.ChunkSize))
	sent.Add(honeyant.ChunkSize, make([]byte, 64))
	if err := wire.Unmarshal(wire.Newest.Marshal(sent.Fields), got.Fields); !errors.Is(err, honeyant.Corrupt) {
		t.Error(err)
	}
}
