package chunk

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/honeyant/honeyant"
)

// The bytes of a sync log (doc/format/synclog.md). A record's checksum cannot tell a write that a
// power cut has torn from one that the disk has changed later. So an upgraded store spreads each
// record over cells, which a disk writes whole or not at all, and which have their own checksums.
const (
	logHead = 16 // checksum, length, sequence number
	logSeal = 64 // at least what encryption adds to a record

	cellSize    = 512
	cellContent = cellSize - 12 // before the record's number and the checksum

	// maxLogFile bounds a log with cells, which can make a record of one sector take two.
	maxLogFile = 2 * MaxLogSize
)

// LogSpace returns how many bytes of a log a record of n bytes takes.
func LogSpace(n int) int { return (logHead + logSeal + n + sectorSize - 1) &^ (sectorSize - 1) }

// cellSpace returns how many bytes of the file a body of n bytes takes, with cells.
func cellSpace(n int) int {
	const inSector = sectorSize / cellSize * cellContent
	return (logHead + n + inSector - 1) / inSector * sectorSize
}

func logCRC(id honeyant.ChunkID, b []byte) uint32 {
	table := crc32.MakeTable(crc32.Castagnoli)
	return crc32.Update(crc32.Checksum(id[:], table), table, b)
}

// encodeRecord fills b with a record.
func encodeRecord(b []byte, id honeyant.ChunkID, seq uint64, body []byte) {
	binary.BigEndian.PutUint32(b[4:], uint32(len(body)))
	binary.BigEndian.PutUint64(b[8:], seq)
	end := logHead + copy(b[logHead:], body)
	clear(b[end:])
	binary.BigEndian.PutUint32(b, logCRC(id, b[4:end]))
}

// spread turns the record in b into cells, for the file's offset at.
func spread(b []byte, id honeyant.ChunkID, seq uint64, at int) {
	for n := len(b)/cellSize - 1; n >= 0; n-- {
		cell := b[n*cellSize:][:cellSize]
		copy(cell[:cellContent], b[n*cellContent:])
		binary.BigEndian.PutUint64(cell[cellContent:], seq)
		binary.BigEndian.PutUint32(cell[cellSize-4:], cellCRC(id, cell, at+n*cellSize))
	}
}

func cellCRC(id honeyant.ChunkID, cell []byte, at int) uint32 {
	return logCRC(id, cell[:cellSize-4]) ^ uint32(at)
}

// logFile is the content of one copy of a log.
type logFile struct {
	id      honeyant.ChunkID
	content []byte
	cells   bool
	newest  uint64 // the highest number in a cell
}

func parseLog(id honeyant.ChunkID, content []byte) *logFile {
	f := &logFile{id: id, content: content}
	for at := 0; at < len(content); at += cellSize {
		seq, _ := f.cell(at)
		f.newest = max(f.newest, seq)
	}
	f.cells = f.newest > 0
	return f
}

// cell returns the number of the record that wrote the cell at an offset. It is 0 if none did, or
// if the cell is damaged.
func (f *logFile) cell(at int) (seq uint64, damaged bool) {
	if at+cellSize > len(f.content) || [cellSize]byte(f.content[at:]) == [cellSize]byte{} {
		return 0, false
	}
	cell := f.content[at:][:cellSize]
	if binary.BigEndian.Uint32(cell[cellSize-4:]) != cellCRC(f.id, cell, at) {
		return 0, true
	}
	return binary.BigEndian.Uint64(cell[cellContent:]), false
}

// record returns the whole record at an offset. seq is 0 if there is none.
func (f *logFile) record(at int) (seq uint64, body []byte) {
	if at+logHead > len(f.content) {
		return 0, nil
	}
	b := f.content[at:]
	n, seq := int64(binary.BigEndian.Uint32(b[4:])), binary.BigEndian.Uint64(b[8:])
	if seq == 0 || n > min(MaxLogSize, int64(len(b)-logHead)) {
		return 0, nil
	}
	end := logHead + int(n)
	if f.cells {
		if seq > f.newest || cellSpace(int(n)) > len(b) {
			return 0, nil
		}
		joined := make([]byte, 0, end+cellContent)
		for ; len(joined) < end; b = b[cellSize:] {
			joined = append(joined, b[:cellContent]...)
		}
		b = joined
	}
	if binary.BigEndian.Uint32(b) != logCRC(f.id, b[4:end]) {
		return 0, nil
	}
	return seq, b[logHead:end]
}

// logChain is the records that follow each other from a log's first byte.
type logChain struct {
	last    uint64
	records [][]byte
	end     int // in the file
}

// chain reads up to the first record that is not whole, or is from before a restart.
func (f *logFile) chain(open func(body []byte) ([]byte, error)) (r logChain, err error) {
	for {
		seq, body := f.record(r.end)
		if seq == 0 || r.last != 0 && seq != r.last+1 {
			return r, nil
		}
		record, err := open(body)
		if err != nil {
			return logChain{}, err
		}
		space := LogSpace(len(record))
		if f.cells {
			space = cellSpace(len(body))
		}
		r = logChain{seq, append(r.records, record), r.end + space}
	}
}

// reached returns the last record that the copy is known to have had. Only the newest can be torn.
func (f *logFile) reached(r logChain) uint64 {
	last := max(r.last, max(f.newest, 1)-1)
	for at := r.end; at < len(f.content); at += sectorSize {
		seq, _ := f.record(at)
		last = max(last, seq)
	}
	return last
}

// damagedAfter reports whether a changed cell may hide the record after a chain. A record with a
// blank or older cell was never synced.
func (f *logFile) damagedAfter(r logChain) bool {
	for at := r.end; ; at += cellSize {
		if seq, damaged := f.cell(at); seq <= r.last {
			return damaged
		}
	}
}
