// This file draws names and paths for tests: of an exact length, and with bytes that shells,
// JSON, XML, URLs or terminals treat specially.

package seedtest

import (
	"math/rand/v2"
	"slices"
	"strings"
)

const maxName = 255

// An OddAlphabet is the pieces of which names are made.
type OddAlphabet []string

var (
	// OddWide has several bytes in each character, so a cut may split one.
	OddWide = OddAlphabet{"ü", "€", "🐜"}
	// OddText is UTF-8 without control characters.
	OddText = slices.Concat(OddWide, OddAlphabet{"e\u0301", "\u202e", "\ufffd", "%2F", "%s", ".."}, strings.Split(` .-~@#?*+&<>"'\$;:=,`, ""))
	// OddBytes has all kinds that a name may have.
	OddBytes = slices.Concat(OddText, OddAlphabet{"\n", "\r", "\t", "\x01", "\x1b[", "\x7f", "\x80", "\xc3", "\xfc", "\xff", "\xed\xa0\x80"})
)

// Name returns a name of size bytes. It is never "." or "..".
func (a OddAlphabet) Name(chance *rand.Rand, size int) string {
	var name strings.Builder
	for name.Len() < size {
		piece := a[chance.IntN(len(a))]
		if name.Len()+len(piece) > size || size <= 2 && piece[0] == '.' {
			piece = "x"
		}
		name.WriteString(piece)
	}
	return name.String()
}

// Path returns a relative path of size bytes, with as few names as possible.
func (a OddAlphabet) Path(chance *rand.Rand, size int) string {
	var names []string
	for size > maxName {
		length := min(maxName, size-len("/x"))
		names = append(names, a.Name(chance, length))
		size -= length + 1
	}
	names = append(names, a.Name(chance, size))
	slices.Reverse(names) // the last name is a long one
	return strings.Join(names, "/")
}
