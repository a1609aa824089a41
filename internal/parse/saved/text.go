// This file decodes text. It guesses no encoding, since that can change a password.

package saved

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrNotText refuses what is neither UTF-8 nor UTF-16 with its byte-order mark.
var ErrNotText = errors.New(`it is not text in UTF-8; save it with the encoding UTF-8, or from a spreadsheet as "CSV UTF-8"`)

// Decode returns a file in UTF-8, or in UTF-16 with its byte-order mark, as UTF-8 without a mark.
// Its error names the line, and repeats nothing of the file.
func Decode(data []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil {
		return nil, err
	}
	// The decoder of UTF-16 reports no error. It writes U+FFFD, which only UTF-8 may have itself.
	isUTF8 := utf8.Valid(data)
	bad := bytes.IndexFunc(text, func(r rune) bool { return r == 0 || r == utf8.RuneError && !isUTF8 })
	if bad < 0 {
		return text, nil
	}
	return nil, fmt.Errorf("line %d: %w", 1+strings.Count(lineEnds.Replace(string(text[:bad])), "\n"), ErrNotText)
}

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// Text decodes a file of lines, and ends each with LF.
func Text(data []byte) (string, error) {
	text, err := Decode(data)
	return lineEnds.Replace(string(text)), err
}
