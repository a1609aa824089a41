// Editors and shells save a secret as UTF-8, or as UTF-16 with a byte-order mark.
//
// Invariant: no error repeats the input, and a line is read without the next one, which may answer
// a later question.

package saved

import (
	"bytes"
	"errors"
	"io"
	"os"
	"strings"
	"sync"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/honeyant/honeyant/internal/parse/sheet"
)

// mostSecret bounds a line, and a key file.
const mostSecret = 64 << 10

// ErrNotText refuses a line that is no text.
var ErrNotText = errors.New("the secret is not text in UTF-8, or in UTF-16 with a byte-order mark; save it as UTF-8")

// Text reads a whole key file or token.
func Text(from io.Reader) (string, error) {
	data, err := io.ReadAll(io.LimitReader(from, mostSecret))
	if err != nil {
		return "", err
	}
	text, err := sheet.Text(data)
	return string(text), err
}

// Lines reads secrets, one from each line. Only the first line tells the encoding.
type Lines struct{ text io.Reader }

// stdin has the Lines of standard input, which several questions share.
var stdin sync.Map

// LinesOf begins to read a source, or goes on with standard input.
func LinesOf(from io.Reader) Lines {
	fresh := Lines{transform.NewReader(bytewise{from}, unicode.BOMOverride(transform.Nop))}
	if from != os.Stdin {
		return fresh
	}
	shared, _ := stdin.LoadOrStore(from, fresh)
	return shared.(Lines)
}

// Next returns a line without its end, or io.EOF.
func (l Lines) Next() (string, error) {
	var line []byte
	var one [1]byte
	for one[0] != '\n' && len(line) < mostSecret {
		_, err := io.ReadFull(l.text, one[:])
		if errors.Is(err, io.EOF) && len(line) > 0 {
			break
		}
		if err != nil {
			return "", err
		}
		if one[0] == 0 {
			return "", ErrNotText
		}
		line = append(line, one[0])
	}
	if bytes.ContainsRune(line, utf8.RuneError) { // an invalid byte, or what the decoder has put in its place
		return "", ErrNotText
	}
	return strings.TrimRight(string(line), "\r\n"), nil
}

type bytewise struct{ io.Reader }

func (b bytewise) Read(p []byte) (int, error) { return b.Reader.Read(p[:min(1, len(p))]) }
