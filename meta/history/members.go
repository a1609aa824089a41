package history

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/kv"
	"github.com/honeyant/honeyant/meta/record"
)

// Members is a sparse bitmap of the inode numbers and data IDs in a view's tree. Only their records
// are saved, so a snapshot of one directory does not retain what is deleted elsewhere.
type Members map[uint64]uint64

// add takes in a stored page.
func (m Members) add(p Page) {
	for words := p.Words; len(words) >= 9; words = words[9:] {
		m[p.First/64+uint64(words[0])] = binary.BigEndian.Uint64(words[1:])
	}
}

// pageIDs is how many IDs a stored page covers.
const pageIDs = 64 * 64

// Page is a stored part of Members: for each word that is not 0, its index (1 byte) and its bits.
type Page struct {
	First uint64 // the first ID that the page covers
	Words []byte
}

// MaxPage is the largest size of Page.Words.
const MaxPage = 64 * 9

// PageKey returns the key of the view's page that covers id. All views' pages for the same IDs are
// adjacent.
func PageKey(v honeyant.VolumeID, id, base uint64) []byte {
	return binary.BigEndian.AppendUint64(record.InoKey(record.TabMembers, v, honeyant.Ino(id-id%pageIDs)), base)
}

// PageBase returns the base of the view that a PageKey belongs to.
func PageBase(key []byte) uint64 { return binary.BigEndian.Uint64(key[len(key)-8:]) }

// Pages encodes the members.
func (m Members) Pages() (pages []Page) {
	for _, word := range slices.Sorted(maps.Keys(m)) {
		if first := word / 64 * pageIDs; len(pages) == 0 || pages[len(pages)-1].First != first {
			pages = append(pages, Page{First: first})
		}
		p := &pages[len(pages)-1]
		p.Words = binary.BigEndian.AppendUint64(append(p.Words, byte(word%64)), m[word])
	}
	return pages
}

// LoadMembers reads the stored members of a view.
func LoadMembers(db kv.Reader, v honeyant.VolumeID, base uint64) (Members, error) {
	m := Members{}
	return m, eachPage(db, v, base, m.add)
}

// eachPage visits the stored pages of a view. fn must not keep their words.
func eachPage(db kv.Reader, v honeyant.VolumeID, base uint64, fn func(Page)) error {
	table := record.VolumeKey(record.TabMembers, v, 0)
	return db.Scan(table, kv.PrefixEnd(table), func(k, words []byte) bool {
		if PageBase(k) == base {
			fn(Page{binary.BigEndian.Uint64(k[5:]), words})
		}
		return true
	})
}

func pageHas(words []byte, id uint64) bool {
	for ; len(words) >= 9; words = words[9:] {
		if uint64(words[0]) == id/64%64 {
			return binary.BigEndian.Uint64(words[1:])>>(id%64)&1 != 0
		}
	}
	return false
}

func isMember(db kv.Reader, v honeyant.VolumeID, id, base uint64) (bool, error) {
	words, _, err := db.Get(PageKey(v, id, base))
	return pageHas(words, id), err
}

// Newest returns the base of the newest view up to limit that contains id, or 0.
func Newest(db kv.Reader, v honeyant.VolumeID, id, limit uint64) (base uint64, err error) {
	if member, err := isMember(db, v, id, limit); member || err != nil { // the usual case needs no scan
		return limit, err
	}
	err = db.ScanReverse(PageKey(v, id, 0), PageKey(v, id, limit), func(k, words []byte) bool {
		if pageHas(words, id) {
			base = PageBase(k)
		}
		return base == 0
	})
	return base, err
}
