// This file turns a manifest into its JSON and back. The entries of a large one take 30 MB, of
// which package json would make several copies on a machine that may have 512 MB.

package manifest

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
	"unsafe"
)

const (
	entriesKey = `{"entries":`
	// entriesAtOnce is how many entries package json gets in one call.
	entriesAtOnce = 1024
	// usualKeys is the most that a file's entry takes beside its path and its sum.
	usualKeys = len(`{"path":"","mode":420,"size":1234567,"sum":""},`)
)

// Encode returns the manifest as a file, and that file's sum.
func (m *Manifest) Encode() (text []byte, sum string) {
	size := bytes.MinRead
	for _, list := range [][]Entry{m.Entries, m.Sources} {
		for _, e := range list {
			size += usualKeys + len(e.Path) + len(e.Sum) + len(e.Target)
		}
	}
	buffer := bytes.NewBuffer(make([]byte, 0, size))
	m.write(buffer)
	return buffer.Bytes(), fmt.Sprintf("%x", sha256.Sum256(buffer.Bytes()))
}

// Sum returns that of Encode, without the memory for the file.
func (m *Manifest) Sum() string {
	h := sha256.New()
	m.write(h)
	return fmt.Sprintf("%x", h.Sum(nil))
}

// write gives the bytes of json.Marshal to a writer that cannot fail. Nor can strings and numbers.
func (m *Manifest) write(w io.Writer) {
	rest := *m
	if len(m.Entries) > 0 {
		rest.Entries = []Entry{}
	}
	text, _ := json.Marshal(&rest)
	at := len(entriesKey + "[")
	_, _ = w.Write(text[:at])
	separator := ""
	for some := range slices.Chunk(m.Entries, entriesAtOnce) {
		list, _ := json.Marshal(some)
		_, _ = io.WriteString(w, separator)
		_, _ = w.Write(list[1 : len(list)-1])
		separator = ","
	}
	_, _ = w.Write(text[at:])
}

// Decode returns a checked manifest. Its strings share the text's memory, which must not change.
func Decode(text []byte) (*Manifest, error) {
	m := &Manifest{}
	entries, rest, isUsual := cutEntries(text)
	if isUsual {
		text = slices.Concat([]byte(entriesKey+"null"), bytes.TrimRight(rest, " "))
	}
	if err := json.Unmarshal(text, m); err != nil {
		return nil, err
	}
	if isUsual && m.Entries == nil {
		m.Entries = entries
	}
	return m, m.Check()
}

// cutEntries reads the list with which the text of Encode begins.
func cutEntries(text []byte) (entries []Entry, rest []byte, isUsual bool) {
	c := cursor{rest: unsafe.String(unsafe.SliceData(text), len(text))}
	if !c.skip(entriesKey + "[") {
		return nil, nil, false
	}
	entries = make([]Entry, 0, min(strings.Count(c.rest, `{"path":`), MaxEntries))
	for more := true; more; more = c.skip(",") {
		e, ok := c.entry()
		if !ok {
			return nil, nil, false
		}
		entries = append(entries, e)
	}
	isUsual = c.skip("]")
	return entries, text[len(text)-len(c.rest):], isUsual
}

// cursor reads the values that need no decoding. Any other sets isOdd.
type cursor struct {
	rest  string
	isOdd bool
}

// entry leaves an odd one to package json, such as one with an escape in its path.
func (c *cursor) entry() (e Entry, ok bool) {
	all := c.rest
	c.isOdd = false
	if c.skip(`{"path":"`) {
		e = Entry{Path: c.text(), Mode: fs.FileMode(c.number(`,"mode":`, 32)), Size: int64(c.number(`,"size":`, 63))}
		if c.skip(`,"sum":"`) {
			e.Sum = c.text()
		}
		if !c.isOdd && c.skip("}") {
			return e, true
		}
	}
	var odd Entry
	d := json.NewDecoder(strings.NewReader(all))
	err := d.Decode(&odd)
	c.rest = all[d.InputOffset():]
	return odd, err == nil
}

func (c *cursor) skip(prefix string) (found bool) {
	c.rest, found = strings.CutPrefix(c.rest, prefix)
	return found
}

// text reads up to the closing quote.
func (c *cursor) text() string {
	text, rest, found := strings.Cut(c.rest, `"`)
	isSpecial := func(r rune) bool { return r < ' ' || r == '\\' || r == utf8.RuneError }
	c.rest, c.isOdd = rest, c.isOdd || !found || strings.ContainsFunc(text, isSpecial)
	return text
}

// number returns 0 if the key is not the next one.
func (c *cursor) number(key string, bits int) uint64 {
	if !c.skip(key) {
		return 0
	}
	digits := c.rest[:max(strings.IndexAny(c.rest, ",}"), 0)]
	n, err := strconv.ParseUint(digits, 10, bits)
	c.rest, c.isOdd = c.rest[len(digits):], c.isOdd || err != nil || digits[0] == '0'
	return n
}
