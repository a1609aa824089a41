package sheet

import (
	"bytes"
	"errors"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	utf "golang.org/x/text/encoding/unicode"
)

// Text returns a text file as UTF-8 without a byte order mark, whether it was saved as UTF-8,
// UTF-16, Shift_JIS or Windows-1252.
func Text(data []byte) ([]byte, error) {
	switch {
	case bytes.HasPrefix(data, []byte("\xef\xbb\xbf")):
		data = data[3:]
	case bytes.HasPrefix(data, []byte("\xff\xfe")), bytes.HasPrefix(data, []byte("\xfe\xff")):
		return utf.UTF16(utf.LittleEndian, utf.UseBOM).NewDecoder().Bytes(data)
	case len(data) >= 4 && data[0] != 0 && data[1] == 0 && data[2] != 0 && data[3] == 0: // without a mark, as some programs write it
		return utf.UTF16(utf.LittleEndian, utf.IgnoreBOM).NewDecoder().Bytes(data)
	}
	if bytes.IndexByte(data, 0) >= 0 {
		return nil, errors.New("this is not a text file; save it as CSV or JSON")
	}
	if utf8.Valid(data) {
		return data, nil
	}
	if looksJapanese(data) {
		return japanese.ShiftJIS.NewDecoder().Bytes(data)
	}
	return charmap.Windows1252.NewDecoder().Bytes(data)
}

// looksJapanese tells Shift_JIS from a western text, whose few accented letters stand between plain
// ones and would make single characters there.
func looksJapanese(data []byte) bool {
	text, err := japanese.ShiftJIS.NewDecoder().Bytes(data)
	if err != nil || bytes.ContainsRune(text, utf8.RuneError) {
		return false
	}
	together, alone := 0, 0
	run := 0
	for _, r := range string(text) + " " {
		if unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana) || r == 'ー' {
			run++
			continue
		}
		if run > 1 {
			together += run
		} else {
			alone += run
		}
		run = 0
	}
	return together > alone
}
