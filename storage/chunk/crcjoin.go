// This file computes the CRC-32C of joined byte strings from their own CRCs.

package chunk

import "hash/crc32"

// A uint32 stands for a polynomial over GF(2), with x^0 in the highest bit as in hash/crc32.
const (
	one     = 1 << 31
	oneByte = one >> 8 // x^8
)

// JoinCRC returns the CRC of A followed by B, where a and b are their CRCs and B has n bytes.
func JoinCRC(a, b uint32, n int) uint32 {
	for power := uint32(oneByte); n > 0; n >>= 1 {
		if n&1 != 0 {
			a = multiply(a, power)
		}
		power = multiply(power, power)
	}
	return a ^ b
}

// CRCBetween returns the CRC of B, which has n bytes, from those of A and of A followed by B.
func CRCBetween(a, ab uint32, n int) uint32 { return JoinCRC(a, ab, n) }

// CRCPart is some bytes of a string, with the CRCs of the rest.
type CRCPart struct {
	Data          []byte
	Head, Tail    int    // the bytes before and after Data
	Before, After uint32 // their CRCs
}

// Narrow returns the part that has the string's bytes [from, to), which must be in p.
func (p CRCPart) Narrow(from, to int) CRCPart {
	head, tail := p.Data[:from-p.Head], p.Data[to-p.Head:]
	return CRCPart{
		Data: p.Data[from-p.Head : to-p.Head], Head: from, Tail: len(tail) + p.Tail,
		Before: crc32.Update(p.Before, castagnoli, head),
		After:  JoinCRC(crc32.Checksum(tail, castagnoli), p.After, p.Tail),
	}
}

// multiply returns the product modulo the Castagnoli polynomial.
func multiply(p, q uint32) (product uint32) {
	for ; p != 0; p <<= 1 {
		product ^= q & -(p >> 31)
		q = q>>1 ^ crc32.Castagnoli&-(q&1)
	}
	return product
}
