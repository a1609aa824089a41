package shadow

import (
	"bytes"
	"cmp"
	"encoding/binary"

	"github.com/RaduBerinde/btreemap"
)

// tables holds records in key order, with one tree per table and volume. A scan stays within the
// table of its lower bound, and its callback must not change that table.
type tables map[uint64]*btreemap.BTreeMap[row, []byte]

// tablePrefix is the length of a key's table and volume.
const tablePrefix = 5

// row is a record's key. Most comparisons end at high or low, without a cache miss on the key.
type row struct {
	high, low uint64 // the 16 bytes after the prefix, padded with zeros
	key       []byte
}

func split(key []byte) (table uint64, r row) {
	var head [24]byte
	copy(head[8-tablePrefix:], key)
	order := binary.BigEndian
	return order.Uint64(head[:]), row{high: order.Uint64(head[8:]), low: order.Uint64(head[16:]), key: key}
}

func compareRows(a, b row) int {
	if a.high != b.high {
		return cmp.Compare(a.high, b.high)
	}
	if a.low != b.low {
		return cmp.Compare(a.low, b.low)
	}
	return bytes.Compare(a.key, b.key)
}

// get returns the stored value, not a copy.
func (t tables) get(key []byte) (value []byte, ok bool) {
	table, r := split(key)
	if tree := t[table]; tree != nil {
		_, value, ok = tree.Get(r)
	}
	return value, ok
}

// set stores a record and returns the old value. It retains both slices.
func (t tables) set(key, value []byte) (old []byte, had bool) {
	table, r := split(key)
	tree := t[table]
	if tree == nil {
		tree = btreemap.New[row, []byte](16, compareRows)
		t[table] = tree
	}
	_, old, had = tree.ReplaceOrInsert(r, value)
	return old, had
}

func (t tables) delete(key []byte) (old []byte, had bool) {
	table, r := split(key)
	if tree := t[table]; tree != nil {
		_, old, had = tree.Delete(r)
	}
	return old, had
}

// scan calls fn for the keys in [lower, upper) until it returns false.
func (t tables) scan(lower, upper []byte, fn func(key, value []byte) bool) {
	table, from := split(lower)
	if tree := t[table]; tree != nil {
		tree.AscendFunc(btreemap.GE(from), btreemap.Max[row](), func(r row, value []byte) bool {
			return bytes.Compare(r.key, upper) < 0 && fn(r.key, value)
		})
	}
}

func (t tables) scanReverse(lower, upper []byte, fn func(key, value []byte) bool) {
	table, _ := split(lower)
	tree := t[table]
	if tree == nil {
		return
	}
	visit := func(r row, value []byte) bool {
		return bytes.Compare(r.key, upper) >= 0 || bytes.Compare(r.key, lower) >= 0 && fn(r.key, value)
	}
	from := btreemap.Max[row]()
	if last, r := split(upper); last == table {
		from = btreemap.LE(r)
	}
	tree.DescendFunc(from, btreemap.Min[row](), visit)
}
