// This file reads secrets. No error repeats one, and a line is read without the next, which may
// answer a later question.

package saved

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// maxSecret bounds a line, and a key file.
const maxSecret = 64 << 10

// ErrSecretNotText refuses a line that is no text.
var ErrSecretNotText = errors.New("the secret is not text in UTF-8, or in UTF-16 with a byte-order mark; save it as UTF-8")

var errLongSecret = fmt.Errorf("the secret is longer than %d KiB", maxSecret>>10)

// Secret reads a whole value, key file or token, with its own line ends.
func Secret(from io.Reader) (string, error) {
	data, err := io.ReadAll(io.LimitReader(from, maxSecret+1))
	if err != nil {
		return "", err
	}
	if len(data) > maxSecret {
		return "", errLongSecret
	}
	text, err := Decode(data)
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
	for one[0] != '\n' {
		if len(line) > maxSecret {
			return "", errLongSecret
		}
		_, err := io.ReadFull(l.text, one[:])
		if errors.Is(err, io.EOF) && len(line) > 0 {
			break
		}
		if err != nil {
			return "", err
		}
		if one[0] == 0 {
			return "", ErrSecretNotText
		}
		line = append(line, one[0])
	}
	if bytes.ContainsRune(line, utf8.RuneError) { // an invalid byte, or what the decoder has put in its place
		return "", ErrSecretNotText
	}
	return strings.TrimRight(string(line), "\r\n"), nil
}

type bytewise struct{ io.Reader }

func (b bytewise) Read(p []byte) (int, error) { return b.Reader.Read(p[:min(1, len(p))]) }
