package chunk

import (
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/diskkey"
)

// checkKey refuses a store whose key is not the one given. Its chunks would all seem damaged.
func (l *loader) checkKey() error {
	if l.ident.diskKey == (diskkey.ID{}) {
		return nil
	}
	if err := l.options.Key.Check(l.ident.diskKey); err != nil {
		return honeyant.E("chunk.Open", honeyant.Permission, "", err)
	}
	return nil
}

// bindKey records the key's ID before the first encrypted chunk is written.
func (s *Store) bindKey(op string) error {
	want := s.options.Key.ID()
	s.mu.RLock()
	bound := s.ident.diskKey == want
	s.mu.RUnlock()
	if bound {
		return nil
	}
	return s.changeIdentity(op, func(id *identity) (bool, error) {
		id.diskKey = want
		return true, nil
	})
}

// maskedCRCs encrypts or decrypts CRCs, which would let anybody confirm a guess of the content.
// They use the key stream after the longest body. skip is the number of CRCs before them.
func (r *record) maskedCRCs(key *diskkey.Key, list []uint32, skip int) []uint32 {
	mask := make([]byte, 4*len(list))
	key.XOR(mask, mask, r.iv, int64(MaxLength+4*skip))
	crcs := make([]uint32, len(list))
	for i, crc := range list {
		crcs[i] = crc ^ binary.BigEndian.Uint32(mask[4*i:])
	}
	return crcs
}

// masked turns a record into the form that is stored, or back.
func (r *record) masked(key *diskkey.Key) *record {
	if r.flags&flagEncrypted == 0 || r.status != live {
		return r
	}
	m := *r
	if key == nil { // the STORE file is older than the segment
		m.status = suspect
		return &m
	}
	m.crcs = r.maskedCRCs(key, r.crcs, 0)
	m.blockCRCs = r.maskedCRCs(key, r.blockCRCs, len(r.crcs))
	m.sum = SumOfCRCs(m.sum.Length, m.crcs)
	return &m
}
