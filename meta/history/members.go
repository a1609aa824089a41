package history

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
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

// Newest returns the base of the newest view up to limit that contains id, or 0.
func Newest(db kv.Reader, v honeyant.VolumeID, id, limit uint64) (base uint64, err error) {
	return new(Finder).Newest(db, v, id, limit)
}

// Finder is Newest for many adjacent IDs. The database must not change between its calls.
type Finder struct {
	key   []byte // of the newest page that may count
	pages []row  // from there backwards
	all   bool   // there is no earlier page
}

// Newest is the function of that name.
func (f *Finder) Newest(db kv.Reader, v honeyant.VolumeID, id, limit uint64) (base uint64, err error) {
	if key := PageKey(v, id, limit); !bytes.Equal(key, f.key) {
		words, _, err := db.Get(key) // the usual case needs no scan
		if err != nil {
			return 0, err
		}
		*f = Finder{key: key, pages: []row{{value: words, base: limit}}}
	}
	for _, p := range f.pages {
		if pageHas(p.value, id) {
			return p.base, nil
		}
	}
	if f.all {
		return 0, nil
	}
	err = db.ScanReverse(PageKey(v, id, 0), PageKey(v, id, f.pages[len(f.pages)-1].base), func(k, words []byte) bool {
		if f.pages = append(f.pages, row{value: bytes.Clone(words), base: PageBase(k)}); pageHas(words, id) {
			base = PageBase(k)
		}
		return base == 0
	})
	f.all = base == 0 && err == nil
	return base, err
}
