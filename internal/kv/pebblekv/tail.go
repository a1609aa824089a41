package pebblekv

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Pebble takes a bad chunk near the end of its write-ahead log for a write that a crash has torn,
// and drops all that follows in silence. Here each batch is synced before the next is written, so
// a batch behind a bad chunk proves damage (P4). Pebble's package record describes the format.
const (
	walBlock  = 32 << 10
	walHeader = 4 + 2 + 1 + 4 // checksum, length, type, number of the log
	walOffset = 8             // follows the header in the second format

	// Each format has four types of chunks: a whole batch, its first, a middle and its last part.
	walFormat1, walFormat2, walTypesEnd = 5, 9, 13
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checkTail examines the newest write-ahead log in dir. Pebble is strict with the older ones.
func checkTail(disk vfs.FS, dir string) error {
	names, err := disk.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	path, number := "", uint64(0)
	for _, name := range names {
		digits, ok := strings.CutSuffix(name, ".log")
		if n, err := strconv.ParseUint(digits, 10, 64); ok && err == nil && n > number {
			path, number = disk.PathJoin(dir, name), n
		}
	}
	if path == "" {
		return unreadable(dir, err)
	}
	f, err := disk.Open(path)
	if err != nil {
		return unreadable(path, err)
	}
	defer f.Close()
	return unreadable(path, scanTail(f, uint32(number)))
}

// scanTail fails if a batch begins behind the first bad chunk of a log.
func scanTail(f io.Reader, log uint32) error {
	tag := binary.LittleEndian.AppendUint32(nil, log)
	buffer, bad := make([]byte, walBlock), -1
	for start := 0; ; start += walBlock {
		n, err := io.ReadFull(f, buffer)
		if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
			return err
		}
		for at := 0; at+walHeader <= n; {
			size := walChunk(buffer[at:n], tag)
			switch {
			case size == 0 && at+walHeader+walOffset > walBlock: // the padding of a full block
			case size == 0 && bad < 0:
				bad = start + at
			case size > 0 && bad >= 0 && (buffer[at+6]-walFormat1)%4 < 2:
				return fmt.Errorf("bad checksum at offset %d", bad)
			}
			if size == 0 { // go on where the number of the log comes next
				if size = bytes.Index(buffer[at+8:n], tag) + 1; size == 0 {
					break
				}
			}
			at += size
		}
		if n < walBlock || bad >= 0 && bad < start && walChunk(buffer, tag) == 0 {
			return nil
		}
	}
}

// walChunk returns the size of the chunk with which b begins, 0 if there is no whole one of the
// log that tag names.
func walChunk(b, tag []byte) int {
	size := walHeader + int(binary.LittleEndian.Uint16(b[4:]))
	if b[6] >= walFormat2 {
		size += walOffset
	}
	if b[6] < walFormat1 || b[6] >= walTypesEnd || !bytes.Equal(b[7:11], tag) || size > len(b) {
		return 0
	}
	if sum := crc32.Checksum(b[6:size], castagnoli); binary.LittleEndian.Uint32(b) != (sum>>15|sum<<17)+0xa282ead8 {
		return 0
	}
	return size
}
