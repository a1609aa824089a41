package backup

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
)

const (
	magicManifest = "HNYBKMAN"
	partBits      = 16
	maxParts      = 1<<partBits - 1
)

// chunkID names a chunk of a backup; part 0 is the manifest.
func chunkID(incarnation uint32, number uint32, part int) honeyant.ChunkID {
	return honeyant.NewChunkID(incarnation, honeyant.BackupSession, uint64(number)<<partBits|uint64(part))
}

// numberOf is which backup of its incarnation a chunk belongs to, partOf which part of it.
func numberOf(id honeyant.ChunkID) uint32 { return uint32(id.Counter() >> partBits) }
func partOf(id honeyant.ChunkID) int      { return int(id.Counter() & maxParts) }

// Manifest describes a backup.
type Manifest struct {
	Number uint32
	Made   time.Time // by the clock of the leader that made it; to the second
	Length uint64    // bytes of all parts together
	Digest [32]byte  // SHA-256 of all parts together
	Holds  meta.Summary
	Parts  []honeyant.ChunkSum // in order

	Base       uint32 // number of the backup that this one differs from; 0: it is a full one
	BaseDigest [32]byte
}

// Versions of a manifest and of the list. The second is written only for differential backups.
const (
	versionFull         uint8 = 1
	versionDifferential uint8 = 2
	versionPoints       uint8 = 3 // of a list with recovery points
	versionPages        uint8 = 4 // of a list that names pages
)

func (m *Manifest) fields(c *wire.Codec) {
	version := versionFull
	if m.Base != 0 {
		version = versionDifferential
	}
	wire.Uint(c, &version)
	if version != versionFull && version != versionDifferential {
		c.Failf("manifest version %d", version)
		return
	}
	made := m.Made.Unix()
	wire.Int(c, &made)
	m.Made = time.Unix(made, 0).UTC()
	wire.Uint(c, &m.Number)
	wire.Uint(c, &m.Length)
	c.Fixed(m.Digest[:])
	c.String(&m.Holds.Cluster, 64)
	for _, n := range []*uint64{&m.Holds.Applied, &m.Holds.Pairs, &m.Holds.Bytes, &m.Holds.Inodes, &m.Holds.Names, &m.Holds.Chunks} {
		wire.Uint(c, n)
	}
	wire.Uint(c, &m.Holds.Incarnation)
	wire.Slice(c, &m.Parts, maxParts, wire.Sum)
	if version == versionDifferential {
		wire.Uint(c, &m.Base)
		c.Fixed(m.BaseDigest[:])
	}
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// encode returns the manifest's chunk: magic, fields, CRC32C of both.
func (m *Manifest) encode() []byte {
	b := append([]byte(magicManifest), wire.Marshal(m.fields)...)
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// decodeManifest reads what encode made. Errors: Corrupt.
func decodeManifest(b []byte) (*Manifest, error) {
	fail := func(err error) (*Manifest, error) {
		return nil, honeyant.E("backup.Manifest", honeyant.Corrupt, "", err)
	}
	n := len(b) - 4
	if n < len(magicManifest) || string(b[:len(magicManifest)]) != magicManifest {
		return fail(fmt.Errorf("no manifest in %d bytes", len(b)))
	}
	if crc32.Checksum(b[:n], castagnoli) != binary.BigEndian.Uint32(b[n:]) {
		return fail(fmt.Errorf("its checksum does not match"))
	}
	m := &Manifest{}
	if err := wire.Unmarshal(b[len(magicManifest):n], m.fields); err != nil {
		return fail(err)
	}
	if len(m.Parts) == 0 || m.Number == 0 {
		return fail(fmt.Errorf("backup %d of %d parts", m.Number, len(m.Parts)))
	}
	return m, nil
}
